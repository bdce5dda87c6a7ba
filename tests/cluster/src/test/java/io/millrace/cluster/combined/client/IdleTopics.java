package io.millrace.cluster.combined.client;

import io.millrace.client.admin.Admin;
import io.millrace.client.admin.NewTopic;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.cluster.combined.model.Event;
import io.millrace.cluster.combined.model.Event.Configured;
import io.millrace.cluster.combined.model.Event.Deleted;
import io.millrace.cluster.combined.model.Event.Required;
import io.millrace.cluster.combined.model.Event.TrimConfirmed;
import io.millrace.cluster.combined.model.Event.Trimmed;
import io.millrace.cluster.combined.model.History;
import io.millrace.cluster.combined.model.Position;
import io.millrace.cluster.combined.model.Rule;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * The topics that are written once in the calm period, and never read. With passivation, only a broker's own deadlines
 * can wake them. The test observes them through their offsets and their files, which wakes no partition.
 */
public final class IdleTopics {
    public static final String TRIMMED = Event.IDLE_PREFIX + "trimmed";
    private static final String EMPTIED = Event.IDLE_PREFIX + "emptied";
    private static final String EXPIRING = Event.IDLE_PREFIX + "expiring";
    private static final String COMPACTED = Event.IDLE_PREFIX + "compacted";
    private static final String DELETED = Event.IDLE_PREFIX + "deleted";

    static final List<String> REMAINING = List.of(TRIMMED, EMPTIED, EXPIRING, COMPACTED);
    public static final List<String> ALL = List.of(TRIMMED, EMPTIED, EXPIRING, COMPACTED, DELETED);

    private static final int RECORDS = 4;
    private static final int MESSAGE_BYTES_MAX = 4_096;
    private static final long DAY_MILLIS = 86_400_000;

    /** Long enough for a partition to become passive first, and short enough to end with the rest of the run. */
    private static final String CLEANUP_MILLIS = "10000";

    private final Workload workload;
    private final History history;
    private final Admin admin;
    private final Writers writers;
    private final Protocol own;
    private final Protocol kafka;
    private final Random random;

    IdleTopics(Writers writers, Protocol own, Protocol kafka) {
        this.workload = writers.workload();
        this.history = workload.history;
        this.admin = writers.client().admin();
        this.writers = writers;
        this.own = own;
        this.kafka = kafka;
        this.random = workload.plan.random("idle topics");
    }

    void setUp() {
        fill(EXPIRING, Map.of("retention.ms", CLEANUP_MILLIS));
        fill(COMPACTED, Map.of("cleanup.policy", "compact", "max.compaction.lag.ms", CLEANUP_MILLIS));
        trim(fill(EMPTIED, Map.of()), 0);
        trim(fill(TRIMMED, Map.of()), RECORDS / 2);
        fill(DELETED, Map.of());
        Await.untilAsserted(this::delete);
        history.add(new Deleted(DELETED));
        List.of(own, kafka).forEach(this::writeInvalidRecords);
        List.of(EXPIRING, EMPTIED, DELETED).forEach(topic -> history.add(new Required(Rule.REMOVAL, topic, RECORDS)));
        history.add(new Required(Rule.COMPACTION, COMPACTED, RECORDS - 1));
    }

    /** Creates a topic whose records all have the same key, and returns the position of the last one. */
    private Position fill(String topic, Map<String, String> cleanup) {
        // These override the cluster's defaults. A segment that is due to roll would wake the partition.
        Map<String, String> settings = new TreeMap<>(Map.of(
                "segment.ms",
                "" + DAY_MILLIS,
                "retention.ms",
                "" + DAY_MILLIS,
                "message.timestamp.type",
                "CreateTime",
                "max.message.bytes",
                "" + MESSAGE_BYTES_MAX));
        settings.putAll(cleanup);
        long since = history.now();
        Await.untilAsserted(() -> admin.createTopicIfAbsent(
                new NewTopic(topic, 1, Admin.REPLICATION_FACTOR_DEFAULT).withConfigs(settings)));
        history.add(new Configured(topic, since, settings, 1));
        return Await.untilReturned(() -> writers.writeAll(
                own, Stream.generate(() -> newRecord(topic)).limit(RECORDS).toList()));
    }

    private ProducerRecord newRecord(String topic) {
        ProducerRecord record = workload.newRecord(random, topic, 0, Workload.Job.SUCCEEDS, false);
        return new ProducerRecord(
                topic, 0, Bytes.utf8("key"), record.value(), record.timestampMillis(), record.headers());
    }

    private void trim(Position last, int keptRecords) {
        Position before = last.withOffset(last.offset() + 1 - keptRecords);
        history.add(new Trimmed(before));
        Await.untilAsserted(() -> admin.deleteRecords(before.topic(), 0, before.offset()));
        history.add(new TrimConfirmed(before));
    }

    private void delete() {
        try {
            admin.deleteTopic(DELETED);
        } catch (MillraceException e) {
            // An earlier attempt with an unknown outcome may have deleted it.
            if (e.errorCode() != ErrorCode.UNKNOWN_TOPIC) {
                throw e;
            }
        }
    }

    private void writeInvalidRecords(Protocol protocol) {
        try (Protocol.Sender sender = protocol.sender(Optional.empty(), BatchCompression.NONE)) {
            Bytes padding = Bytes.wrap(new byte[MESSAGE_BYTES_MAX]);
            long tomorrowMillis = history.now() / 1_000 + DAY_MILLIS;
            Refusal.SIZE.require(
                    workload,
                    () -> Refusal.SIZE.send(workload, sender, newRecord(TRIMMED).withHeader("padding", padding)));
            Refusal.TIMESTAMP.require(
                    workload,
                    () -> Refusal.TIMESTAMP.send(
                            workload, sender, newRecord(TRIMMED).withTimestamp(tomorrowMillis)));
        }
    }
}
