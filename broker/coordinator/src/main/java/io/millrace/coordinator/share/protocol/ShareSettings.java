package io.millrace.coordinator.share.protocol;

import static io.millrace.controller.setting.TextType.longs;
import static io.millrace.controller.setting.TextType.oneOf;
import static io.millrace.controller.setting.TextType.wholeNumbers;

import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.setting.Setting;
import io.millrace.controller.setting.SettingCatalog;
import io.millrace.controller.setting.SettingType;
import io.millrace.controller.setting.TextType;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.TopicName;
import java.time.Duration;
import java.time.format.DateTimeParseException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedMap;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;
import org.jspecify.annotations.Nullable;

/**
 * The settings of a share group. {@code docs/reference/share-group-settings.md} is generated from their definitions.
 *
 * @param values all settings by name, including defaults
 * @param startPosition the position in a new topic, as a constant of {@link ShareEffect}
 * @param startAgeMillis the duration of {@code by_duration}, or else 0
 * @param deadLetterTopic the topic for dead letters in Kafka's format (KIP-1191), or empty
 * @param keyLeasesMax 0 if the leases of a fairness key are not limited
 * @param leaseMillis the duration of a member's lease, which is never 0
 * @param pollLeaseMillis the duration of a poll's lease, unless the poll names one
 * @param retriesMax {@link Integer#MAX_VALUE} if retries are unlimited
 * @param ttlMillis 0 if messages do not expire
 * @param breakerPercent 0 if the circuit breaker is off
 * @param paused whether an operator has paused the group; the circuit breaker has its own state
 */
