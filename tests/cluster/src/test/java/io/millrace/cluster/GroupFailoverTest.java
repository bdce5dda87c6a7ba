package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.grpc.ManagedChannel;
import io.grpc.netty.shaded.io.grpc.netty.NettyChannelBuilder;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.GroupDescription;
import io.millrace.client.admin.GroupListing;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.admin.TopicDescription;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.HeartbeatRequest;
import io.millrace.protocol.v1.HeartbeatResponse;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalLong;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks that a consumer group survives the loss of its coordinator. */
@Tag("slow")
@Order(Integer.MAX_VALUE - 3) // long tests start early; see junit-platform.properties
@Tag("full")
class GroupFailoverTest {
    private static final String GROUP = "orders-readers";
    private static final String TOPIC = "orders";

    private static HeartbeatRequest.Builder heartbeat(String member, HeartbeatResponse last) {
        return HeartbeatRequest.newBuilder()
                .setGroup(GROUP)
                .setMemberId(member)
                .setMemberEpoch(last.getMemberEpoch())
                .addAllOwned(last.getAssignmentList())
                .setMaxWaitMillis(200);
    }

    private static HeartbeatRequest joinRequest(String member) {
        return HeartbeatRequest.newBuilder()
                .setGroup(GROUP)
                .setMemberId(member)
                .setSubscription(MemberSubscription.newBuilder().addTopics(TOPIC))
                .build();
    }

    private static List<Integer> partitions(HeartbeatResponse response) {
        return response.getAssignmentList().stream()
                .flatMap(one -> one.getPartitionsList().stream())
                .toList();
    }

    @Test
    void groupStateSurvivesCoordinatorKillDuringRebalance(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 3);
                MillraceClient client = cluster.client()) {
            cluster.startAll();
            client.admin().createTopic(TOPIC, 6, 3);
            List<String> addresses = cluster.addresses();
            ManagedChannel channel = channel(addresses.get(0));
            var groups = GroupServiceGrpc.newBlockingStub(channel);
            HeartbeatResponse a = groups.heartbeat(joinRequest("a"));
            assertThat(partitions(a)).hasSize(6);
            groups.commitOffsets(CommitOffsetsRequest.newBuilder()
                    .setGroup(GROUP)
                    .setMemberId("a")
                    .setMemberEpoch(a.getMemberEpoch())
                    .addOffsets(PartitionCommit.newBuilder()
                            .setTopic(TOPIC)
                            .setPartition(3)
                            .setMetadata("kept"))
                    .build());
            HeartbeatResponse b = groups.heartbeat(joinRequest("b"));
            assertThat(partitions(b)).isEmpty();

            int partition = groups.describeGroup(
                            DescribeGroupRequest.newBuilder().setGroup(GROUP).build())
                    .getCoordinatorPartition();
            TopicDescription internal = client.admin().describeTopic("__groups");
            assertThat(internal.replicationFactor()).isEqualTo(3);
            int coordinator = internal.partitions().get(partition).leader().orElseThrow();
            try (ClassicGroupProbe classic = new ClassicGroupProbe(addresses.get(coordinator == 1 ? 1 : 0), TOPIC)) {
                classic.startGroupsOn(coordinator);
                cluster.kill(coordinator);
                classic.checkAfterFailover();
            }
            channel.shutdownNow();
            ManagedChannel other = channel(addresses.get(coordinator == 1 ? 1 : 0));
            groups = GroupServiceGrpc.newBlockingStub(other).withDeadlineAfter(60, TimeUnit.SECONDS);

            // The rebalance continues without a rejoin: a revokes partitions, and b receives them.
            var successor = groups;
            HeartbeatResponse half = Await.until(
                    "a has a new epoch",
                    () -> successor.heartbeat(heartbeat("a", a).build()),
                    response -> response.getMemberEpoch() != a.getMemberEpoch());
            assertThat(partitions(half)).hasSize(3);
            groups.heartbeat(heartbeat("a", half).build());
            var latest = new AtomicReference<>(b);
            b = Await.until(
                    "b has its partitions",
                    () -> latest.updateAndGet(
                            last -> successor.heartbeat(heartbeat("b", last).build())),
                    response -> partitions(response).size() >= 3);
            List<Integer> all = new ArrayList<>(partitions(half));
            all.addAll(partitions(b));
            assertThat(all).containsExactlyInAnyOrder(0, 1, 2, 3, 4, 5);

            GroupDescription described = client.admin().describeGroup(GROUP);
            assertThat(described.state()).isEqualTo("STABLE");
            assertThat(described.members())
                    .extracting(member -> member.memberId())
                    .containsExactly("a", "b");
            assertThat(described.partitions().get(3).metadata()).isEqualTo("kept");
            assertThat(described.partitions().get(3).committedOffset()).hasValue(0);
            assertThat(client.admin().listGroups())
                    .contains(new GroupListing(GROUP, "STABLE", 2, "native"))
                    .extracting(GroupListing::protocol)
                    .containsExactlyInAnyOrder("native", "classic/connect", "classic/connect");
            assertThat(client.admin().resetOffsets("other", List.of(TOPIC), OffsetReset.Target.End.LATEST, false))
                    .hasSize(6)
                    .contains(new OffsetReset(new TopicPartition(TOPIC, 0), OptionalLong.empty(), 0));
            client.admin().deleteGroup("other");
            other.shutdownNow();
        }
    }

    private static ManagedChannel channel(String address) {
        return NettyChannelBuilder.forTarget(address).usePlaintext().build();
    }
}
