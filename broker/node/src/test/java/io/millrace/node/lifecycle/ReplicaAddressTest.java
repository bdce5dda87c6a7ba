package io.millrace.node.lifecycle;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import org.junit.jupiter.api.Test;

class ReplicaAddressTest {
    @Test
    void directPathDoesNotOvertakeARequestAtTheManager() {
        TestInbox<ReplicaManager.Command> manager = TestInbox.create();
        TestInbox<ReplicaMessage> replica = TestInbox.create();
        ReplicaAddress address = new ReplicaAddress(new ReplicaId("t", 7, 0, 1), manager.getRef());
        PartitionCommand request = new PartitionCommand.GetStatus(
                1, TestInbox.<PartitionReply>create().getRef());

        address.tell(request);
        address.setDirectPath(replica.getRef());
        address.tell(request);
        assertThat(replica.hasMessages()).isFalse();

        manager.getAllReceived().forEach(handled -> address.onHandled());
        address.tell(request);
        replica.expectMessage(request);
        assertThat(manager.hasMessages()).isFalse();
    }
}
