package io.millrace.node.routing;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.MemoryPool;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Test;

class ExpansionMemoryTest {
    private final MemoryPool pool = new MemoryPool("in_flight_bytes", 1_000);
    private final InFlightKind requests = InFlightKind.requests(pool);
    private final ExpansionMemory memory = new ExpansionMemory(requests);
    private final ExpansionMemory.Charge first = memory.open("User:alice");
    private final ExpansionMemory.Charge second = memory.open("User:alice");

    @Test
    void writesExceedAFullPoolOneAtATime() {
        requests.add("User:alice", 1_100);
        assertThat(first.tryAdd(500)).isFalse();
        assertThat(first.awaitTurn()).isDone();
        CompletableFuture<Void> secondTurn = second.awaitTurn();

        first.addInTurn(500);
        assertThat(pool.used()).isEqualTo(1_600);
        first.release();
        assertThat(secondTurn).as("the partition call still holds the records").isNotDone();
        first.close();

        assertThat(secondTurn).isDone();
        assertThat(pool.used()).isEqualTo(1_100);
    }

    @Test
    void writeThatFitsPassesItsTurnOnAtOnce() {
        assertThat(first.awaitTurn()).isDone();
        CompletableFuture<Void> secondTurn = second.awaitTurn();

        first.addInTurn(500);

        assertThat(secondTurn).isDone();
    }
}
