package io.millrace.requests.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.node.security.quota.VirtualQuotas;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class CommitQuotaTest {
    private static final long TIMEOUT_MILLIS = 30_000;

    private final VirtualQuotas time = new VirtualQuotas();
    private final CommitQuota quota = new CommitQuota(time.quotas());

    @BeforeEach
    void setSmallQuota() {
        time.setRate(Principal.ANONYMOUS, 1_000);
    }

    @Test
    void ordinaryCommitsDoNotWaitEvenWhileTheProduceQuotaIsUsedUp() {
        time.quotas().produce().charge(Principal.ANONYMOUS, 1_000_000);

        for (int i = 0; i < 1_000; i++) {
            assertThat(commit("order-processing-service", 500, 20)).isCompleted();
            time.advance(1);
        }
        for (int i = 0; i < 10; i++) {
            assertThat(commit("mirror", 20_000, 0)).isCompleted();
            time.advance(5_000);
        }
    }

    @Test
    void largeMetadataWaitsForTheProduceQuota() {
        assertThat(commit("g", 1, 4_064)).isCompleted();

        CompletableFuture<Long> second = commit("g", 1, 4_064);
        time.advance(2_900);
        assertThat(second).isNotDone();
        time.advance(200);
        assertThat(second).isCompleted();
    }

    @Test
    void commitThatCannotWaitLongEnoughIsRefused() {
        assertThat(commit("g", 100, 4_096)).isCompleted();

        CompletableFuture<Long> second = commit("g", 1, 4_096);
        time.advance(TIMEOUT_MILLIS / 2 + 100);
        assertThat(second).isDone();
        assertThatThrownBy(second::join).hasMessageContaining("produce_bytes_per_second");
    }

    @Test
    void manyOffsetsWithALongGroupIdAreLimitedToo() {
        String group = "g".repeat(755);
        assertThat(commit(group, 8, 0)).isCompleted();

        CompletableFuture<Long> second = commit(group, 1, 0);
        time.advance(2_900);
        assertThat(second).isNotDone();
        time.advance(200);
        assertThat(second).isCompleted();
    }

    private CompletableFuture<Long> commit(String group, int partitions, int metadataBytes) {
        var commit = GroupCommand.Commit.newBuilder().setGroup(group);
        var offset = new OffsetAndMetadata(1, "m".repeat(metadataBytes));
        for (int i = 0; i < partitions; i++) {
            commit.addOffsets(GroupMessages.partitionOffset(new PartitionKey(1, i), "t", offset));
        }
        RequestContext caller = RequestContext.anonymous(ConnectionId.UNKNOWN);
        return quota.whenAllowed(commit.build(), TIMEOUT_MILLIS, caller, CompletableFuture::completedFuture)
                .toCompletableFuture();
    }
}
