package io.millrace.coordinator.transaction.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.TransactionLinks.Link;
import org.junit.jupiter.api.Test;

class CommitLinksTest {
    private final CommitPause pause = new CommitPause("1/2/3");

    @Test
    void onlyLaterCommitsOfTheSameCoordinatorAreLinked() {
        commit("old");
        commit("new");

        assertThat(pause.linksSince("1/2/3/1").orElseThrow().getLinksList())
                .map(Link::getSecond)
                .containsExactly("group new");
        assertThat(pause.linksSince("1/2/4/1")).isEmpty();
    }

    @Test
    void linksAreUnknownOnceOneOfThemIsEvicted() {
        for (int i = 0; i <= CommitLinks.LINKS_MAX; i++) {
            commit("g" + i);
        }

        assertThat(pause.linksSince("1/2/3/0")).isEmpty();
        assertThat(pause.linksSince("1/2/3/1").orElseThrow().getLinksCount()).isEqualTo(CommitLinks.LINKS_MAX);
    }

    private void commit(String group) {
        pause.onCommitStarted(Participants.ofGroup("a").plus(Participants.ofGroup(group)));
    }
}
