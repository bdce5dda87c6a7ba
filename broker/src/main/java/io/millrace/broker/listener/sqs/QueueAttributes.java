package io.millrace.broker.listener.sqs;

import com.google.common.primitives.Ints;
import io.millrace.controller.metadata.FeatureRange;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.Predicate;

/**
 * The attributes of a CreateQueue or SetQueueAttributes request, validated and translated to the settings of a topic
 * and a share group. {@link QueueDefinition} translates in the other direction.
 */
final class QueueAttributes {
    static final String VISIBILITY_TIMEOUT = "VisibilityTimeout";
    static final String REDRIVE_POLICY = RedrivePolicy.NAME;
    static final String FIFO_QUEUE = "FifoQueue";
    static final String VISIBLE = "ApproximateNumberOfMessages";
    static final String NOT_VISIBLE = "ApproximateNumberOfMessagesNotVisible";
    static final String DELAYED = "ApproximateNumberOfMessagesDelayed";

    static final String RETENTION_GROUPS = "retention.share.groups";
    static final String ACCEPTS_DEAD_LETTERS = "errors.deadletterqueue.group.enable";

    static final String DELAY = "DelaySeconds";
    static final String MESSAGE_SIZE = "MaximumMessageSize";
    static final String RETENTION = "MessageRetentionPeriod";
    static final String RECEIVE_WAIT = "ReceiveMessageWaitTimeSeconds";
    static final String CONTENT_DEDUPLICATION = "ContentBasedDeduplication";
    static final String DEDUPLICATION_SCOPE = "DeduplicationScope";
    static final String THROUGHPUT_LIMIT = "FifoThroughputLimit";
    static final String POLICY = "Policy";
    static final String ALLOW_POLICY = RedriveAllowPolicy.NAME;
    static final String KMS_KEY = "KmsMasterKeyId";
    static final String KMS_REUSE = "KmsDataKeyReusePeriodSeconds";
    static final String MANAGED_ENCRYPTION = "SqsManagedSseEnabled";
    static final String ARN = "QueueArn";
    static final String CREATED = "CreatedTimestamp";
    static final String MODIFIED = "LastModifiedTimestamp";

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

    static final String RETENTION_MILLIS = "retention.ms";
    static final String LEASE_MILLIS = "lease.ms";
    static final String RETRIES = "max.retries";
    static final String DEAD_LETTER_TOPIC = "dead.letter.topic";
    private static final String DEAD_LETTER_COPY = "dead.letter.copy";
    private static final String DEAD_LETTER_HEADERS = "dead.letter.headers";

    static final int RETENTION_SECONDS_MAX = 14 * 24 * 60 * 60;

    /**
     * The attributes that are only reported, and their settings. Release 4.0.0 did not store them, so CreateQueue
     * accepts any value for an existing queue that has none.
     */
    private static final Map<String, String> ONLY_REPORTED = Map.of(
            THROUGHPUT_LIMIT, SqsQueue.THROUGHPUT_LIMIT,
            KMS_REUSE, SqsQueue.KMS_REUSE_SECONDS,
            MANAGED_ENCRYPTION, SqsQueue.MANAGED_ENCRYPTION);

    private static final String PER_GROUP = "perMessageGroupId";
    private static final String NO_ENCRYPTION = "Millrace does not encrypt stored messages. If the disks of all brokers"
            + " are encrypted, set millrace.sqs.disks-encrypted=on";

    private final String queue;
    private final boolean disksEncrypted;
    private final boolean hasLevel7;
    private final Map<String, String> topicSettings = new TreeMap<>();
    private final List<String> topicResets = new ArrayList<>();
    private final Map<String, String> groupSettings = new TreeMap<>();
    private final List<String> groupResets = new ArrayList<>();

    /** The requested values, as GetQueueAttributes returns them. An absent attribute is empty. */
    private final Map<String, String> values = new TreeMap<>();

    /**
     * @param disksEncrypted the broker's {@code sqs.disks-encrypted}
     * @throws SqsException if a name or a value is invalid, or asks for a feature that Millrace lacks
     */
    QueueAttributes(String queue, Map<String, String> requested, boolean disksEncrypted, int featureLevel) {
        this.queue = queue;
        this.disksEncrypted = disksEncrypted;
        this.hasLevel7 = featureLevel >= FeatureRange.RELEASE_5_LEVEL;
        requested.forEach(this::add);
        addEncryptionChoice();
    }

