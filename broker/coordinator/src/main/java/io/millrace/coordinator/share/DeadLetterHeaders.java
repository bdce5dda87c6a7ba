package io.millrace.coordinator.share;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * The headers that describe a dead letter. They follow the original headers, which may have the same names.
 *
 * @param group empty for the dead letter of a route
 * @param topic the original topic; the partition and offset also refer to it
 */
public record DeadLetterHeaders(String group, String topic, int partition, long offset, String reason, int retryCount) {
    private static final String ROUTE = "dlq.route";
    private static final String TOPIC = "dlq.original.topic";
    private static final String KAFKA_PREFIX = "__dlq.errors.";
    private static final String FIRST_PREFIX = "__dlq.first.";
    private static final String RENAMED_PREFIX = "__dlq.original.";
    private static final List<String> NAMES = List.of(
            "dlq.consumer.group",
            TOPIC,
            "dlq.original.partition",
            "dlq.original.offset",
            "dlq.failure.reason",
            "dlq.retry.count");

    /** Returns the name of a topic's dead-letter topic. Only its partition 0 is used. */
    public static String topicOf(String topic) {
        return topic + TopicName.DEAD_LETTER_SUFFIX;
    }

    /** Returns the dead letter for a record that the target of a route does not accept. */
    public static StoredRecord ofRoute(String route, String topic, int partition, StoredRecord record, String reason) {
        List<Header> headers = new ArrayList<>(record.headers());
        headers.add(new Header(ROUTE, Bytes.utf8(route)));
        return new DeadLetterHeaders("", topic, partition, record.offset(), "route " + route + ": " + reason, 0)
                .addTo(new StoredRecord(0, 0, record.key(), record.value(), headers));
    }

    /** Returns whether a record is a copy of a route's dead letter that has returned to its original topic. */
    public static boolean hasReturnedTo(String topic, StoredRecord record) {
        return record.headers().stream().anyMatch(header -> header.key().equals(ROUTE))
                && record.headers().contains(new Header(TOPIC, Bytes.utf8(topic)));
    }

    /** Returns empty if the record is not a well-formed dead letter. */
    public static Optional<DeadLetterHeaders> parse(StoredRecord record) {
        List<Header> own = record.headers()
                .subList(originalHeaderCount(record), record.headers().size());
        if (!own.stream().map(Header::key).toList().equals(NAMES)) {
            return Optional.empty();
        }
        List<String> values = own.stream()
                .map(header ->
                        Objects.requireNonNullElse(header.value(), Bytes.EMPTY).toUtf8())
                .toList();
        try {
            return Optional.of(new DeadLetterHeaders(
                            values.get(0),
                            values.get(1),
                            Integer.parseInt(values.get(2)),
                            Long.parseLong(values.get(3)),
                            values.get(4),
                            Integer.parseInt(values.get(5))))
                    .filter(parsed -> parsed.partition >= 0 && parsed.offset >= 0);
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }

    /** Returns the dead letter for a record. It gets the time of its write, so that its retention starts then. */
    StoredRecord addTo(StoredRecord original) {
        List<Object> values = List.of(group, topic, partition, offset, reason, retryCount);
        List<Header> headers = new ArrayList<>(original.headers());
        for (int i = 0; i < NAMES.size(); i++) {
            headers.add(
                    new Header(NAMES.get(i), Bytes.wrap(values.get(i).toString().getBytes(StandardCharsets.UTF_8))));
        }
        return new StoredRecord(0, RecordBatch.NO_TIMESTAMP, original.key(), original.value(), headers);
    }

    /**
     * Returns the record that Kafka writes to a share group's dead-letter topic (KIP-1191).
     *
     * @param original the source of the key and the value, or null for a record with only headers
     * @param copiesHeaders whether the original headers come first, without those of an earlier failure
     * @param timestampMillis {@link RecordBatch#NO_TIMESTAMP} for the time of the write
     */
    StoredRecord inKafkaFormat(@Nullable StoredRecord original, boolean copiesHeaders, long timestampMillis) {
        String message = reason.equals("rejected")
                ? "Offset rejected by client."
                : reason.endsWith("with no retries left") ? "Offset delivery count exceeded the threshold." : reason;
        List<String> names = List.of("topic", "partition", "offset", "group", "delivery.count", "message");
        List<Object> values = List.of(topic, partition, offset, group, retryCount + 1, message);
        List<Header> headers = new ArrayList<>(original != null && copiesHeaders ? original.headers() : List.of());
        keepFirstPosition(headers);
        headers.removeIf(header -> header.key().startsWith(KAFKA_PREFIX));
        for (int i = 0; i < names.size(); i++) {
            headers.add(new Header(
                    KAFKA_PREFIX + names.get(i), Bytes.utf8(values.get(i).toString())));
        }
        return new StoredRecord(
                0,
                timestampMillis,
                original == null ? null : original.key(),
                original == null ? null : original.value(),
                headers);
    }

    /** Keeps the position of a message's first failure. SQS's id of the message can follow from it. */
    private static void keepFirstPosition(List<Header> headers) {
        for (String part : List.of("partition", "offset")) {
            if (headers.stream().noneMatch(header -> header.key().equals(FIRST_PREFIX + part))) {
                headers.replaceAll(header -> header.key().equals(KAFKA_PREFIX + part)
                        ? new Header(FIRST_PREFIX + part, header.value())
                        : header);
            }
        }
    }

    /**
     * Renames the header by which a topic deduplicates, so that the topic never skips the dead letter. It replaces a
     * header that was renamed at an earlier failure.
     */
    static StoredRecord withRenamedHeader(StoredRecord letter, String name) {
        if (letter.headers().stream().noneMatch(header -> header.key().equals(name))) {
            return letter;
        }
        String renamed = RENAMED_PREFIX + name;
        List<Header> headers = letter.headers().stream()
                .filter(header -> !header.key().equals(renamed))
                .map(header -> header.key().equals(name) ? new Header(renamed, header.value()) : header)
                .toList();
        return new StoredRecord(letter.offset(), letter.timestampMillis(), letter.key(), letter.value(), headers);
    }

    /** Returns a dead letter with its original offset and headers. */
    static StoredRecord restore(StoredRecord letter, long offset) {
        List<Header> headers = letter.headers().subList(0, originalHeaderCount(letter));
        return new StoredRecord(offset, letter.timestampMillis(), letter.key(), letter.value(), headers);
    }

    private static int originalHeaderCount(StoredRecord letter) {
        return Math.max(0, letter.headers().size() - NAMES.size());
    }
}
