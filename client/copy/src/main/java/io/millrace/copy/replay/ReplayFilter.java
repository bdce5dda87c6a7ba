package io.millrace.copy.replay;

import com.google.common.collect.HashMultiset;
import com.google.common.collect.Multimap;
import com.google.common.collect.Multiset;
import com.google.common.hash.HashCode;
import com.google.common.hash.Hashing;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.ChunkRecords;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint.Topic;
import io.millrace.protocol.v1.OffsetGap;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The decision which exported records the new primary really lacks. Pass it all exported records, then the records of
 * the new primary, and then ask for each exported record again. It keeps about 150 bytes for each. Pure.
 */
final class ReplayFilter {
    /** What happens to an exported record. */
    enum Verdict {
        MISSING(""),
        PRESENT("that this cluster already has"),
        SUPERSEDED("of compacted topics whose keys have newer values here"),
        REGENERATED("that exactly-once applications, routes or queues write again from their input"),
        PARTIAL("of transactions that may be incomplete; the export of the failback has them whole");

        final String reason;

        Verdict(String reason) {
            this.reason = reason;
        }
    }

    /**
     * Keeps the timestamp of a record whose topic would replace it, so that a repeated replay recognizes the record.
     */
    static final String TIMESTAMP_HEADER = "millrace-original-timestamp";

    private final Map<String, Topic> topics;
    private final Multimap<String, String> routeTargets;
    private final Map<TopicPartition, Long> firstOffsets = new TreeMap<>();

    /** The offsets of the exported records, by their fingerprints. A compacted key alone has the highest offset. */
    private final Map<HashCode, Long> exported = new HashMap<>();
    /** For each compacted key, the offset below which the new primary has a newer value than the export. */
    private final Map<HashCode, Long> supersededBelow = new HashMap<>();

    /**
     * The fingerprints that the new primary has. Two equal records are exported twice, so each match is used only once.
     */
    private final Multiset<HashCode> found = HashMultiset.create();

    /** The contents that routes will write, once the exported records of their sources are there. */
    private final Multiset<HashCode> routed = HashMultiset.create();

    /**
     * Creates a filter.
     *
     * @param topics those of the new primary, by name
     * @param routeTargets the targets of its routes, by source topic
     */
    ReplayFilter(Map<String, Topic> topics, Multimap<String, String> routeTargets) {
        this.topics = topics;
        this.routeTargets = routeTargets;
    }

    void addExported(TopicPartition partition, StoredRecord record, ExportSink.Writer writer) {
        firstOffsets.merge(partition, record.offset(), Math::min);
        exported.put(atOffset(partition, record), record.offset());
        exported.putIfAbsent(identityOf(partition, record, writer), record.offset());
        if (Checkpoints.isCompacted(topicOf(partition))) {
            exported.put(keyOf(partition, record), Long.MAX_VALUE);
            supersededBelow.put(keyOf(partition, record), 0L);
        }
        routeTargets.get(partition.topic()).forEach(target -> routed.add(contentOf(target, record)));
    }

    /** Returns the first exported offset of each partition. */
    Map<TopicPartition, Long> firstOffsets() {
        return firstOffsets;
    }

    /**
     * Returns the offset from which a partition has its own records. Release 2.1.0 has not recorded the gap of a
     * failover.
     *
     * @param wasCopy false for a topic that was created after the switch
     */
    long switchOffsetOf(TopicPartition partition, boolean wasCopy) {
        long first = firstOffsets.getOrDefault(partition, 0L);
        return topicOf(partition).getGapsList().stream()
                .filter(gap -> gap.getPartition() == partition.partition() && gap.getUntil() > first)
                .mapToLong(OffsetGap::getFrom)
                .findFirst()
                .orElse(wasCopy ? first : 0);
    }

    /** @param isAfterSwitch false for a record that was copied from the old primary */
    void addExisting(TopicPartition partition, StoredRecord record, boolean isAfterSwitch) {
        Stream<HashCode> candidates = isAfterSwitch
                ? Stream.of(
                        atOffset(partition, record),
                        withTimestamp(partition, record),
                        contentOf(partition.topic(), record),
                        keyOf(partition, record))
                : Stream.of(atOffset(partition, record));
        candidates.filter(exported::containsKey).findFirst().ifPresent(match -> {
            found.add(match);
            supersededBelow.computeIfPresent(
                    keyOf(partition, record), (key, below) -> Math.max(below, exported.getOrDefault(match, 0L)));
        });
    }

    Verdict decide(TopicPartition partition, StoredRecord record, ExportSink.Writer writer) {
        HashCode identity = identityOf(partition, record, writer);
        if (found.remove(atOffset(partition, record)) || found.remove(identity)) {
            return Verdict.PRESENT;
        } else if (writer == ExportSink.Writer.PARTIAL_TRANSACTION) {
            return Verdict.PARTIAL;
        } else if (writer == ExportSink.Writer.PIPELINE
                || (writer == ExportSink.Writer.BROKER
                        && (routed.remove(identity)
                                || TopicName.deadLetterSource(partition.topic()).isPresent()))) {
            return Verdict.REGENERATED;
        }
        return record.offset() < supersededBelow.getOrDefault(keyOf(partition, record), 0L)
                ? Verdict.SUPERSEDED
                : Verdict.MISSING;
    }

    /** Returns the headers with which a record is replayed. */
    List<Header> headersOf(TopicPartition partition, StoredRecord record, ExportSink.Writer writer) {
        boolean losesTimestamp = Checkpoints.setting(topicOf(partition), "message.timestamp.type", "")
                .equals("LogAppendTime");
        return losesTimestamp && writer != ExportSink.Writer.BROKER
                ? Stream.concat(
                                record.headers().stream(),
                                Stream.of(new Header(
                                        TIMESTAMP_HEADER, Bytes.utf8(Long.toString(record.timestampMillis())))))
                        .toList()
                : record.headers();
    }

    private Topic topicOf(TopicPartition partition) {
        return topics.getOrDefault(partition.topic(), Topic.getDefaultInstance());
    }

    /** If a broker writes a record again, it can get another timestamp. */
    private HashCode identityOf(TopicPartition partition, StoredRecord record, ExportSink.Writer writer) {
        return writer == ExportSink.Writer.BROKER
                ? contentOf(partition.topic(), record)
                : withTimestamp(
                        partition,
                        new StoredRecord(
                                0,
                                record.timestampMillis(),
                                record.key(),
                                record.value(),
                                headersOf(partition, record, writer)));
    }

    private static HashCode atOffset(TopicPartition partition, StoredRecord record) {
        return contentOf(partition + " at " + record.offset() + " " + record.timestampMillis(), record);
    }

    private static HashCode withTimestamp(TopicPartition partition, StoredRecord record) {
        boolean hasHeader =
                record.headers().stream().anyMatch(header -> header.key().equals(TIMESTAMP_HEADER));
        return contentOf(partition + " time " + (hasHeader ? 0 : record.timestampMillis()), record);
    }

    private static HashCode keyOf(TopicPartition partition, StoredRecord record) {
        return contentOf(partition + " key", new StoredRecord(0, 0, record.key(), null, List.of()));
    }

    private static HashCode contentOf(String scope, StoredRecord record) {
        byte[] content = ChunkRecords.encode(new StoredRecord(0, 0, record.key(), record.value(), record.headers()))
                .toByteArray();
        return Hashing.murmur3_128()
                .newHasher()
                .putUnencodedChars(scope)
                .putInt(content.length)
                .putBytes(content)
                .hash();
    }
}