    Map<String, String> topicSettings() {
        return topicSettings;
    }

    List<String> topicResets() {
        return topicResets;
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

    /** Throws unless the requested attributes fit each other, and the defaults of a new queue. */
    void checkNewQueue() {
        checkThroughputLimit(Map.of());
    }

    /** Throws unless the requested attributes fit each other, and those that the queue keeps. */
    void checkChangeOf(SqsQueue existing) {
        require(
                existing.allowsQueueScope() || !SqsQueue.QUEUE_SCOPE.equals(values.get(DEDUPLICATION_SCOPE)),
                DEDUPLICATION_SCOPE,
                SqsQueue.QUEUE_SCOPE,
                "the queue has several partitions, and each of them compares only its own ids");
        checkThroughputLimit(QueueDefinition.of(existing, Map.of(), disksEncrypted));
    }

    private void checkThroughputLimit(Map<String, String> before) {
        Map<String, String> after = new TreeMap<>(before);
        after.putAll(values);
        require(
                !PER_GROUP.equals(after.get(THROUGHPUT_LIMIT))
                        || SqsQueue.GROUP_SCOPE.equals(after.get(DEDUPLICATION_SCOPE)),
                THROUGHPUT_LIMIT,
                PER_GROUP,
                "that needs the " + DEDUPLICATION_SCOPE + " " + SqsQueue.GROUP_SCOPE);
    }

    /** Throws {@code QueueNameExists} unless each requested attribute means the same as that of the queue. */
    void requireSameAs(SqsQueue existing, Map<String, String> group) {
        requireSame(_ -> true, existing, group);
    }

    /** Like {@link #requireSameAs}, for the attributes that the topic stores. */
    void requireSameTopic(SqsQueue existing) {
        requireSame(name -> !name.equals(VISIBILITY_TIMEOUT) && !name.equals(REDRIVE_POLICY), existing, Map.of());
    }

    private void requireSame(Predicate<String> isCompared, SqsQueue existing, Map<String, String> group) {
        Map<String, String> definition = QueueDefinition.of(existing, group, disksEncrypted);
        values.forEach((name, value) -> {
            String actual = definition.getOrDefault(name, "");
            boolean matchesAny =
                    ONLY_REPORTED.containsKey(name) && !existing.settings().containsKey(ONLY_REPORTED.get(name));
            if (isCompared.test(name) && !matchesAny && !meaningOf(actual).equals(meaningOf(value))) {
                throw SqsError.QUEUE_NAME_EXISTS.exception("The queue '" + queue + "' already exists, and its " + name
                        + " is '" + actual + "' instead of '" + value + "'. Change it with SetQueueAttributes.");
            }
        });
    }

    /** Only the name in an ARN selects a queue, and {@code allowAll} is the default. */
    private static String meaningOf(String value) {
        return value.equals(RedriveAllowPolicy.ALLOW_ALL.toJson()) ? "" : value.replaceAll(SqsQueue.ARN_PREFIX, "");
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
            case FIFO_QUEUE -> {
                if (flag(name, value)) {
                    requireFifo(name);
                } else {
                    require(!SqsQueue.isFifo(queue), name, value, "a name that ends in .fifo is that of a FIFO queue");
                }
            }
            case CONTENT_DEDUPLICATION -> addContentDeduplication(flag(name, value));
            case DEDUPLICATION_SCOPE -> {
                addFifoChoice(name, SqsQueue.DEDUPLICATION_SCOPE, value, SqsQueue.QUEUE_SCOPE, SqsQueue.GROUP_SCOPE);
                requireLevel7If(value.equals(SqsQueue.GROUP_SCOPE), name, value);
            }
            case THROUGHPUT_LIMIT -> addFifoChoice(name, SqsQueue.THROUGHPUT_LIMIT, value, "perQueue", PER_GROUP);
            case POLICY -> require(value.isEmpty(), name, value, "Millrace has no IAM policies; use its ACLs");
            case ALLOW_POLICY -> addAllowPolicy(value);
            case KMS_KEY -> {
                require(value.isEmpty() || disksEncrypted, name, value, NO_ENCRYPTION);
                require(value.matches("\\p{Graph}{0,512}"), name, value, "it must be the id, alias or ARN of a key");
                requireLevel7If(!value.isEmpty(), name, value);
                values.put(name, value);
            }
            case KMS_REUSE -> store(SqsQueue.KMS_REUSE_SECONDS, String.valueOf(addNumber(name, value, 60, 86_400)));
            case MANAGED_ENCRYPTION -> {
                boolean isOn = flag(name, value);
                require(!isOn || disksEncrypted, name, value, NO_ENCRYPTION);
                values.put(name, String.valueOf(isOn));
            }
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

    private void addFifoChoice(String name, String setting, String value, String first, String second) {
        requireFifo(name);
        require(value.equals(first) || value.equals(second), name, value, "use " + first + " or " + second);
        values.put(name, value);
        store(setting, value);
    }

    private void addRedrivePolicy(String value) {
        if (value.isEmpty()) {
            values.put(REDRIVE_POLICY, "");
            store(SqsQueue.DEAD_LETTER_ARN, "");
            groupResets.addAll(List.of(RETRIES, DEAD_LETTER_TOPIC, DEAD_LETTER_COPY, DEAD_LETTER_HEADERS));
            return;
        }
        RedrivePolicy policy = RedrivePolicy.parse(value, queue);
        values.put(REDRIVE_POLICY, policy.toJson());
        boolean isOwnArn = policy.targetArn().equals(SqsQueue.arn(policy.target()));
        store(SqsQueue.DEAD_LETTER_ARN, isOwnArn ? "" : policy.targetArn());
        groupSettings.put(RETRIES, String.valueOf(policy.receiveCount() - 1));
        groupSettings.put(DEAD_LETTER_TOPIC, policy.target());
        groupSettings.put(DEAD_LETTER_COPY, "true");
        groupSettings.put(DEAD_LETTER_HEADERS, "true");
    }

    private void addAllowPolicy(String value) {
        RedriveAllowPolicy policy = value.isEmpty() ? RedriveAllowPolicy.ALLOW_ALL : RedriveAllowPolicy.parse(value);
        requireLevel7If(!policy.equals(RedriveAllowPolicy.ALLOW_ALL), ALLOW_POLICY, value);
        values.put(ALLOW_POLICY, value.isEmpty() ? "" : policy.toJson());
        store(SqsQueue.REDRIVE_PERMISSION, value.isEmpty() ? "" : policy.permission());
        store(SqsQueue.REDRIVE_SOURCES, String.join(",", policy.sourceArns()));
    }

    /** As in SQS, each of the two kinds of encryption replaces the other. */
    private void addEncryptionChoice() {
        String key = values.getOrDefault(KMS_KEY, "");
        boolean isManaged = Boolean.parseBoolean(values.get(MANAGED_ENCRYPTION));
        if (isManaged && !key.isEmpty()) {
            throw SqsError.INVALID_ATTRIBUTE_NAME.exception(
                    "A queue cannot have both " + KMS_KEY + " and " + MANAGED_ENCRYPTION + ". Remove one of them.");
        }
        if (isManaged || values.containsKey(KMS_KEY)) {
            store(SqsQueue.KMS_KEY, key);
        }
        if (!key.isEmpty() || values.containsKey(MANAGED_ENCRYPTION)) {
            store(SqsQueue.MANAGED_ENCRYPTION, String.valueOf(isManaged));
        }
    }

    /**
     * Sets a topic setting of feature level 7, or resets it if the value is empty. Below that level, only values
     * without an effect pass {@link #requireLevel7If}, and they are not stored.
     */
    private void store(String setting, String value) {
        if (hasLevel7 && value.isEmpty()) {
            topicResets.add(setting);
        } else if (hasLevel7) {
            topicSettings.put(setting, value);
        }
    }

    private void requireLevel7If(boolean hasEffect, String name, String value) {
        require(
                hasLevel7 || !hasEffect,
                name,
                value,
                "that needs feature level 7; upgrade all brokers, and run 'millrace cluster features upgrade'");
    }

    private void requireFifo(String name) {
        if (!SqsQueue.isFifo(queue)) {
            throw SqsError.INVALID_ATTRIBUTE_NAME.exception("Only a FIFO queue has the attribute " + name + ".");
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
