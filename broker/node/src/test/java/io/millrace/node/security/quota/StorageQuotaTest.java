package io.millrace.node.security.quota;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.errors.ApiException;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class StorageQuotaTest {
    private static final String EVE = "User:eve";

    private final Map<QuotaEntity, Quota> configured = new HashMap<>();
    private final StorageQuota quota = new StorageQuota(() -> configured, VirtualQuotas.ROOT::equals);

    @Test
    void ownQuotaReplacesTheDefaultWhichExemptsSuperUsers() {
        limit(Principal.ANY_USER, 100);
        limit(Principal.user("bob"), 200);
        quota.update(Map.of(EVE, 100L, "User:bob", 199L, "User:root", 999L), Map.of());

        assertThat(quota.usages())
                .filteredOn(StorageQuota.Usage::isExceeded)
                .extracting(StorageQuota.Usage::owner)
                .containsExactly(EVE);
        quota.require(topicOf(""));
    }

    @Test
    void scheduledMessagesCountButDoNotPreventTheirOwnDelivery() {
        limit(Principal.user("eve"), 100);
        quota.update(Map.of(EVE, 10L), Map.of(EVE, 500L));
        assertThatThrownBy(() -> quota.require(topicOf(EVE))).isInstanceOf(ApiException.class);
        quota.requireForDelivery(topicOf(EVE));

        quota.update(Map.of(EVE, 100L), Map.of(EVE, 410L));
        assertThatThrownBy(() -> quota.requireForDelivery(topicOf(EVE))).isInstanceOf(ApiException.class);
    }

    @Test
    void unreachableBrokerCountsWithItsReplicasButNotWithItsSchedulers() {
        ClusterMetadata cluster = threeBrokers();
        StorageMeter meter = new StorageMeter(1, () -> cluster, key -> Map.of(EVE, key.startsWith("disk/") ? 10L : 1L));

        assertThat(meter.replicaBytes()).isEqualTo(Map.of(EVE, 30L));
        assertThat(meter.scheduledBytes(broker -> broker != 3)).isEqualTo(Map.of(EVE, 2L));
    }

    private void limit(Principal principal, long bytes) {
        configured.put(QuotaEntity.of(principal), Quota.NONE.withStorageBytes(OptionalLong.of(bytes)));
    }

    private static TopicMetadata topicOf(String owner) {
        return new TopicMetadata(
                "t",
                1,
                new UUID(0, 1),
                1,
                List.of(List.of(1)),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(),
                owner);
    }

    private static ClusterMetadata threeBrokers() {
        Endpoint endpoint = new Endpoint("host", 1);
        var brokers = new TreeMap<Integer, BrokerRegistration>();
        for (int id = 1; id <= 3; id++) {
            brokers.put(id, new BrokerRegistration(id, "directory-" + id, endpoint, endpoint, Optional.empty()));
        }
        return new ClusterMetadata(
                Optional.empty(), 0, OptionalInt.empty(), brokers, new TreeSet<>(), new TreeMap<>(), 0);
    }
}
