package io.millrace.requests.metrics;

import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.MultiGauge;
import io.micrometer.core.instrument.Tags;
import io.millrace.node.capacity.CapacityRegistry.Share;
import io.millrace.node.security.quota.StorageQuota.Usage;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/** The metrics of what each owner uses. Only the owners that are closest to a limit get series. Not thread-safe. */
final class OwnerMeters {
    private static final int STORAGE_OWNERS_MAX = 100;
    private static final int OWNERS_PER_CAPACITY_MAX = 10;

    private final MultiGauge storedBytes;
    private final MultiGauge quotaBytes;
    private final MultiGauge used;
    private final MultiGauge fairShares;

    OwnerMeters(MeterRegistry registry) {
        storedBytes = MultiGauge.builder("millrace.owner.stored.bytes")
                .description("Disk space of an owner's topics in the whole cluster, for at most 100 owners.")
                .register(registry);
        quotaBytes = MultiGauge.builder("millrace.owner.storage.quota.bytes")
                .description("The limit that applies to millrace_owner_stored_bytes.")
                .register(registry);
        used = MultiGauge.builder("millrace.owner.capacity.used")
                .description("What a principal holds of a capacity, for the 10 that are closest to their fair share.")
                .register(registry);
        fairShares = MultiGauge.builder("millrace.owner.capacity.share")
                .description("The fair share that applies to millrace_owner_capacity_used.")
                .register(registry);
    }

    /** @param usages the largest first, which decides among the owners without a quota */
    void refreshStorage(List<Usage> usages) {
        List<MultiGauge.Row<?>> stored = new ArrayList<>();
        List<MultiGauge.Row<?>> limits = new ArrayList<>();
        usages.stream()
                .sorted(Comparator.comparingDouble(Usage::fraction).reversed())
                .limit(STORAGE_OWNERS_MAX)
                .forEach(usage -> {
                    Tags tags = Tags.of("principal", usage.owner());
                    stored.add(MultiGauge.Row.of(tags, usage.storedBytes()));
                    usage.limitBytes().ifPresent(limit -> limits.add(MultiGauge.Row.of(tags, limit)));
                });
        storedBytes.register(stored, true);
        quotaBytes.register(limits, true);
    }

    void refreshShares(List<Share> shares) {
        List<MultiGauge.Row<?>> amounts = new ArrayList<>();
        List<MultiGauge.Row<?>> limits = new ArrayList<>();
        Map<String, Integer> ownersByCapacity = new HashMap<>();
        shares.stream()
                .sorted(Comparator.comparingDouble(Share::fraction).reversed())
                .forEachOrdered(share -> {
                    if (ownersByCapacity.merge(share.capacity(), 1, Integer::sum) <= OWNERS_PER_CAPACITY_MAX) {
                        Tags tags = Tags.of("capacity", share.capacity(), "principal", share.principal());
                        amounts.add(MultiGauge.Row.of(tags, share.used()));
                        limits.add(MultiGauge.Row.of(tags, share.fairShare()));
                    }
                });
        used.register(amounts, true);
        fairShares.register(limits, true);
    }
}
