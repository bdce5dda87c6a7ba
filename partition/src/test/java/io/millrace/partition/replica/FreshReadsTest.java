package io.millrace.partition.replica;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.partition.raft.ReadOutcome;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class FreshReadsTest {
    private final FreshReads reads = new FreshReads(10);
    private final List<PartitionCommand> served = new ArrayList<>();
    private final List<PartitionCommand> refused = new ArrayList<>();
    private final TestInbox<PartitionReply> client = TestInbox.create();

    private PartitionCommand askedAt(long index, long committedHere) {
        PartitionCommand read = new PartitionCommand.GetOffsets(index, client.getRef());
        reads.answered(
                reads.add(read),
                new ReadOutcome.Ready(index),
                committedHere,
                served::add,
                (each, reason) -> refused.add(each));
        return read;
    }

    @Test
    void readExpiresIfTheReplicaDoesNotCatchUpInTime() {
        PartitionCommand near = askedAt(6, 5);
        PartitionCommand far = askedAt(1_000, 5);
        assertThat(reads.isBehind()).isTrue();
        reads.giveUp(refused::add);
        reads.committed(7, served::add);
        assertThat(served).containsExactly(near);
        PartitionCommand late = askedAt(1_001, 7);
        reads.giveUp(refused::add);
        assertThat(refused).containsExactly(far);
        reads.giveUp(refused::add);
        assertThat(refused).containsExactly(far, late);
        assertThat(reads.isBehind()).isFalse();
    }
}
