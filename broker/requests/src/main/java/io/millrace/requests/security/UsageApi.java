package io.millrace.requests.security;

import io.millrace.node.capacity.CapacityRegistry;
import io.millrace.node.security.quota.StorageQuota;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.ListUsageRequest;
import io.millrace.protocol.v1.ListUsageResponse;
import io.millrace.protocol.v1.OwnerUsage;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** The report of what each principal uses of the disks and of this broker's capacities. Thread-safe. */
public final class UsageApi {
    private static final int OWNERS_MAX = 1_000;

    private final AccessControl access;
    private final int brokerId;
    private final StorageQuota storage;
    private final CapacityRegistry capacities;

    public UsageApi(AccessControl access, int brokerId, StorageQuota storage, CapacityRegistry capacities) {
        this.access = access;
        this.brokerId = brokerId;
        this.storage = storage;
        this.capacities = capacities;
    }

    /**
     * Lists all owners if the caller has {@code DESCRIBE} on the cluster, and otherwise only the caller. Fails with
     * {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}.
     */
    public CompletionStage<ListUsageResponse> listUsage(ListUsageRequest request, RequestContext context) {
        boolean seesAll = access.allows(context, Operation.DESCRIBE, Resource.CLUSTER);
        Map<String, List<CapacityRegistry.Share>> shares = capacities.shares().stream()
                .collect(Collectors.groupingBy(CapacityRegistry.Share::principal, TreeMap::new, Collectors.toList()));
        Stream<String> owners = seesAll
                ? Stream.concat(storage.usages().stream().map(StorageQuota.Usage::owner), shares.keySet().stream())
                : Stream.of(context.principal().toString());
        ListUsageResponse.Builder response = ListUsageResponse.newBuilder().setBrokerId(brokerId);
        owners.distinct()
                .limit(OWNERS_MAX)
                .forEachOrdered(owner ->
                        response.addOwners(toProto(storage.usageOf(owner), shares.getOrDefault(owner, List.of()))));
        return CompletableFuture.completedFuture(response.build());
    }

    private static OwnerUsage toProto(StorageQuota.Usage stored, List<CapacityRegistry.Share> shares) {
        OwnerUsage.Builder usage =
                OwnerUsage.newBuilder().setPrincipal(stored.owner()).setStoredBytes(stored.storedBytes());
        stored.limitBytes().ifPresent(usage::setStorageQuotaBytes);
        for (CapacityRegistry.Share share : shares) {
            usage.addCapacitiesBuilder()
                    .setName(share.capacity())
                    .setUsed(share.used())
                    .setFairShare(share.fairShare());
        }
        return usage.build();
    }
}
