package io.millrace.copy.standby;

import io.millrace.copy.Tasks;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.standby.CopierReport.PartitionLag;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.function.Supplier;

/** What a copier reports to the brokers. Times are those of {@link Tasks#nowMillis}. Thread-safe. */
final class CopyProgress {
    private final boolean isAtomic;
    private final Map<String, List<String>> problems = new TreeMap<>();
    private Supplier<List<PartitionLag>> lags = List::of;
    private long contactMillis = Tasks.nowMillis();
    private long checkpointMillis = contactMillis;
    private boolean hasCheckpoint;

    CopyProgress(boolean isAtomic) {
        this.isAtomic = isAtomic;
    }

    synchronized void setLags(Supplier<List<PartitionLag>> current) {
        lags = current;
    }

    synchronized void onContact(long millis) {
        contactMillis = millis;
    }

    /** @param startedMillis the checkpoint has every change from before this time */
    synchronized void onCheckpoint(long startedMillis) {
        checkpointMillis = startedMillis;
        hasCheckpoint = true;
    }

    synchronized boolean hasCheckpointSince(long millis) {
        return hasCheckpoint && checkpointMillis >= millis;
    }

    /** Replaces the problems of one activity, and returns those that are new. */
    synchronized List<String> setProblems(String activity, List<String> current) {
        List<String> before = Objects.requireNonNullElse(problems.put(activity, current), List.of());
        return current.stream().filter(problem -> !before.contains(problem)).toList();
    }

    synchronized CopierReport report(long roleVersion) {
        List<PartitionLag> partitions = lags.get();
        long nowMillis = Tasks.nowMillis();
        long ageMillis = nowMillis - checkpointMillis;
        return new CopierReport(
                roleVersion,
                partitions.stream().mapToLong(PartitionLag::lag).sum(),
                ageMillis,
                hasCheckpoint,
                nowMillis - contactMillis,
                ageMillis,
                partitions,
                problems.values().stream().flatMap(List::stream).distinct().toList(),
                isAtomic);
    }
}
