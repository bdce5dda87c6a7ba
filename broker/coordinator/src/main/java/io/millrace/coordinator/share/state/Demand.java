package io.millrace.coordinator.share.state;

import java.util.HashMap;
import java.util.Map;
import java.util.function.LongPredicate;

/**
 * What the consumers of a group have recently asked for and finished. The group reads ahead in proportion to it. It is
 * not stored, so a new coordinator starts with a small read-ahead.
 */
public final class Demand {
    /** How long a topic counts as being consumed after a request. */
    public static final long DURATION_MILLIS = 30_000;

    private final ShareContext context;
    private final Map<Long, Long> untilMillisByTopicId = new HashMap<>();

    // The figures of the current period, and of the previous one.
    private int requestSize;
    private int previousRequestSize;
    private long finished;
    private long previousFinished;

    Demand(ShareContext context) {
        this.context = context;
    }

    /** Notes that a consumer wants the messages of a topic. */
    public void renew(long topicId) {
        untilMillisByTopicId.put(topicId, context.nowMillis() + DURATION_MILLIS);
    }

    public void removeTopics(LongPredicate condition) {
        untilMillisByTopicId.keySet().removeIf(condition::test);
    }

    public boolean includes(long topicId) {
        return untilMillisByTopicId.getOrDefault(topicId, 0L) > context.nowMillis();
    }

    /** Returns whether the group has consumers for any topic. */
    public boolean exists() {
        return untilMillisByTopicId.keySet().stream().anyMatch(this::includes);
    }

    public void onRequest(int messagesMax) {
        requestSize = Math.max(requestSize, messagesMax);
    }

    void onFinished(long messages) {
        finished += messages;
    }

    /** Forgets the period before the current one. The periodic check of the group calls it. */
    public void startPeriod() {
        previousRequestSize = requestSize;
        previousFinished = finished;
        requestSize = 0;
        finished = 0;
    }

    /** Returns the messages that fill the next two requests, judging by the largest recent one. */
    public long nextRequests() {
        return 2L * Math.max(requestSize, previousRequestSize);
    }

    /** Returns the number of messages that the group has finished in this period and the previous one. */
    public long recentlyFinished() {
        return finished + previousFinished;
    }
}
