package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.raft.Input;
import java.util.concurrent.atomic.AtomicBoolean;
import org.junit.jupiter.api.Test;

class CampaignTurnTest {
    private static final long LENGTH = 100;
    private static final Input NOW = new Input.Campaign();
    private static final Input LATE = new Input.TimePassed();

    private final Campaigns campaigns = new Campaigns(1);
    private final Campaigns.Turn another = campaigns.newTurn(() -> {});
    private final CampaignTurn turn = new CampaignTurn(campaigns.newTurn(() -> {}), true, LENGTH);

    @Test
    void returnsThePendingInputOnceWhenGranted() {
        another.ask(false);
        assertThat(turn.ask(LATE, 0)).isEmpty();
        assertThat(turn.ask(NOW, 1)).as("already waiting").isEmpty();
        assertThat(turn.isAwaited()).isTrue();
        assertThat(turn.came(2)).contains(LATE);
        assertThat(turn.isAwaited()).isFalse();
        assertThat(turn.came(3)).isEmpty();
    }

    @Test
    void releasesThePermitWhenTheElectionEnds() {
        assertThat(turn.ask(NOW, 0)).contains(NOW);
        turn.endIfOver(true, LENGTH - 1);
        assertThat(another.ask(false)).isFalse();
        turn.endIfOver(false, LENGTH - 1);
        assertThat(turn.ask(LATE, LENGTH)).as("the other member holds the permit").isEmpty();
    }

    @Test
    void releasesThePermitAfterTheTimeout() {
        turn.ask(NOW, 0);
        turn.endIfOver(true, LENGTH);
        assertThat(another.ask(false)).isTrue();
    }

    @Test
    void metadataGroupNeverWaits() {
        another.ask(false);
        CampaignTurn metadata = new CampaignTurn(campaigns.newTurn(() -> {}), false, LENGTH);
        assertThat(metadata.ask(LATE, 0)).contains(LATE);
        assertThat(metadata.ask(NOW, 0)).contains(NOW);
    }

    @Test
    void retryAfterFailedElectionQueuesBehindFirstAttempts() {
        turn.ask(NOW, 0);
        another.ask(false);
        assertThat(turn.ask(NOW, LENGTH - 1)).isEmpty();
        AtomicBoolean came = new AtomicBoolean();
        campaigns.newTurn(() -> came.set(true)).ask(false);
        another.end();
        assertThat(came).isTrue();
    }
}
