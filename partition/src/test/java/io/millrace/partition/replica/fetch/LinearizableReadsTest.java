package io.millrace.partition.replica.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.raft.message.ReadOutcome;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class LinearizableReadsTest {
    private final LinearizableReads reads = new LinearizableReads(10);
    private final List<PartitionCommand> served = new ArrayList<>();
    private final List<PartitionCommand> rejected = new ArrayList<>();
    private final TestInbox<PartitionReply> client = TestInbox.create();

    private PartitionCommand submitRead(long index, long commitIndex) {
        PartitionCommand read = new PartitionCommand.GetOffsets(index, client.getRef());
        reads.onReadIndex(
                reads.add(read),
                new ReadOutcome.Ready(index),
                commitIndex,
                served::add,
                (each, reason) -> rejected.add(each));
        return read;
    }

    @Test
    void readExpiresIfTheReplicaDoesNotCatchUpInTime() {
        PartitionCommand near = submitRead(6, 5);
        PartitionCommand far = submitRead(1_000, 5);
        assertThat(reads.hasReadsAwaitingCommit()).isTrue();
        reads.expire(rejected::add);
        reads.onCommitted(7, served::add);
        assertThat(served).containsExactly(near);
        PartitionCommand late = submitRead(1_001, 7);
        reads.expire(rejected::add);
        assertThat(rejected).containsExactly(far);
        reads.expire(rejected::add);
        assertThat(rejected).containsExactly(far, late);
        assertThat(reads.hasReadsAwaitingCommit()).isFalse();
    }
}
