package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.MemoryPool;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.security.Principal;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class FetchSessionTest {
    private Capacity capacity = new Capacity("test", 100);

    private FetchSession session(Owner owner, String topic, int partitions) {
        FetchSession session = new FetchSession(capacity, owner);
        for (int i = 0; i < partitions; i++) {
            session.put(new FetchSession.Key(topic, new UUID(0, 0), i), -1, 0, 1);
        }
        return session;
    }

    @Test
    void sessionsLeaveHalfOfTheirPoolToConnections() {
        MemoryPool pool = new MemoryPool("local_state_bytes", 1_000);
        capacity = new Capacity("fetch_session_partitions", () -> Capacity.NO_LIMIT, 10).join(pool);

        assertThat(session(Owner.NONE, "a", 45).tryRetain()).isTrue();
        assertThat(session(Owner.NONE, "a", 1).tryRetain()).isFalse();
    }

    @Test
    void sessionsUseAllOfTheCapacityAndKeepWhatTheyHave() {
        FetchSession first = session(Owner.NONE, "a", 75);
        assertThat(first.tryRetain()).isTrue();
        assertThat(session(Owner.NONE, "a", 26).tryRetain()).isFalse();
        assertThat(session(Owner.NONE, "a", 25).tryRetain()).isTrue();
        assertThat(first.tryRetain()).as("without growth").isTrue();

        first.put(new FetchSession.Key("b", new UUID(0, 0), 0), -1, 0, 1);
        assertThat(first.tryRetain()).isFalse();
        first.close();
        assertThat(capacity.used()).isEqualTo(25);
    }

    @Test
    void sessionsOfAPrincipalHaveOneShare() {
        Owner alice = Owner.of(Principal.user("alice"), false);
        assertThat(session(alice, "a", 90).tryRetain()).isTrue();
        assertThat(session(alice, "a", 1).tryRetain()).isFalse();
    }

    @Test
    void overlongNamesAreNotRetained() {
        assertThat(session(Owner.NONE, "a".repeat(1_000), 1).tryRetain()).isFalse();
    }
}
