package io.millrace.requests.group;

import io.millrace.coordinator.group.state.MemberSettings;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.MemberSubscription;
import io.millrace.requests.request.RequestContext;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Optional;
import java.util.TreeSet;

/** The checks of the fields of group requests. Unless it states otherwise, a check throws {@code INVALID_REQUEST}. */
public final class GroupRequestValidator {
    private static final int NAME_LENGTH_MAX = 249;
    private static final int GROUP_BYTES_MAX = 1_024;
    private static final int PATTERN_LENGTH_MAX = 1_000;

    private static final long SESSION_TIMEOUT_MILLIS_DEFAULT = 30_000;
    private static final long REBALANCE_TIMEOUT_MILLIS_DEFAULT = 300_000;
    /** The size limit of a request, which must fit easily into an inter-broker frame. */
    private static final int REQUEST_BYTES_MAX = 1 << 20;

    private GroupRequestValidator() {}

    static MemberSettings membership(MemberSubscription requested, RequestContext context) {
        checkTopics(requested.getTopicsList());
        checkPattern(requested.getPattern());
        checkOptional("instance_id", requested.getInstanceId());
        checkOptional("rack", requested.getRack());
        checkOptional("assignor", requested.getAssignor());
        return new MemberSettings(
                new TreeSet<>(requested.getTopicsList()),
                requested.getPattern(),
                requested.getInstanceId(),
                requested.getRack(),
                requested.getAssignor(),
                millis(
                        "session_timeout_millis",
                        requested.getSessionTimeoutMillis(),
                        SESSION_TIMEOUT_MILLIS_DEFAULT,
                        1_800_000),
                millis(
                        "rebalance_timeout_millis",
                        requested.getRebalanceTimeoutMillis(),
                        REBALANCE_TIMEOUT_MILLIS_DEFAULT,
                        86_400_000),
                requested.getPattern().isEmpty() ? Optional.empty() : Optional.of(GroupConversions.subscriber(context)),
                requested.hasFilter() ? MemberSettings.hashOf(requested.getFilter()) : 0);
    }

    /** Returns the names that a topic can have. As in Kafka, a subscription to any other name is not an error. */
    public static List<String> subscribable(List<String> topics) {
        return topics.stream()
                .filter(name -> TopicName.validationErrorForCreate(name).isEmpty())
                .distinct()
                .toList();
    }

    /** Throws {@code INVALID_TOPIC_NAME} for an invalid name. The size of a request bounds their number. */
    public static void checkTopics(List<String> topics) {
        for (String topic : topics) {
            TopicName.validationErrorForCreate(topic).ifPresent(problem -> {
                throw new TopicError.InvalidTopicName(topic, problem).asException();
            });
        }
    }

    static void checkPattern(String pattern) {
        check(
                pattern.length() <= PATTERN_LENGTH_MAX,
                "pattern",
                "must have at most " + PATTERN_LENGTH_MAX + " characters");
    }

    private static long millis(String field, int requested, long defaultMillis, long max) {
        long millis = Integer.toUnsignedLong(requested);
        check(millis == 0 || (millis >= 1_000 && millis <= max), field, "must be 0 or between 1000 and " + max);
        return millis == 0 ? defaultMillis : millis;
    }

    /** Checks the id of a consumer group that can have members. */
    public static void checkGroup(String group) {
        check(!group.isEmpty(), "group", "must not be empty");
        checkGroupOrEmpty(group);
    }

    /** As in Kafka, the group with the empty id can have offsets. */
    public static void checkGroupOrEmpty(String group) {
        check(
                group.getBytes(StandardCharsets.UTF_8).length <= GROUP_BYTES_MAX,
                "group",
                "must have at most " + GROUP_BYTES_MAX + " bytes");
        check(group.chars().noneMatch(Character::isISOControl), "group", "must not contain control characters");
    }

    /** Returns false for the ids that a consumer group can have, but a share group cannot. */
    public static boolean hasNameLength(String id) {
        return !id.isEmpty() && id.length() <= NAME_LENGTH_MAX;
    }

    /** Checks that a name has 1 to 249 characters, and no control characters. */
    public static void checkName(String field, String name) {
        check(!name.isEmpty(), field, "must not be empty");
        checkOptional(field, name);
    }

    /** Like {@link #checkName}, but the name may be empty. */
    public static void checkOptional(String field, String name) {
        check(name.length() <= NAME_LENGTH_MAX, field, "must have at most " + NAME_LENGTH_MAX + " characters");
        check(name.chars().noneMatch(Character::isISOControl), field, "must not contain control characters");
    }

    static void checkEntries(String field, int count, int max) {
        check(count <= max, field, "must have at most " + max + " entries");
    }

    static void checkSize(int bytes) {
        if (bytes > REQUEST_BYTES_MAX) {
            throw new RecordError.MessageTooLarge("the request", bytes, REQUEST_BYTES_MAX).asException();
        }
    }

    public static void check(boolean condition, String field, String rule) {
        if (!condition) {
            throw new RequestError.InvalidRequest(field, rule).asException();
        }
    }
}
