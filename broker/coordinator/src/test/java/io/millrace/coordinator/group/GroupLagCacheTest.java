package io.millrace.coordinator.group;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.group.GroupCoordinatorClient.OffsetRange;
import io.millrace.coordinator.group.GroupLagCache.GroupTopic;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.v1.GroupPartition;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import org.junit.jupiter.api.Test;

class GroupLagCacheTest {
    private final List<CompletableFuture<List<String>>> refreshes = new ArrayList<>();
    private final Map<String, CompletableFuture<List<GroupPartition>>> described = new HashMap<>();
    private long nowMillis;
    private final GroupLagCache lags = new GroupLagCache(
            () -> new GroupLagCache.Source() {
                @Override
                public CompletionStage<List<String>> groups() {
                    refreshes.add(new CompletableFuture<>());
                    return refreshes.get(refreshes.size() - 1);
                }

                @Override
                public CompletionStage<List<GroupPartition>> partitions(String group) {
                    return described.computeIfAbsent(group, name -> new CompletableFuture<>());
                }
            },
            () -> nowMillis);

    private static GroupPartition partition(String topic, int number, long committed, long end) {
        return of(topic, number, Optional.of(committed), Optional.of(new OffsetRange(0, end, OffsetGaps.NONE)));
    }

    private static GroupPartition of(String topic, int number, Optional<Long> committed, Optional<OffsetRange> range) {
        var partition = GroupPartition.newBuilder().setTopic(topic).setPartition(number);
        committed.ifPresent(partition::setCommittedOffset);
        range.ifPresent(known -> known.addTo(partition));
        return partition.build();
    }

    private void describe(String group, GroupPartition... partitions) {
        described.computeIfAbsent(group, name -> new CompletableFuture<>()).complete(List.of(partitions));
    }

    @Test
    void returnsCachedResultAndRefreshesWhenStale() {
        assertThat(refreshes).as("no refresh before the first call").isEmpty();
        assertThat(lags.latest()).isEmpty();
        refreshes.get(0).complete(List.of("readers"));
        nowMillis = 60_000;
        assertThat(lags.latest()).isEmpty();
        assertThat(refreshes).as("one refresh at a time").hasSize(1);
        describe("readers", partition("orders", 0, 3, 10));
        assertThat(lags.latest()).containsExactly(Map.entry(new GroupTopic("readers", "orders"), 7L));
        assertThat(refreshes).hasSize(1);

        nowMillis += 5_000;
        assertThat(lags.latest()).as("still").hasSize(1);
        assertThat(refreshes).hasSize(2);
        refreshes.get(1).complete(List.of());
        assertThat(lags.latest()).isEmpty();
    }

    @Test
    void sumsPartitionsAndOmitsTopicWithUnknownEndOffset() {
        lags.latest();
        refreshes.get(0).complete(List.of("a", "gone", "b"));
        describe(
                "a",
                partition("orders", 0, 3, 10),
                partition("orders", 1, 10, 10),
                of("orders", 2, Optional.empty(), Optional.of(new OffsetRange(0, 99, OffsetGaps.NONE))),
                partition("logs", 0, 1, 3));
        described
                .computeIfAbsent("gone", name -> new CompletableFuture<>())
                .completeExceptionally(new IllegalStateException("deleted"));
        describe("b", of("orders", 0, Optional.of(3L), Optional.empty()), partition("orders", 1, 0, 5));
        assertThat(lags.latest())
                .containsExactly(
                        Map.entry(new GroupTopic("a", "logs"), 2L), Map.entry(new GroupTopic("a", "orders"), 7L));
    }

    @Test
    void failedRefreshKeepsOldResultAndIsRetried() {
        lags.latest();
        refreshes.get(0).complete(List.of("a"));
        describe("a", partition("orders", 0, 3, 10));
        nowMillis = 5_000;
        lags.latest();
        refreshes.get(1).completeExceptionally(new IllegalStateException("no leader"));
        assertThat(lags.latest()).hasSize(1);
        nowMillis = 10_000;
        lags.latest();
        assertThat(refreshes).hasSize(3);
    }
}
