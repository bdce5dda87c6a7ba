package io.millrace.protocol.standby;

import io.millrace.protocol.TopicPartition;
import java.util.List;

/**
 * The progress of a standby's copier. All ages are measured with monotonic clocks.
 *
 * @param roleVersion the version of the role that the copier holds
 * @param lagRecords the offsets that were not copied at the last contact
 * @param lagMillis every older record has been copied; this holds only if {@code caughtUp}
 * @param caughtUp whether the copier has completed a checkpoint since it started
 * @param contactAgeMillis the time since the primary last responded
 * @param stateAgeMillis the age of the newest complete checkpoint, or the time since the copier started
 * @param partitions those that lag, with the largest lag first; cut to {@value #PARTITIONS_MAX}
 * @param problems the reasons why something is not copied; cut to 20 of 500 characters
 * @param atomic whether the checkpoints have whole transactions, which is not the case with a Kafka as the primary
 */
public record CopierReport(
        long roleVersion,
        long lagRecords,
        long lagMillis,
        boolean caughtUp,
        long contactAgeMillis,
        long stateAgeMillis,
        List<PartitionLag> partitions,
        List<String> problems,
        boolean atomic) {
    public static final int PARTITIONS_MAX = 1_000;
    /** After this time without a report or a response, the copier or the primary counts as stopped. */
    public static final long SILENCE_MILLIS_MAX = 30_000;

    private static final int PROBLEMS_MAX = 20;
    private static final int PROBLEM_LENGTH_MAX = 500;

    /**
     * The progress of one partition.
     *
     * @param sourceEnd the end in the primary at the last contact
     */
    public record PartitionLag(TopicPartition partition, long copiedEnd, long sourceEnd) {
        public long lag() {
            return Math.max(0, sourceEnd - copiedEnd);
        }
    }

    public CopierReport {
        partitions = partitions.stream().limit(PARTITIONS_MAX).toList();
        problems = problems.stream()
                .limit(PROBLEMS_MAX)
                .map(text -> text.substring(0, Math.min(text.length(), PROBLEM_LENGTH_MAX))
                        .replaceAll("\\p{Cc}", "?"))
                .toList();
    }

    /** Returns this report as it reads after some time. */
    public CopierReport olderBy(long millis) {
        return new CopierReport(
                roleVersion,
                lagRecords,
                lagMillis + millis,
                caughtUp,
                contactAgeMillis + millis,
                stateAgeMillis + millis,
                partitions,
                problems,
                atomic);
    }
}
