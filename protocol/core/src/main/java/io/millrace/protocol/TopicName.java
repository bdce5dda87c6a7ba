package io.millrace.protocol;

import java.util.Optional;
import java.util.Set;

/**
 * Validation of topic names. The rules are the same as Kafka's ({@code org.apache.kafka.common.internals.Topic}),
 * because names are used in directory names, URLs and metric names.
 */
public final class TopicName {
    public static final int LENGTH_MAX = 249;

    /** The prefix that is reserved for the internal topics of later releases. */
    private static final String RESERVED_PREFIX = "__millrace";

    /** The internal topic that stores routes and their progress. */
    public static final String ROUTES = "__routes";

    /** The internal topic of the schema registry. */
    public static final String SCHEMAS = "__schemas";

    /** The internal topic that stores consumer group state. */
    public static final String GROUPS = "__groups";

    /** The internal topic that stores the state of share groups. */
    public static final String SHARES = "__shares";

    /** The internal topic that stores the state of transactional ids. */
    public static final String TRANSACTIONS = "__transactions";

    /** The internal topic that stores the index of delayed messages and half messages. */
    public static final String SCHEDULER = "__scheduler";

    /** The internal topic that stores the payloads of delayed messages and half messages. */
    public static final String SCHEDULER_PAYLOADS = "__scheduler_payloads";

    /** The internal topics that brokers create on demand. */
    public static final Set<String> COORDINATOR_TOPICS =
            Set.of(GROUPS, TRANSACTIONS, SHARES, SCHEDULER, SCHEDULER_PAYLOADS, ROUTES, SCHEMAS);

    /** The suffix that turns a topic's name into the name of its dead-letter topic. */
    public static final String DEAD_LETTER_SUFFIX = ".dlq";

    /** The metadata log, and the internal topics of Kafka, which tools would misread if users could create them. */
    private static final Set<String> OTHER_INTERNAL_TOPICS = Set.of(
            "__metadata", "__cluster_metadata", "__consumer_offsets", "__share_group_state", "__transaction_state");

    private TopicName() {}

    /** Returns the topic whose dead letters a topic with this name holds. Neither topic needs to exist. */
    public static Optional<String> deadLetterSource(String name) {
        int length = name.length() - DEAD_LETTER_SUFFIX.length();
        return length > 0 && name.length() <= LENGTH_MAX && name.endsWith(DEAD_LETTER_SUFFIX)
                ? Optional.of(name.substring(0, length))
                : Optional.empty();
    }

    /**
     * Validates the name and returns an error message for the user, or empty if the name is valid. Internal names are
     * valid.
     */
    public static Optional<String> validationError(String name) {
        if (name.isEmpty()) {
            return Optional.of("a topic name must not be empty");
        }
        if (name.length() > LENGTH_MAX) {
            return Optional.of(
                    "a topic name must have at most " + LENGTH_MAX + " characters, but has " + name.length());
        }
        if (name.equals(".") || name.equals("..")) {
            return Optional.of("a topic must not be named '.' or '..'");
        }
        for (int i = 0; i < name.length(); i++) {
            if (!isAllowed(name.charAt(i))) {
                return Optional.of("a topic name may contain only ASCII letters, digits, '.', '_' and '-', but has "
                        + describeCodePoint(name.codePointAt(i)) + " at index " + i);
            }
        }
        return Optional.empty();
    }

    /** Like {@link #validationError}, but also rejects internal names. Used when a user creates a topic. */
    public static Optional<String> validationErrorForCreate(String name) {
        Optional<String> problem = validationError(name);
        if (problem.isEmpty() && isInternal(name)) {
            return Optional.of("the name '" + name + "' is reserved for an internal topic");
        }
        return problem;
    }

    public static boolean isInternal(String name) {
        return name.startsWith("__")
                && (COORDINATOR_TOPICS.contains(name)
                        || OTHER_INTERNAL_TOPICS.contains(name)
                        || name.startsWith(RESERVED_PREFIX));
    }

    /**
     * Formats a character so that it is safe for terminals and logs: printable ASCII as is, anything else as a code
     * point.
     */
    private static String describeCodePoint(int codePoint) {
        return codePoint >= ' ' && codePoint <= '~'
                ? "'" + Character.toString(codePoint) + "'"
                : String.format("U+%04X", codePoint);
    }

    private static boolean isAllowed(char c) {
        return (c >= 'a' && c <= 'z')
                || (c >= 'A' && c <= 'Z')
                || (c >= '0' && c <= '9')
                || c == '.'
                || c == '_'
                || c == '-';
    }
}
