package io.millrace.coordinator.share;

import com.google.common.primitives.Ints;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.filter.ExpressionError;
import io.millrace.coordinator.share.protocol.ShareEffect.Deliveries;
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
import java.util.UUID;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The headers that describe a dead letter. They follow the original headers, which may have the same names.
 *
 * @param group empty for the dead letter of a route
 * @param topic the original topic; the partition and offset also refer to it
 * @param deliveries empty if the dead letter does not have these headers
 */
public record DeadLetterHeaders(
        String group,
        String topic,
        int partition,
        long offset,
        String reason,
        int retryCount,
        Optional<Deliveries> deliveries) {
    /** The start of all headers that a record gains in a named dead-letter topic. */
    private static final String NAMED_PREFIX = "__dlq.";

    private static final String ROUTE = "dlq.route";
    private static final String TOPIC = "dlq.original.topic";
    private static final String KAFKA_PREFIX = "__dlq.errors.";
    private static final String FIRST_PREFIX = "__dlq.first.";
    private static final String SOURCE_UUID = "__dlq.topic.uuid";
    private static final String RENAMED_PREFIX = "__dlq.original.";
    private static final List<String> NAMES = List.of(
            "dlq.consumer.group",
            TOPIC,
            "dlq.original.partition",
            "dlq.original.offset",
            "dlq.failure.reason",
            "dlq.retry.count");

    /** These optional headers come directly before the others. In a named topic, they start with two underscores. */
    private static final List<String> DELIVERY_NAMES = List.of("dlq.delivery.count", "dlq.last.consumer");

    public DeadLetterHeaders(String group, String topic, int partition, long offset, String reason, int retryCount) {
        this(group, topic, partition, offset, reason, retryCount, Optional.empty());
    }

    public boolean isFrom(String failedGroup, String originalTopic) {
        return group.equals(failedGroup) && topic.equals(originalTopic);
    }

    /** Returns how many times a consumer has received the message, without postponed deliveries. */
    public int deliveryCount() {
        return deliveries
                .map(Deliveries::count)
                .orElse(group.isEmpty() || ExpressionError.isReason(reason) ? 0 : retryCount + 1);
    }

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

    /** Returns empty if the record is not a well-formed dead letter in the format of {@code TOPIC.dlq}. */
    public static Optional<DeadLetterHeaders> parse(StoredRecord record) {
        List<Header> own = record.headers()
                .subList(originalHeaderCount(record), record.headers().size());
        return endsWith(own, NAMES)
                ? parse(NAMES.stream().map(name -> lastText(own, name)).toList(), 0, parseDeliveries(own, ""))
                : Optional.empty();
    }

    /** Returns empty if the record is not a well-formed dead letter in the format of a named topic. */
    public static Optional<DeadLetterHeaders> parseKafkaFormat(StoredRecord record) {
        List<Optional<String>> values = Stream.of("group", "topic", "partition", "offset", "message", "delivery.count")
                .map(name -> lastText(record.headers(), KAFKA_PREFIX + name))
                .toList();
        return parse(values, 1, parseDeliveries(record.headers(), "__"))
                .filter(parsed -> TopicName.validationError(parsed.topic).isEmpty());
    }

    /**
     * @param values in the order of the components
     * @param firstCount the last value of a message that had no retry
     */
    private static Optional<DeadLetterHeaders> parse(
            List<Optional<String>> values, int firstCount, Optional<Deliveries> deliveries) {
        if (values.contains(Optional.empty())) {
            return Optional.empty();
        }
        List<String> texts = values.stream().map(Optional::orElseThrow).toList();
        try {
            return Optional.of(new DeadLetterHeaders(
                            texts.get(0),
                            texts.get(1),
                            Integer.parseInt(texts.get(2)),
                            Long.parseLong(texts.get(3)),
                            texts.get(4),
                            Integer.parseInt(texts.get(5)) - firstCount,
                            deliveries))
                    .filter(parsed -> parsed.partition >= 0 && parsed.offset >= 0);
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }

    private static Optional<Deliveries> parseDeliveries(List<Header> headers, String prefix) {
        return lastText(headers, prefix + DELIVERY_NAMES.get(0))
                .map(Ints::tryParse)
                .map(count -> new Deliveries(
                        count, lastText(headers, prefix + DELIVERY_NAMES.get(1)).orElse("")));
    }

    private void addDeliveries(List<Header> headers, String prefix) {
        deliveries.ifPresent(it -> {
            headers.add(new Header(prefix + DELIVERY_NAMES.get(0), Bytes.utf8(Integer.toString(it.count()))));
            headers.add(new Header(prefix + DELIVERY_NAMES.get(1), Bytes.utf8(it.lastConsumer())));
        });
    }

    /** Returns the value of the last header with a name. A null value is empty text. */
    private static Optional<String> lastText(List<Header> headers, String name) {
        return headers.reversed().stream()
                .filter(header -> header.key().equals(name))
                .findFirst()
                .map(header ->
                        Objects.requireNonNullElse(header.value(), Bytes.EMPTY).toUtf8());
    }

    /** Returns false if a letter is known to be from another topic, which may have had the same name. */
    public static boolean mayBeFrom(StoredRecord letter, TopicMetadata topic) {
        return lastText(letter.headers(), SOURCE_UUID)
                .map(topic.uuid().toString()::equals)
                .orElse(true);
    }

    /** Returns whether a letter in a named topic has any part of its message. */
    public static boolean hasCopy(StoredRecord letter) {
        return letter.key() != null
                || letter.value() != null
                || letter.headers().stream().anyMatch(header -> !header.key().startsWith(NAMED_PREFIX));
    }

    /**
     * Returns the record with which a redrive moves a letter of a named topic. It has the original headers, apart from
     * the one by which the destination deduplicates. The destination may still remember that value.
     */
    static StoredRecord asNewMessage(StoredRecord letter, TopicMetadata destination) {
        List<Header> headers = new ArrayList<>(letter.headers());
        headers.replaceAll(header -> header.key().startsWith(RENAMED_PREFIX)
                ? new Header(header.key().substring(RENAMED_PREFIX.length()), header.value())
                : header);
        headers.removeIf(header -> header.key().startsWith(NAMED_PREFIX));
        SqsHeaders.renew(headers, destination.id());
        var message = new StoredRecord(0, RecordBatch.NO_TIMESTAMP, letter.key(), letter.value(), headers);
        return DeadLetterTopics.deduplicationHeader(destination)
                .map(name -> withRenamedHeader(message, name))
                .orElse(message);
    }

    /** Returns the dead letter for a record. It gets the time of its write, so that its retention starts then. */
    StoredRecord addTo(StoredRecord original) {
        List<Object> values = List.of(group, topic, partition, offset, reason, retryCount);
        List<Header> headers = new ArrayList<>(original.headers());
        addDeliveries(headers, "");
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
    StoredRecord inKafkaFormat(
            UUID topicUuid, @Nullable StoredRecord original, boolean copiesHeaders, long timestampMillis) {
        String message = reason.equals("rejected")
                ? "Offset rejected by client."
                : reason.endsWith("with no retries left") ? "Offset delivery count exceeded the threshold." : reason;
        List<String> names = List.of("topic", "partition", "offset", "group", "delivery.count", "message");
        List<Object> values = List.of(topic, partition, offset, group, retryCount + 1, message);
        List<Header> headers = new ArrayList<>(original != null && copiesHeaders ? original.headers() : List.of());
        keepFirstPosition(headers);
        headers.removeIf(header -> header.key().startsWith(KAFKA_PREFIX)
                || header.key().equals(SOURCE_UUID)
                || DELIVERY_NAMES.stream().anyMatch(name -> header.key().equals("__" + name)));
        if (copiesHeaders) { // Otherwise, the record has exactly the headers that it has in Kafka.
            addDeliveries(headers, "__");
            if (deliveries.isPresent()) { // Both are added from feature level 7.
                headers.add(new Header(SOURCE_UUID, Bytes.utf8(topicUuid.toString())));
            }
        }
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
        int count = Math.max(0, letter.headers().size() - NAMES.size());
        return endsWith(letter.headers().subList(0, count), DELIVERY_NAMES) ? count - DELIVERY_NAMES.size() : count;
    }

    private static boolean endsWith(List<Header> headers, List<String> names) {
        return headers.stream()
                .skip(Math.max(0, headers.size() - names.size()))
                .map(Header::key)
                .toList()
                .equals(names);
    }
}
