package io.millrace.cli.backup;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The root of a backup, and the only file that is ever replaced. The names of these records' components are a file
 * format.
 *
 * @param points the files of the restore points, oldest first
 * @param pruned the number of earlier restore points that have been deleted
 * @param copied the records that the next run can reuse, including those of an unfinished run
 * @param unfinished whether a run has started after the last restore point
 */
record Manifest(String clusterId, List<StoredFile> points, int pruned, List<SavedTopic> copied, boolean unfinished) {
    /** Returns the number of the latest restore point, or 0. */
    int latest() {
        return pruned + points.size();
    }

    StoredFile point(int number) {
        return points.get(number - pruned - 1);
    }

    /**
     * An immutable file, which is named after the hash of its compressed content.
     *
     * @param parts the pieces of a file that is too large for one object
     */
    record StoredFile(
            String sha256,
            long sizeBytes,
            @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable List<StoredFile> parts) {
        List<StoredFile> objects() {
            return parts == null ? List.of(this) : parts;
        }

        String key() {
            return "data/" + sha256 + ".gz";
        }
    }

    /**
     * The result of a complete run. {@code state} holds length-delimited {@code StateEntry} messages, and
     * {@code schemas} a {@code RegistrySnapshot} if the cluster has used its registry.
     *
     * @param transactional whether the cluster has used transactions; false in the points of earlier versions
     */
    record RestorePoint(
            long startedMillis,
            StoredFile state,
            List<SavedTopic> topics,
            List<String> warnings,
            @JsonInclude(JsonInclude.Include.NON_NULL) @Nullable StoredFile schemas,
            boolean transactional) {}

    record SavedTopic(
            String name, UUID uuid, int replicationFactor, Map<String, String> settings, List<SavedLog> partitions) {
        boolean isCompacted() {
            return settings.getOrDefault("cleanup.policy", "").contains("compact");
        }

        /** Returns the time for which a tombstone is certain to stay in the log. */
        long tombstoneMillis() {
            return isCompacted() ? limit(settings.getOrDefault("delete.retention.ms", "86400000")) : Long.MAX_VALUE;
        }

        /** Returns no compression, unless the topic requires some. */
        Compression defaultCodec() {
            return CompressionTypes.of(settings.getOrDefault(CompressionTypes.SETTING, "none"))
                    .closestTo(Compression.NONE);
        }

        static long limit(String value) {
            return value.equals("unlimited") ? Long.MAX_VALUE : Long.parseLong(value);
        }
    }

    /**
     * The offsets from {@code start} up to {@code end} of a partition. The first chunk can also have earlier records.
     *
     * @param currentAtMillis the time at which the copy last had all tombstones for its records
     */
    record SavedLog(long start, long end, long currentAtMillis, List<Chunk> chunks) {
        SavedLog plus(SavedLog tail) {
            List<Chunk> all =
                    Stream.concat(chunks.stream(), tail.chunks.stream()).toList();
            return new SavedLog(start, Math.max(end, tail.end), currentAtMillis, all);
        }
    }

    /**
     * A file with one or more length-delimited {@code Record} messages.
     *
     * @param lastChecksum identifies the last record, so that the next run can detect a rewritten log
     */
    record Chunk(StoredFile file, long records, long lastOffset, long lastChecksum) {}
}
