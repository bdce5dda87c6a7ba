package io.millrace.cli.mirror;

import io.millrace.protocol.standby.CopierReport;
import java.util.ArrayDeque;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import org.apache.kafka.common.TopicPartition;

/**
 * How far a standby is behind. The copier samples the primary's end offsets. Once the copies have reached a sample,
 * they have every record that is older. Times are milliseconds of a monotonic clock. Pure, and thread-safe.
 */
final class CopyProgress {
    /** With a longer lag, the latest sample is replaced, and the reported lag can be up to twice too high. */
    private static final int SAMPLES_MAX = 16;

    /**
     * One look at the primary.
     *
     * @param millis a time before the topics were listed
     * @param copiedBefore the ends of the copies before that time. Their transactions had committed, so all records of
     *     those transactions are below {@code ends}.
     */
    record Sample(
            long millis,
            Map<TopicPartition, Long> copiedBefore,
            Map<String, SourceCluster.Topic> topics,
            Map<TopicPartition, Long> ends) {
        /** Returns the topics of which some ends are unknown. */
        List<String> offlineTopics() {
            return topics.values().stream()
                    .filter(it -> !it.offline().isEmpty())
                    .map(SourceCluster.Topic::name)
                    .toList();
        }

        String idOf(String topic) {
            SourceCluster.Topic found = topics.get(topic);
            return found == null ? "" : found.id();
        }
    }

    private final ArrayDeque<Sample> pending = new ArrayDeque<>();
    private final Set<TopicPartition> transactional = new HashSet<>();
    private final Map<String, List<String>> problems = new TreeMap<>();
    private Map<TopicPartition, Long> copied = Map.of();
    private Sample latest;
    private Sample reached;
    private boolean caughtUp;
    private boolean hasCopiedState;
    private long stateMillis;

    CopyProgress(long nowMillis) {
        latest = new Sample(nowMillis, Map.of(), Map.of(), Map.of());
        reached = latest;
        stateMillis = nowMillis;
    }

    /** Adds a sample, after the copies of the topics that it lacks have been deleted. */
    synchronized void add(Sample sample, Map<TopicPartition, Long> ends) {
        if (pending.size() == SAMPLES_MAX) {
            pending.removeLast();
        }
        if (sample.offlineTopics().isEmpty()) {
            pending.add(sample);
            transactional.retainAll(sample.ends().keySet());
        }
        latest = sample;
        onCopied(ends, Set.of());
    }

    synchronized void onCopied(Map<TopicPartition, Long> ends, Set<TopicPartition> withTransactions) {
        copied = new HashMap<>(ends);
        transactional.addAll(withTransactions);
        while (!pending.isEmpty() && isCopied(pending.getFirst())) {
            reached = pending.removeFirst();
            caughtUp = true;
        }
    }

    private boolean isCopied(Sample sample) {
        return sample.ends().entrySet().stream()
                .allMatch(end ->
                        copied.getOrDefault(end.getKey(), -1L) >= end.getValue() || !stillExists(end.getKey(), sample));
    }

    private boolean stillExists(TopicPartition partition, Sample earlier) {
        return earlier.idOf(partition.topic()).equals(latest.idOf(partition.topic()));
    }

    synchronized Sample latest() {
        return latest;
    }

    /** Returns the ends of the copies, without the topics that were created or recreated after a sample. */
    synchronized Map<TopicPartition, Long> copiedEnds(Sample earlier) {
        Map<TopicPartition, Long> ends = new HashMap<>(copied);
        ends.keySet().removeIf(partition -> !stillExists(partition, earlier));
        return ends;
    }

    /** Returns whether the copies have every record that the primary had at this time. */
    synchronized boolean hasRecordsOf(long millis) {
        return caughtUp && reached.millis() > millis;
    }

    synchronized void onStateCopied(long exportedMillis) {
        stateMillis = exportedMillis;
        hasCopiedState = true;
    }

    /** Replaces the problems of one activity, and returns those that are new. */
    synchronized List<String> setProblems(String activity, List<String> current) {
        List<String> before = Objects.requireNonNullElse(problems.put(activity, current), List.of());
        return current.stream().filter(problem -> !before.contains(problem)).toList();
    }

    synchronized CopierReport report(long roleVersion, long nowMillis) {
        List<CopierReport.PartitionLag> partitions = latest.ends().entrySet().stream()
                .map(end -> new CopierReport.PartitionLag(
                        Mirror.convert(end.getKey()),
                        copied.getOrDefault(end.getKey(), 0L),
                        end.getValue(),
                        transactional.contains(end.getKey())
                                ? reached.copiedBefore().getOrDefault(end.getKey(), 0L)
                                : -1))
                .filter(it -> it.lag() > 0 || it.completeEnd() >= 0)
                .sorted(Comparator.comparingLong(CopierReport.PartitionLag::lag).reversed())
                .toList();
        return new CopierReport(
                roleVersion,
                partitions.stream().mapToLong(CopierReport.PartitionLag::lag).sum(),
                nowMillis - reached.millis(),
                caughtUp && hasCopiedState,
                nowMillis - latest.millis(),
                nowMillis - stateMillis,
                partitions,
                problems.values().stream().flatMap(List::stream).distinct().toList());
    }
}