public record ShareSettings(
        SortedMap<String, String> values,
        boolean kafkaDefaults,
        boolean keyOrdered,
        long startPosition,
        long startAgeMillis,
        boolean readCommitted,
        boolean deadLetters,
        String deadLetterTopic,
        boolean copiesDeadLetters,
        boolean copiesDeadLetterHeaders,
        boolean renewable,
        int partitionLeasesMax,
        int sessionMillis,
        int heartbeatMillis,
        String filter,
        Classification classification,
        boolean strictPriority,
        int keyLeasesMax,
        int leaseMillis,
        int pollLeaseMillis,
        int retriesMax,
        boolean isolatesLastAttempt,
        long backoffMillis,
        long backoffMillisMax,
        long ttlMillis,
        int breakerPercent,
        long breakerPauseMillis,
        boolean paused) {
    public static final String FILTER = "filter";
    public static final String PRIORITY = "priority";
    public static final String FAIRNESS_KEY = "fairness.key";
    public static final String NAMED_TOPIC = "dead.letter.topic";
    public static final String PAUSED = "paused";
    public static final List<String> EXPRESSIONS = List.of(FILTER, PRIORITY, FAIRNESS_KEY);

    /** The override of a group that a Kafka client has created. */
    public static final Map<String, String> KAFKA = Map.of("defaults", "kafka");

    /** The longest lease, 12 hours. */
    public static final int LEASE_MILLIS_MAX = 43_200_000;

    public static final int DEFAULT_LEASE_MILLIS = 30_000;

    private static final String BY_DURATION = "by_duration:";

    private static final long DAY_MILLIS = 86_400_000;

    private static final TextType<Boolean> FLAG =
            oneOf("false", "true").map(SettingType.Kind.BOOLEAN, Boolean::valueOf);
    private static final TextType<String> POSITION = TextType.of(
            SettingType.Kind.STRING,
            "earliest, latest, or a duration such as by_duration:PT1H",
            text -> text.matches("earliest|latest") || durationMillis(text).isPresent()
                    ? Optional.of(text)
                    : Optional.empty());

    private static final TextType<Long> LEASE_DURATION = TextType.of(
            SettingType.Kind.INT,
            "0, or a whole number from 100 to " + LEASE_MILLIS_MAX,
            text -> wholeNumbers(0, LEASE_MILLIS_MAX).parser().apply(text).filter(ms -> ms == 0 || ms >= 100));
    private static final TextType<Long> RETRY_LIMIT = new TextType<>(
            SettingType.Kind.INT,
            "a whole number from 0 to 1000000, or unlimited",
            text -> text.equals(TextType.UNLIMITED)
                    ? Optional.of((long) Integer.MAX_VALUE)
                    : wholeNumbers(0, 1_000_000).parser().apply(text),
            limit -> limit == Integer.MAX_VALUE ? TextType.UNLIMITED : limit.toString());

    private static final List<Setting<?>> DEFINED = new ArrayList<>();
    private static final Setting<String> DEFAULTS = define(
            "defaults", null, oneOf("millrace", "kafka", "sqs"), "millrace", "Which defaults the other settings have.");
    private static final Setting<String> ORDERING =
            define("ordering", null, oneOf("none", "key"), "none", "Whether each key is delivered in order.");
    private static final Setting<String> START = define(
            "auto.offset.reset",
            "share.auto.offset.reset",
            POSITION,
            "earliest",
            "Where the group starts in a topic. In one with retention.share.groups, the default is always earliest.");
    private static final Setting<String> ISOLATION = define(
            "isolation.level",
            "share.isolation.level",
            oneOf("read_uncommitted", "read_committed"),
            "read_committed",
            "Which messages are delivered. After a change, aborted messages that were read ahead count as LOST.");
    private static final Setting<Boolean> DEAD_LETTERS = define(
            "dead.letters",
            null,
            FLAG,
            "true",
            "With false, dead letters are discarded, unless dead.letter.topic is set. For a topic with"
                    + " retention.share.groups, the default is always true.");
    private static final Setting<String> DEAD_LETTER_TOPIC = define(
            NAMED_TOPIC,
            "errors.deadletterqueue.topic.name",
            TextType.of(
                    SettingType.Kind.STRING,
                    "a topic name that does not start with __",
                    text -> Optional.of(text)
                            .filter(name -> name.isEmpty()
                                    || (TopicName.validationError(name).isEmpty() && !name.startsWith("__")))),
            "",
            "An existing topic that gets the dead letters in Kafka's format, instead of TOPIC.dlq.");
    private static final Setting<Boolean> DEAD_LETTER_COPY = define(
            "dead.letter.copy",
            "errors.deadletterqueue.copy.record.enable",
            FLAG,
            "false",
            "Whether a record in dead.letter.topic has the original key and value. For a topic with"
                    + " retention.share.groups, the default is true.");
    private static final Setting<Boolean> DEAD_LETTER_HEADERS = define(
            "dead.letter.headers",
            null,
            FLAG,
            "false",
            "Whether a record in dead.letter.topic has the original headers, key and value."
                    + " For a topic with retention.share.groups, the default is the value of dead.letter.copy.");
    private static final Setting<Boolean> RENEWABLE = define(
            "lease.renewable",
            "share.renew.acknowledge.enable",
            FLAG,
            "true",
            "Whether Kafka consumers may renew leases.");
    private static final Setting<Long> LEASES_MAX = define(
            "partition.max.leases",
            "share.partition.max.record.locks",
            wholeNumbers(1, ShareLimits.LEASES_MAX),
            "20000",
            "The most leases in one partition. More than 20000 needs feature level 7.");
    private static final Setting<Long> SESSION = define(
            "session.timeout.ms",
            "share.session.timeout.ms",
            wholeNumbers(20_000, 3_600_000),
            "45000",
            "How long a silent member stays in the group.");
    private static final Setting<Long> HEARTBEAT = define(
            "heartbeat.interval.ms",
            "share.heartbeat.interval.ms",
            wholeNumbers(100, 15_000),
            "5000",
            "The heartbeat interval of Kafka consumers.");
    private static final Setting<String> EXPRESSION =
            define(FILTER, null, TextType.TEXT, "", "Selects messages. A change does not affect those read ahead.");
    private static final Setting<String> LEVEL = define(
            PRIORITY,
            null,
            TextType.TEXT,
            "",
            "An expression for a message's level, from 0 to 9. Higher levels go first. If it fails, the level is 0.");
    private static final Setting<Boolean> STRICT = define(
            "priority.strict",
            null,
            FLAG,
            "false",
            "With false, one delivery in ten goes to a lower priority while urgent messages wait. With true, none"
                    + " does.");
    private static final Setting<String> FAIRNESS = define(
            FAIRNESS_KEY,
            null,
            TextType.TEXT,
            "",
            "An expression for a key, such as a tenant. The keys of a level get equal shares of its deliveries.");
    private static final Setting<Long> KEY_LEASES_MAX = define(
            "fairness.max.leases",
            null,
            wholeNumbers(0, 20_000),
            "0",
            "The most leases of one fairness key, in all levels. 0 turns it off. It needs fairness.key.");
    private static final Setting<Long> LEASE = define(
            "lease.ms",
            "share.record.lock.duration.ms",
            LEASE_DURATION,
            String.valueOf(DEFAULT_LEASE_MILLIS),
            "The duration of a lease. Automatic renewal needs 1000 or more. With 0, a message that an SQS client"
                    + " receives is available again at once, and other consumers get the default.");
    private static final Setting<Long> RETRIES = define(
            "max.retries",
            "share.delivery.count.limit",
            RETRY_LIMIT,
            "15",
            "The number of deliveries after the first. Kafka's config also counts the first, and shows unlimited as"
                    + " 2147483647.");
    private static final Setting<Boolean> ISOLATED = define(
            "last.retry.isolated",
            null,
            FLAG,
            "true",
            "Whether the last retry of a message is delivered alone, if another message may have caused its failure.");
    private static final Setting<Long> BACKOFF = define(
            "retry.backoff.ms",
            null,
            wholeNumbers(0, DAY_MILLIS),
            "1000",
            "The delay before the first retry. It doubles with each retry.");
    private static final Setting<Long> BACKOFF_MAX =
            define("retry.backoff.max.ms", null, wholeNumbers(0, DAY_MILLIS), "60000", "The longest backoff.");
    private static final Setting<Long> TTL = define(
            "ttl.ms",
            null,
            wholeNumbers(0, 3_650 * DAY_MILLIS),
            "0",
            "The age, from the record's timestamp, at which a message becomes a dead letter. 0 turns it off.");
    private static final Setting<Long> BREAKER_PERCENT = define(
            "circuit.breaker.failure.percent",
            null,
            wholeNumbers(0, 100),
            "0",
            "The share of failures in the last 20 outcomes that pauses the group. With fairness.key, the same share of"
                    + " the active keys must be failing. 0 turns it off.");
    private static final Setting<Long> BREAKER_PAUSE = define(
            "circuit.breaker.pause.ms",
            null,
            wholeNumbers(100, DAY_MILLIS),
            "30000",
            "The interval between probes while the circuit breaker has paused the group.");
    private static final Setting<Boolean> OPERATOR_PAUSE = define(
            PAUSED,
            null,
            FLAG,
            "false",
            "Whether deliveries are stopped. Consumers can still settle and renew leases.");

    static {
        define(
                "sqs.created.seconds",
                null,
                longs(0, Long.MAX_VALUE),
                "0",
                "A copy of the topic's sqs.created.seconds. The SQS listener sets it, and recognizes by it a group"
                        + " that is left over from a deleted queue. Do not change it.");
    }

    /** Must come after the definitions. */
    public static final SettingCatalog CATALOG = new SettingCatalog("share group", DEFINED);

    private static final Map<String, String> KAFKA_DEFAULTS = Map.of(
            START.name(),
            "latest",
            ISOLATION.name(),
            "read_uncommitted",
            DEAD_LETTERS.name(),
            "false",
            LEASES_MAX.name(),
            "2000",
            RETRIES.name(),
            "4",
            BACKOFF.name(),
            "0",
            BACKOFF_MAX.name(),
            "30000");

    private static final Map<String, String> SQS_DEFAULTS = Map.of(
            RETRIES.name(),
            TextType.UNLIMITED,
            BACKOFF.name(),
            "0",
            ISOLATED.name(),
            "false",
            LEASES_MAX.name(),
            Integer.toString(ShareLimits.LEASES_MAX));

    public static final ShareSettings DEFAULT = of(Map.of());

    /**
     * Parses overrides. It does not compile expressions, and ignores the names that a later version has added.
     *
     * @throws ApiException if a value is invalid
     */
    public static ShareSettings of(Map<String, String> overrides) {
        SortedMap<String, String> all = new TreeMap<>();
        DEFINED.forEach(setting -> all.put(setting.name(), setting.defaultText().orElseThrow()));
        all.putAll(overrides.entrySet().containsAll(KAFKA.entrySet()) ? KAFKA_DEFAULTS : Map.of());
        all.putAll("sqs".equals(overrides.get(DEFAULTS.name())) ? SQS_DEFAULTS : Map.of());
        all.putAll(overrides);
        int leaseMillis = get(all, LEASE).intValue();
        String start = all.getOrDefault(START.name(), "");
        long startPosition = switch (start) {
            case "earliest" -> ShareEffect.EARLIEST;
            case "latest" -> ShareEffect.LATEST;
            default -> ShareEffect.BY_DURATION;
        };
        return new ShareSettings(
                Collections.unmodifiableSortedMap(all),
                get(all, DEFAULTS).equals("kafka"),
                get(all, ORDERING).equals("key"),
                startPosition,
                durationMillis(get(all, START)).orElse(0L),
                get(all, ISOLATION).equals("read_committed"),
                get(all, DEAD_LETTERS) || !get(all, DEAD_LETTER_TOPIC).isEmpty(),
                get(all, DEAD_LETTER_TOPIC),
                get(all, DEAD_LETTER_COPY) || get(all, DEAD_LETTER_HEADERS),
                get(all, DEAD_LETTER_HEADERS),
                get(all, RENEWABLE),
                get(all, LEASES_MAX).intValue(),
                get(all, SESSION).intValue(),
                get(all, HEARTBEAT).intValue(),
                get(all, EXPRESSION),
                new Classification(get(all, LEVEL), get(all, FAIRNESS)),
                get(all, STRICT),
                get(all, FAIRNESS).isEmpty() ? 0 : get(all, KEY_LEASES_MAX).intValue(),
                leaseMillis == 0 ? DEFAULT_LEASE_MILLIS : leaseMillis,
                leaseMillis,
                get(all, RETRIES).intValue(),
                get(all, ISOLATED),
                get(all, BACKOFF),
                get(all, BACKOFF_MAX),
                get(all, TTL),
                get(all, BREAKER_PERCENT).intValue(),
                get(all, BREAKER_PAUSE),
                get(all, OPERATOR_PAUSE));
    }

    /** Returns the problem with a change, if it has an unknown name or an invalid value. */
    public static Optional<ApiError> validate(Map<String, String> changes, List<String> reset) {
        SortedSet<String> unknown = new TreeSet<>(changes.keySet());
        unknown.addAll(reset);
        unknown.removeAll(CATALOG.names());
        if (!unknown.isEmpty()) {
            return Optional.of(new RequestError.InvalidRequest(
                    "settings",
                    "'" + ClientText.escape(unknown.first()) + "' is unknown; use one of " + DEFAULT.values.keySet()));
        }
        try {
            of(changes);
            return Optional.empty();
        } catch (ApiException e) {
            return Optional.of(e.error());
        }
    }

    /**
     * Throws if a change has a value that not every broker of the cluster may know.
     *
     * @throws ApiException {@code POLICY_VIOLATION}
     */
    public static void requireFeatureLevel(Map<String, String> changes, int featureLevel) {
        if (featureLevel >= FeatureRange.RELEASE_5_LEVEL) {
            return;
        }
        String leases = CATALOG.canonical(changes).getOrDefault(LEASES_MAX.name(), "");
        if (leases.matches("[0-9]{1,9}") && Integer.parseInt(leases) > 20_000) {
            throw featureLevelTooLow(LEASES_MAX.name() + "=" + leases, FeatureRange.RELEASE_5_LEVEL, featureLevel);
        }
    }

    public static ApiException featureLevelTooLow(String feature, int neededLevel, int featureLevel) {
        return new RequestError.PolicyViolation(feature + " needs feature level "
                        + neededLevel + ", but the cluster has level " + featureLevel
                        + "; upgrade all brokers, and run `millrace cluster features upgrade`")
                .asException();
    }

    /** Returns whether a change sets dead.letter.topic or turns on copying, which makes its caller their author. */
    public static boolean directsDeadLetters(Map<String, String> changes) {
        return changes.containsKey(NAMED_TOPIC)
                || "true".equals(changes.get(DEAD_LETTER_COPY.name()))
                || "true".equals(changes.get(DEAD_LETTER_HEADERS.name()));
    }

    /** Returns whether a change asks for deliveries, by turning {@code paused} off or resetting it. */
    public static boolean resumes(Map<String, String> changes, List<String> reset) {
        return changes.containsKey(PAUSED) ? "false".equals(changes.get(PAUSED)) : reset.contains(PAUSED);
    }

    public boolean hasSqsDefaults() {
        return "sqs".equals(values.get(DEFAULTS.name()));
    }

    /** Returns whether the group has priorities or fairness keys. */
    public boolean classifies() {
        return !classification.isEmpty();
    }

    /**
     * Returns whether a delivery follows the rules of {@code LastAttempts}.
     *
     * @param ahead 0 for the current delivery of a leased message, 1 for its next one, and so on
     */
    public boolean isIsolated(StoredDelivery delivery, int ahead) {
        return isolatesLastAttempt
                && !delivery.getFailedAlone()
                && attemptsOf(delivery) + ahead > Math.max(1, retriesMax);
    }

    /**
     * Returns whether a message survives the crashes of consumers that have only prefetched it. Without isolation, it
     * can be prefetched behind the same bad message in each of its attempts.
     */
    public boolean hasSpareRetry() {
        return retriesMax == Integer.MAX_VALUE || (retriesMax > 0 && isolatesLastAttempt);
    }

    /** Returns the number of a message's deliveries that count towards {@code max.retries}. */
    public static int attemptsOf(StoredDelivery delivery) {
        return delivery.getCount() - delivery.getPostponements();
    }

    /** Returns the delay after the failure of a delivery, whose count starts at 1. */
    public long backoffAfter(int deliveryCount) {
        return Math.min(backoffMillis << Math.min(deliveryCount - 1, 30), Math.max(backoffMillis, backoffMillisMax));
    }

    private static Optional<Long> durationMillis(String start) {
        if (!start.startsWith(BY_DURATION) || start.length() > 64) {
            return Optional.empty();
        }
        try {
            long millis = Duration.parse(start.substring(BY_DURATION.length())).toMillis();
            return millis < 0 ? Optional.empty() : Optional.of(millis);
        } catch (DateTimeParseException | ArithmeticException e) {
            return Optional.empty();
        }
    }

    private static <T> Setting<T> define(
            String name, @Nullable String alias, SettingType<T> type, String byDefault, String description) {
        Setting<T> setting = Setting.of(name, alias, type, byDefault, Setting.Scope.GROUP, description);
        DEFINED.add(setting);
        return setting;
    }

    private static <T> T get(Map<String, String> all, Setting<T> setting) {
        String text = all.getOrDefault(setting.name(), "");
        SettingType<T> type = setting.type();
        try {
            return type.parse(text);
        } catch (IllegalArgumentException e) {
            String problem = "is '" + ClientText.escape(text) + "', but must be " + type.expected();
            throw new RequestError.InvalidRequest(setting.name(), problem).asException();
        }
    }
}
