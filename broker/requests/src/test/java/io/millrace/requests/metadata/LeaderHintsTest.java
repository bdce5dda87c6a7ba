package io.millrace.requests.metadata;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.TestInbox;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.node.routing.Leader;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.LeaderViews;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.replica.api.PartitionCommand;
import java.util.HashSet;
import java.util.OptionalInt;
import java.util.Set;
import org.junit.jupiter.api.Test;

class LeaderHintsTest {

    @Test
    void clientsAreNotSentToASilentLeader() {
        PartitionTarget partition = new PartitionTarget("orders", 7, 0);

        Leader leader = new Leader(
                3, OptionalInt.of(2), TestInbox.<PartitionCommand>create().getRef());
        LeaderView view = LeaderViews.of(partition.key(), leader);
        Set<Integer> silent = new HashSet<>(Set.of(3));
        LeaderHints hints = new LeaderHints(view, 1, silent::contains, () -> ClusterMetadata.EMPTY);
        assertThat(hints.advertisedLeader(partition.key())).contains(leader);
        assertThat(hints.remoteLeader(partition)).hasValue(2);

        silent.add(2);

        assertThat(hints.advertisedLeader(partition.key())).isEmpty();
        assertThat(hints.remoteLeader(partition)).isEmpty();
    }
}
