package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class CatchUpProgressTest {
    @Test
    void followerThatRepeatsItsPositionsMakesNoProgress() {
        CatchUpProgress progress = new CatchUpProgress();

        List<Boolean> shown = Stream.of(5, 7, 0, 7, 7, 8, 100, 100)
                .map(index ->
                        progress.isShownBy(new Message.AppendAccepted(new NodeId(2), new NodeId(1), 1, index), 100))
                .toList();

        assertThat(shown).containsExactly(true, true, false, false, false, true, false, false);
    }
}
