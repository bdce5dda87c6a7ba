package io.millrace.broker.listener.kafka.share;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.shaded.kafka.common.Uuid;
import org.junit.jupiter.api.Test;

class ShareSessionTest {
    private final Capacity state = new Capacity("state", 100_000);

    private ShareSession sessionWith(int partitions) {
        ShareSession session = new ShareSession("group", "member", 1, new StateAllowance(state, () -> Owner.NONE));
        for (int i = 0; i < partitions; i++) {
            session.partitions.add(new SessionPartition(Uuid.ONE_UUID, i));
        }
        return session;
    }

    @Test
    void drainEndsWhenTheSentRecordsAreAcknowledged() {
        ShareSession session = sessionWith(1);
        assertThat(session.trySend(3)).isTrue();
        var drained = session.drain();
        assertThat(session.trySend(1)).isFalse();
        session.onAcknowledged(2);
        assertThat(drained).isNotDone();
        session.onAcknowledged(1);
        assertThat(drained).isCompleted();
    }

    @Test
    void endedSessionKeepsItsRequestInFlightForTheCancellation() {
        ShareSession session = sessionWith(1);
        session.onAcquiring(7);
        session.release();
        assertThat(session.trySend(1)).isFalse();
        assertThat(session.unsentRequestId()).isEqualTo(7);
    }

    @Test
    void partitionsOfAllSessionsHaveOneLimit() {
        ShareSession first = sessionWith(1_000);
        ShareSession second = sessionWith(1_000);
        assertThat(first.tryRetain()).isTrue();
        assertThat(second.tryRetain()).isFalse();

        first.release();
        assertThat(second.tryRetain()).isTrue();
    }
}
