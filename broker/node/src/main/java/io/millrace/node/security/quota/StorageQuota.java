package io.millrace.node.security.quota;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.function.Supplier;

/**
 * The limit on the disk space of each owner's topics (docs/dev/requests.md#storage-quotas). Thread-safe.
 *
 * <p>A write is checked against the latest {@link #update}, and is not charged. The check is by owner, so a topic that
 * was created since that update is covered too.
 */
public final class StorageQuota {
    /**
     * The disk space of one owner in the whole cluster.
     *
     * @param limitBytes empty if no quota applies
     */
    public record Usage(String owner, long storedBytes, OptionalLong limitBytes) {
        /** Returns the used fraction of the quota, or 0 without a quota. */
        public double fraction() {
            return limitBytes.isPresent() ? (double) storedBytes / (double) limitBytes.getAsLong() : 0;
        }

        public boolean isExceeded() {
            return limitBytes.isPresent() && storedBytes >= limitBytes.getAsLong();
        }
    }

    private final Supplier<? extends Map<QuotaEntity, Quota>> configured;
    private final Predicate<Principal> isSuperUser;
    private volatile Map<String, Long> storedBytes = Map.of();

    /** The part of {@link #storedBytes} without the scheduled messages. */
    private volatile Map<String, Long> replicaBytes = Map.of();

    StorageQuota(Supplier<? extends Map<QuotaEntity, Quota>> configured, Predicate<Principal> isSuperUser) {
        this.configured = configured;
        this.isSuperUser = isSuperUser;
    }

    /** Sets the bytes of each owner's replicas and pending scheduled messages. */
    public void update(Map<String, Long> ofReplicas, Map<String, Long> ofScheduled) {
        Map<String, Long> sums = new HashMap<>(ofReplicas);
        ofScheduled.forEach((owner, bytes) -> sums.merge(owner, bytes, Long::sum));
        replicaBytes = Map.copyOf(ofReplicas);
        storedBytes = sums;
    }

    /** Like {@link #require(TopicMetadata)}. An unknown topic passes. */
    public void require(ClusterMetadata metadata, String topic) {
        if (!storedBytes.isEmpty() && !configured.get().isEmpty()) {
            metadata.topic(topic).ifPresent(this::require);
        }
    }

    /**
     * Checks that records may be added to a topic.
     *
     * @throws io.millrace.errors.ApiException STORAGE_QUOTA_EXCEEDED if its owner has used up its quota
     */
    public void require(TopicMetadata topic) {
        require(topic, storedBytes);
    }

    /**
     * Like {@link #require(TopicMetadata)}, for the delivery of scheduled messages. Their own bytes do not count here.
     * Otherwise, an owner that has filled its quota with them would never get them, even if its topics were empty.
     */
    public void requireForDelivery(TopicMetadata topic) {
        require(topic, replicaBytes);
    }

    private void require(TopicMetadata topic, Map<String, Long> bytesByOwner) {
        Long bytes = bytesByOwner.get(topic.owner());
        if (bytes == null) {
            return;
        }
        OptionalLong limit = limitOf(topic.owner());
        if (limit.isPresent() && bytes >= limit.getAsLong()) {
            throw new RequestError.StorageQuotaExceeded(topic.name(), topic.owner(), bytes, limit.getAsLong())
                    .asException();
        }
    }

    /** @param owner {@code User:NAME} */
    public Usage usageOf(String owner) {
        return new Usage(owner, storedBytes.getOrDefault(owner, 0L), limitOf(owner));
    }

    /** Returns the owners that store anything, the largest first. */
    public List<Usage> usages() {
        return storedBytes.keySet().stream()
                .map(this::usageOf)
                .sorted(Comparator.comparingLong(Usage::storedBytes).reversed().thenComparing(Usage::owner))
                .toList();
    }

    private OptionalLong limitOf(String owner) {
        Map<QuotaEntity, Quota> quotas = configured.get();
        OptionalLong own =
                quotas.getOrDefault(new QuotaEntity(owner, ""), Quota.NONE).storageBytes();
        if (own.isPresent()) {
            return own;
        }
        OptionalLong fallback = quotas.getOrDefault(QuotaEntity.of(Principal.ANY_USER), Quota.NONE)
                .storageBytes();
        return fallback.isEmpty() || isSuperUser.test(Principal.ofOwner(owner)) ? OptionalLong.empty() : fallback;
    }
}
