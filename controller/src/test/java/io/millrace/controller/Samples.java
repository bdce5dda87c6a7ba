package io.millrace.controller;

import io.millrace.controller.config.BrokerConfiguration;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.setting.Setting;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.protocol.OffsetGaps;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Supplier;

/** Sample brokers and clusters for tests. */
public final class Samples {
    public static final UUID TOPIC_UUID = UUID.fromString("0b0e7f3c-5a52-4f6b-9d1e-2c3a4b5c6d7e");

    public static final int COORDINATORS = 12;

    private Samples() {}

    public static MetadataCommand.CreateTopic createTopic(
            long epoch, String name, int replicationFactor, List<List<Integer>> assignment) {
        return createTopic(epoch, name, replicationFactor, assignment, new TreeMap<>());
    }

    public static MetadataCommand.CreateTopic createTopic(
            long epoch,
            String name,
            int replicationFactor,
            List<List<Integer>> assignment,
            NavigableMap<String, String> settings) {
        return new MetadataCommand.CreateTopic(epoch, name, TOPIC_UUID, replicationFactor, assignment, settings, "");
    }

    public static BrokerRegistration broker(int id) {
        return broker(id, "directory-" + id);
    }

    public static BrokerRegistration broker(int id, String directoryId) {
        return broker(id, directoryId, id % 2 == 0 ? Optional.of("rack-" + id) : Optional.empty(), 1);
    }

    /** Returns a broker that supports every level, so that tests can register it without bootstrapping a level. */
    public static BrokerRegistration broker(int id, String directoryId, Optional<String> rack, double capacity) {
        return new BrokerRegistration(
                id,
                directoryId,
                new Endpoint("host-" + id, 9092),
                new Endpoint("host-" + id, 8558),
                rack,
                capacity,
                new FeatureRange(FeatureRange.INITIAL_LEVEL, FeatureRange.SUPPORTED.max()),
                List.of());
    }

    public static BrokerRegistration withCapacity(int id, double capacity) {
        BrokerRegistration base = broker(id);
        return broker(id, base.directoryId(), base.rack(), capacity);
    }

    public static BrokerRegistration withLevels(int id, FeatureRange levels) {
        BrokerRegistration base = broker(id);
        return new BrokerRegistration(
                id, base.directoryId(), base.client(), base.http(), base.rack(), 1, levels, List.of());
    }

    /** Returns {@code cluster(1)} at the highest feature level. */
    public static ClusterMetadata bootstrapped() {
        return apply(cluster(), new MetadataCommand.BootstrapFeatureLevel(1, FeatureRange.SUPPORTED.max(), broker(1)));
    }

    public static MetadataCommand.RegisterBroker register(long epoch, int broker) {
        return new MetadataCommand.RegisterBroker(epoch, Optional.empty(), Optional.empty(), broker(broker));
    }

    /** Returns cluster {@code c} with these brokers, and a controller on broker 1 in epoch 1. */
    public static ClusterMetadata cluster(int... brokers) {
        return cluster(Set.of(), brokers);
    }

    /** Returns the same cluster, bootstrapped with these metadata voters. */
    public static ClusterMetadata cluster(Set<Integer> voters, int... brokers) {
        ClusterMetadata metadata =
                apply(ClusterMetadata.initial(voters), new MetadataCommand.ClaimController(0, 1, "c"));
        for (int broker : brokers) {
            metadata = apply(metadata, register(1, broker));
        }
        return metadata;
    }

    public static ClusterMetadata apply(ClusterMetadata metadata, MetadataCommand command) {
        return metadata.apply(metadata.appliedIndex() + 1, command).next();
    }

    /**
     * Returns a configuration with these controller settings. It rejects the name {@code fixed} and the value
     * {@code bad}, and treats {@code of-controller} as a controller setting.
     */
    public static BrokerConfiguration configuration(Supplier<ControllerSettings> settings) {
        return new BrokerConfiguration() {

            @Override
            public Map<Setting<?>, Long> topicSettingDefaults() {
                return Map.of();
            }

            @Override
            public ControllerSettings controller() {
                return settings.get();
            }

            @Override
            public int coordinators() {
                return COORDINATORS;
            }

            @Override
            public int activeReplicasMax() {
                return 100;
            }

            @Override
            public Optional<String> validateName(String name) {
                return name.equals("fixed") ? Optional.of("fixed needs a restart") : Optional.empty();
            }

            @Override
            public boolean isControllerSetting(String name) {
                return name.equals("of-controller");
            }

            @Override
            public Optional<String> validate(Map<String, String> overrides) {
                return overrides.containsValue("bad") ? Optional.of(overrides + " is bad") : Optional.empty();
            }
        };
    }

    /** Returns these brokers as live, each with the address {@code member-<id>}. */
    public static LiveBrokers live(int... brokers) {
        NavigableMap<Integer, NavigableSet<String>> members = new TreeMap<>();
        Arrays.stream(brokers).forEach(broker -> members.put(broker, new TreeSet<>(Set.of("member-" + broker))));
        return new LiveBrokers(members);
    }

    /** Registers brokers 1, 2 and so on, one for each letter, in the rack with that name. */
    public static ClusterMetadata withRacks(ClusterMetadata metadata, String racks) {
        ClusterMetadata result = metadata;
        for (int id = 1; id <= racks.length(); id++) {
            BrokerRegistration plain = broker(id);
            BrokerRegistration racked = broker(id, plain.directoryId(), Optional.of(racks.substring(id - 1, id)), 1);
            result = apply(result, new MetadataCommand.RegisterBroker(1, Optional.empty(), Optional.empty(), racked));
        }
        return result;
    }

    /** Returns a recovery of partition 0 of the topic {@code orders} from broker 2, with a gap and a transaction. */
    public static MetadataCommand.RecoveredPartition recovery(long topicId, int generation) {
        var transaction = new PartitionRecovery.TransactionEnd(7, (short) 1, 8, 9, false);
        var source = new PartitionRecovery.Source(2, 12, 3, 10, 1_700_000_000_000L, List.of(transaction));
        return new MetadataCommand.RecoveredPartition(
                new MetadataCommand.PartitionGeneration("orders", topicId, 0, generation),
                new PartitionRecovery(
                        generation + 1, false, 0, 1_000_003L * (generation + 1), 1_010, 5, Optional.of(source)),
                List.of(1, 2),
                Optional.of(new OffsetGaps.Gap(8, 1_011)));
    }
}
