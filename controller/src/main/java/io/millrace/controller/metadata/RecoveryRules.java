package io.millrace.controller.metadata;

import io.millrace.partition.replica.api.PartitionRecovery;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The application of the two commands that recover partitions (docs/dev/recovery.md#recovering-a-partition). Both can
 * be repeated. Their result counts the partitions to which they apply.
 */
final class RecoveryRules {
    private RecoveryRules() {}

    static Applied stop(ClusterMetadata metadata, MetadataCommand.StopPartitions command) {
        List<MetadataCommand.PartitionGeneration> current = command.partitions().stream()
                .filter(it -> recoveryOf(metadata, it).isPresent())
                .toList();
        return change(metadata, current, MetadataCommand.PartitionGeneration::topic, TopicMetadata::withStopped);
    }

    /** The metadata's {@code appliedIndex} must be the index of the command. */
    static Applied recover(ClusterMetadata metadata, MetadataCommand.RecoverPartitions command) {
        List<MetadataCommand.RecoveredPartition> stopped = command.partitions().stream()
                .filter(it -> recoveryOf(metadata, it.stopped())
                        .filter(PartitionRecovery::stopped)
                        .isPresent())
                .toList();
        for (MetadataCommand.RecoveredPartition it : stopped) {
            int partition = it.stopped().partition();
            List<Integer> source = it.recovery().source().map(PartitionRecovery.Source::brokerId).stream()
                    .toList();
            Optional<String> problem = metadata.validateAssignment(partition, source)
                    .or(() -> metadata.validateAssignment(partition, it.target()));
            if (problem.isPresent()) {
                return metadata.rejectAsInvalid("topic " + it.stopped().topic() + ": " + problem.get());
            }
        }
        return change(
                metadata,
                stopped,
                it -> it.stopped().topic(),
                (topic, recovered) -> topic.withRecovered(recovered, metadata.appliedIndex()));
    }

    /** Returns empty unless the partition exists, and is in this generation. */
    private static Optional<PartitionRecovery> recoveryOf(
            ClusterMetadata metadata, MetadataCommand.PartitionGeneration named) {
        return metadata.topic(named.topic())
                .filter(topic -> topic.id() == named.topicId() && topic.hasPartition(named.partition()))
                .map(topic -> topic.recoveryOf(named.partition()))
                .filter(recovery -> recovery.generation() == named.generation());
    }

    private static <T> Applied change(
            ClusterMetadata metadata,
            List<T> partitions,
            Function<T, String> topicOf,
            BiFunction<TopicMetadata, List<T>, TopicMetadata> change) {
        List<TopicMetadata> changed = new ArrayList<>();
        partitions.stream()
                .collect(Collectors.groupingBy(topicOf, TreeMap::new, Collectors.toList()))
                .forEach((name, ofTopic) ->
                        changed.add(change.apply(metadata.topic(name).orElseThrow(), ofTopic)));
        return new Applied(metadata.withChanged(changed), new MetadataResult.Changed(partitions.size()));
    }
}
