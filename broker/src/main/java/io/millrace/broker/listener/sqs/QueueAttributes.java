package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.google.common.primitives.Ints;
import com.google.common.primitives.Longs;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The attributes of a CreateQueue or SetQueueAttributes request, validated and translated to the settings of a topic
 * and a share group. {@link #of(SqsQueue, Map)} translates in the other direction.
 */
final class QueueAttributes {
    static final String VISIBILITY_TIMEOUT = "VisibilityTimeout";
    static final String REDRIVE_POLICY = "RedrivePolicy";
    static final String FIFO_QUEUE = "FifoQueue";
    static final String VISIBLE = "ApproximateNumberOfMessages";
    static final String NOT_VISIBLE = "ApproximateNumberOfMessagesNotVisible";
    static final String DELAYED = "ApproximateNumberOfMessagesDelayed";

    static final String RETENTION_GROUPS = "retention.share.groups";
    static final String ACCEPTS_DEAD_LETTERS = "errors.deadletterqueue.group.enable";

    private static final String DELAY = "DelaySeconds";
    private static final String MESSAGE_SIZE = "MaximumMessageSize";
    private static final String RETENTION = "MessageRetentionPeriod";
    private static final String RECEIVE_WAIT = "ReceiveMessageWaitTimeSeconds";
    private static final String CONTENT_DEDUPLICATION = "ContentBasedDeduplication";
    private static final String DEDUPLICATION_SCOPE = "DeduplicationScope";
    private static final String THROUGHPUT_LIMIT = "FifoThroughputLimit";
    private static final String POLICY = "Policy";
    private static final String ALLOW_POLICY = "RedriveAllowPolicy";
    private static final String KMS_KEY = "KmsMasterKeyId";
    private static final String KMS_REUSE = "KmsDataKeyReusePeriodSeconds";
    private static final String MANAGED_ENCRYPTION = "SqsManagedSseEnabled";
    private static final String ARN = "QueueArn";
    private static final String CREATED = "CreatedTimestamp";
    private static final String MODIFIED = "LastModifiedTimestamp";

    /** All attributes that SQS defines. */
    static final Set<String> NAMES = Set.of(
            VISIBILITY_TIMEOUT,
            REDRIVE_POLICY,
            FIFO_QUEUE,
            VISIBLE,
            NOT_VISIBLE,
            DELAYED,
            DELAY,
            MESSAGE_SIZE,
            RETENTION,
            RECEIVE_WAIT,
            CONTENT_DEDUPLICATION,
            DEDUPLICATION_SCOPE,
            THROUGHPUT_LIMIT,
            POLICY,
            ALLOW_POLICY,
            KMS_KEY,
            KMS_REUSE,
            MANAGED_ENCRYPTION,
            ARN,
            CREATED,
            MODIFIED);

    private static final String RETENTION_MILLIS = "retention.ms";
    private static final String LEASE_MILLIS = "lease.ms";
    private static final String RETRIES = "max.retries";
    private static final String DEAD_LETTER_TOPIC = "dead.letter.topic";
    private static final String DEAD_LETTER_COPY = "dead.letter.copy";
    private static final String DEAD_LETTER_HEADERS = "dead.letter.headers";

    private static final int RETENTION_SECONDS_MAX = 14 * 24 * 60 * 60;
    private static final int RECEIVE_COUNT_MAX = 1_000;
    private static final int DEFAULT_RECEIVE_COUNT = 10;
    private static final String NO_ENCRYPTION = "Millrace does not encrypt stored messages; encrypt the brokers' disks";

    /** Clients send the count as a number or as a string. */
    private record RedrivePolicy(
            @JsonProperty("deadLetterTargetArn") @Nullable String target,
            @JsonProperty("maxReceiveCount") @Nullable Object count) {}

    private record AllowPolicy(
            @JsonProperty("redrivePermission") @Nullable String permission) {}

    private final String queue;
    private final Map<String, String> topicSettings = new TreeMap<>();
    private final Map<String, String> groupSettings = new TreeMap<>();
    private final List<String> groupResets = new ArrayList<>();

    /** The requested values that are stored, as GetQueueAttributes returns them. An absent attribute is empty. */
    private final Map<String, String> values = new TreeMap<>();

    /** @throws SqsException if a name or a value is invalid, or asks for a feature that Millrace lacks */
    QueueAttributes(String queue, Map<String, String> requested) {
        this.queue = queue;
        requested.forEach(this::add);
    }

    Map<String, String> topicSettings() {
        return topicSettings;
    }

    Map<String, String> groupSettings() {
        return groupSettings;
    }

    List<String> groupResets() {
        return groupResets;
    }

    boolean changesGroup() {
        return !groupSettings.isEmpty() || !groupResets.isEmpty();
    }

    Optional<String> deadLetterQueue() {
        return Optional.ofNullable(groupSettings.get(DEAD_LETTER_TOPIC));
    }

    /** Throws {@code QueueNameExists} unless each requested attribute has the value that the queue has. */
    void requireSameAs(Map<String, String> existing) {
        values.forEach((name, value) -> {
            String actual = existing.getOrDefault(name, "");
            if (!actual.equals(value)) {
                throw SqsError.QUEUE_NAME_EXISTS.exception("The queue '" + queue + "' already exists, and its " + name
                        + " is '" + actual + "' instead of '" + value + "'. Change it with SetQueueAttributes.");
            }
        });
    }

    /** Like {@link #requireSameAs}, for the attributes that the topic stores. */
    void requireSameTopic(SqsQueue existing) {
        Map<String, String> actual = of(existing, Map.of());
        List.of(VISIBILITY_TIMEOUT, REDRIVE_POLICY).forEach(name -> actual.put(name, values.getOrDefault(name, "")));
        requireSameAs(actual);
    }

    /**
     * Returns the attributes of a queue in a new map, without the counts of messages.
     *
     * @param group the settings of the queue's share group, or empty if it has none yet
     */
    static Map<String, String> of(SqsQueue queue, Map<String, String> group) {
        Map<String, String> topic = queue.settings();
        Map<String, String> all = new HashMap<>();
        all.put(ARN, SqsQueue.arn(queue.name()));
        all.put(CREATED, topic.getOrDefault(SqsQueue.CREATED_SECONDS, "0"));
        all.put(MODIFIED, topic.getOrDefault(SqsQueue.MODIFIED_SECONDS, all.get(CREATED)));
        all.put(DELAY, String.valueOf(queue.delaySeconds()));
        all.put(MESSAGE_SIZE, String.valueOf(queue.messageBytesMax()));
        all.put(RECEIVE_WAIT, String.valueOf(queue.receiveWaitSeconds()));
        all.put(MANAGED_ENCRYPTION, "false");
        // Otherwise the broker's default applies, which only DESCRIBE_CONFIGS may see.
        if (topic.containsKey(RETENTION_MILLIS) || topic.containsKey(RETENTION_GROUPS)) {
            Long millis = Longs.tryParse(topic.getOrDefault(RETENTION_MILLIS, ""));
            all.put(RETENTION, String.valueOf(millis == null || millis < 0 ? RETENTION_SECONDS_MAX : millis / 1000));
        }
        if (queue.isFifo()) {
            all.put(FIFO_QUEUE, "true");
            all.put(CONTENT_DEDUPLICATION, String.valueOf(queue.hasContentDeduplication()));
            all.put(DEDUPLICATION_SCOPE, queue.deduplicatesByGroup() ? "messageGroup" : "queue");
            all.put(THROUGHPUT_LIMIT, "perQueue");
        }
        all.put(VISIBILITY_TIMEOUT, String.valueOf(Long.parseLong(group.getOrDefault(LEASE_MILLIS, "30000")) / 1000));
        String target = group.getOrDefault(DEAD_LETTER_TOPIC, "");
        Integer retries = Ints.tryParse(group.getOrDefault(RETRIES, ""));
        if (!target.isEmpty() && retries != null) {
            all.put(REDRIVE_POLICY, redrivePolicy(target, retries + 1));
        }
        return all;
    }

    private void add(String name, String value) {
        switch (name) {
            case DELAY ->
                topicSettings.put(
                        SqsQueue.DELAY_SECONDS, String.valueOf(addNumber(name, value, 0, SqsQueue.DELAY_SECONDS_MAX)));
            case MESSAGE_SIZE ->
                topicSettings.put(
                        SqsQueue.MESSAGE_BYTES,
                        String.valueOf(addNumber(name, value, 1024, SqsQueue.MESSAGE_BYTES_MAX)));
            case RECEIVE_WAIT ->
                topicSettings.put(
                        SqsQueue.RECEIVE_WAIT_SECONDS,
                        String.valueOf(addNumber(name, value, 0, SqsQueue.WAIT_SECONDS_MAX)));
            case RETENTION ->
                topicSettings.put(
                        RETENTION_MILLIS, String.valueOf(1000L * addNumber(name, value, 60, RETENTION_SECONDS_MAX)));
            case VISIBILITY_TIMEOUT ->
                groupSettings.put(
                        LEASE_MILLIS,
                        String.valueOf(1000L * addNumber(name, value, 0, SqsQueue.VISIBILITY_SECONDS_MAX)));
            case REDRIVE_POLICY -> addRedrivePolicy(value);
            case FIFO_QUEUE ->
                require(
                        flag(name, value) == SqsQueue.isFifo(queue),
                        name,
                        value,
                        "a queue is a FIFO queue exactly if its name ends in .fifo");
            case CONTENT_DEDUPLICATION -> addContentDeduplication(flag(name, value));
            case DEDUPLICATION_SCOPE -> {
                requireFifo(name);
                require(value.equals("queue"), name, value, "Millrace supports only the scope 'queue'");
            }
            case THROUGHPUT_LIMIT -> { // Millrace has neither limit.
                requireFifo(name);
                require(value.matches("perQueue|perMessageGroupId"), name, value, "use perQueue or perMessageGroupId");
            }
            case POLICY -> require(value.isEmpty(), name, value, "Millrace has no IAM policies; use its ACLs");
            case ALLOW_POLICY ->
                require(
                        value.isEmpty()
                                || "allowAll"
                                        .equals(json(name, value, AllowPolicy.class)
                                                .permission()),
                        name,
                        value,
                        "Millrace supports only allowAll; a source queue needs the ACL WRITE on its dead-letter queue");
            case KMS_KEY -> require(value.isEmpty(), name, value, NO_ENCRYPTION);
            case KMS_REUSE -> number(name, value, 60, 86_400); // It has no effect without a key.
            case MANAGED_ENCRYPTION -> require(!flag(name, value), name, value, NO_ENCRYPTION);
            default ->
                throw SqsError.INVALID_ATTRIBUTE_NAME.exception(
                        "The attribute '" + name + "' " + (NAMES.contains(name) ? "cannot be set." : "is unknown."));
        }
    }

    private int addNumber(String name, String value, int min, int max) {
        int number = number(name, value, min, max);
        values.put(name, String.valueOf(number));
        return number;
    }

    private void addContentDeduplication(boolean isOn) {
        if (isOn || SqsQueue.isFifo(queue)) {
            requireFifo(CONTENT_DEDUPLICATION);
            values.put(CONTENT_DEDUPLICATION, String.valueOf(isOn));
            topicSettings.put(SqsQueue.CONTENT_DEDUPLICATION, String.valueOf(isOn));
        }
    }

    private void addRedrivePolicy(String value) {
        if (value.isEmpty()) {
            values.put(REDRIVE_POLICY, "");
            groupResets.addAll(List.of(RETRIES, DEAD_LETTER_TOPIC, DEAD_LETTER_COPY, DEAD_LETTER_HEADERS));
            return;
        }
        RedrivePolicy policy = json(REDRIVE_POLICY, value, RedrivePolicy.class);
        String arn = Objects.requireNonNullElse(policy.target(), "");
        if (!arn.matches("arn:[^:]+:sqs:[^:]*:[^:]*:[^:]+")) {
            throw invalidPolicy("deadLetterTargetArn is '" + arn + "', but must be the QueueArn of a queue");
        }
        String target = arn.substring(arn.lastIndexOf(':') + 1);
        Integer count = Ints.tryParse(Objects.requireNonNullElse(policy.count(), DEFAULT_RECEIVE_COUNT)
                .toString());
        if (count == null || count < 1 || count > RECEIVE_COUNT_MAX) {
            throw invalidPolicy(
                    "maxReceiveCount is " + policy.count() + ", but must be from 1 to " + RECEIVE_COUNT_MAX);
        } else if (target.equals(queue)) {
            throw invalidPolicy("a queue cannot be its own dead-letter queue");
        } else if (SqsQueue.isFifo(target) != SqsQueue.isFifo(queue)) {
            throw invalidPolicy("both queues must be FIFO queues, or both must be standard queues");
        }
        values.put(REDRIVE_POLICY, redrivePolicy(target, count));
        groupSettings.put(RETRIES, String.valueOf(count - 1));
        groupSettings.put(DEAD_LETTER_TOPIC, target);
        groupSettings.put(DEAD_LETTER_COPY, "true");
        groupSettings.put(DEAD_LETTER_HEADERS, "true");
    }

    /** SQS reports a fault in this policy as one of a parameter, not of an attribute. */
    static SqsException invalidPolicy(String reason) {
        return SqsParameters.invalid("The RedrivePolicy is invalid: " + reason + ".");
    }

    private static String redrivePolicy(String target, int count) {
        return new String(SqsJson.write(new RedrivePolicy(SqsQueue.arn(target), count)), StandardCharsets.UTF_8);
    }

    private void requireFifo(String name) {
        if (!SqsQueue.isFifo(queue)) {
            throw SqsError.INVALID_ATTRIBUTE_NAME.exception("Only a FIFO queue has the attribute " + name + ".");
        }
    }

    private static <T> T json(String name, String value, Class<T> type) {
        try {
            return SqsJson.read(value.getBytes(StandardCharsets.UTF_8), type);
        } catch (SqsException malformed) {
            throw SqsParameters.invalid("The " + name + " is invalid: it is not a JSON object with SQS's members.");
        }
    }

    private static int number(String name, String value, int min, int max) {
        int number = Objects.requireNonNullElse(Ints.tryParse(value), -1);
        require(number >= min && number <= max, name, value, "it must be a whole number from " + min + " to " + max);
        return number;
    }

    private static boolean flag(String name, String value) {
        require(value.matches("(?i)true|false"), name, value, "it must be true or false");
        return Boolean.parseBoolean(value);
    }

    private static void require(boolean isValid, String name, String value, String reason) {
        if (!isValid) {
            String shown = value.length() > 100 ? value.substring(0, 100) + "..." : value;
            throw SqsError.INVALID_ATTRIBUTE_VALUE.exception(name + " cannot be '" + shown + "': " + reason + ".");
        }
    }
}
