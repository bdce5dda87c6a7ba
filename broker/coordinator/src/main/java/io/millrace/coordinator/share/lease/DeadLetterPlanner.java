package io.millrace.coordinator.share.lease;

import io.millrace.common.net.ClientText;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.coordinator.filter.ExpressionError;
import io.millrace.coordinator.format.StoredDelivery;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.share.state.MessageIndex;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.SafeDefaults;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.transfer.model.WriteId;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The writes of one group to its dead-letter topics, one at a time per topic. The messages and the number of a write
 * are committed before it starts. The next coordinator repeats exactly that write, and the partition deduplicates it.
 *
 * <p>A write has messages of one source partition. If it fails because of that partition or a record, later writes
 * overtake it. They use another producer id, so that the dead-letter topic does not treat the failed one as written.
 */
public final class DeadLetterPlanner {
    /** An upper bound on the size of the headers that a dead letter gains. */
    private static final int HEADER_BYTES = 2_048;

    /** The approximate size of those headers without the group and the reason. */
    private static final int FIXED_HEADER_BYTES = 128;

    /** Keeps the description of the last consumer within {@link #HEADER_BYTES}. */
    private static final int CONSUMER_LENGTH_MAX = 160;

    private static final int WRITES_PER_TOPIC_MAX = 100;

    private final ShareGroupState state;
    private final ShareContext context;
    private final SafeDefaults defaults;
    private final Function<StoredDelivery, String> consumers;

    /**
     * The write number of each attempt in flight, by effect id. A write has at most one attempt at a time. The map is
     * empty after a failover, so the new coordinator starts all unfinished writes again.
     */
    private final Map<Long, Long> numbersByEffect = new HashMap<>();

    /** The latest failure of each unfinished write. Only a write in this map can be overtaken. */
    private final Map<Long, ShareResult.FailureScope> failuresByNumber = new HashMap<>();

    /** The descriptions of the members that have left while their dead letters were unwritten, by member id. */
    private final Map<String, String> formerMembers = new HashMap<>();

    /** @param consumers describes the last consumer of a failed message */
    public DeadLetterPlanner(ShareGroupState state, ShareContext context, Function<StoredDelivery, String> consumers) {
        this.consumers = consumers;
        this.state = state;
        this.context = context;
        this.defaults = new SafeDefaults(state, context);
    }

    /** Call it while a member can still be described, because a write may start or be repeated after it has left. */
    public void onMemberLeaving(String memberId) {
        unwritten()
                .filter(delivery -> delivery.getMemberId().equals(memberId))
                .findFirst()
                .ifPresent(delivery -> formerMembers.put(memberId, consumers.apply(delivery)));
    }

    private Stream<StoredDelivery> unwritten() {
        return Stream.concat(
                        state.index().failedBySource.values().stream(), state.index().writingByNumber.values().stream())
                .flatMap(Set::stream)
                .map(MessageRange::delivery);
    }

    public void startWrites() {
        MessageIndex index = state.index();
        failuresByNumber.keySet().retainAll(index.writingByNumber.keySet());
        index.setDeadLettersFailing(!failuresByNumber.isEmpty());
        if (!state.settings().deadLetters()) {
            List<MessageRange> discarded = index.failedBySource.values().stream()
                    .filter(failed ->
                            !defaults.writesDeadLetters(failed.first().stored.getTopicId()))
                    .flatMap(Set::stream)
                    .filter(message -> !hasFailedInFilter(message))
                    .toList();
            defaults.onDiscard(discarded);
            state.finish(discarded, ShareEffect.Outcome.DISCARDED);
        }
        if (!index.failedBySource.isEmpty()) {
            commitIntents(index);
        }
        Set<Long> inFlight = Set.copyOf(numbersByEffect.values());
        index.writingByNumber.forEach((number, writing) -> {
            if (!inFlight.contains(number)) {
                long topicId = writing.first().stored.getTopicId();
                defaults.onDeadLetters(topicId, writing);
                long effectId = context.nextEffectId();
                numbersByEffect.put(effectId, number);
                context.effects.add(new ShareEffect.WriteDeadLetters(
                        state.name,
                        effectId,
                        topicId,
                        writeOf(writing.first()),
                        writing.stream().map(this::describe).toList(),
                        state.consumer(),
                        writing.stream().mapToLong(this::chargedBytes).sum(),
                        state.settings().deadLetterTopic(),
                        defaults.copiesRecords(topicId),
                        defaults.copiesHeaders(topicId),
                        state.deadLetterAuthor().orElseGet(state::assumedAuthor),
                        state.deadLetterAuthor().isEmpty()));
            }
        });
    }

    /** No consumer has seen such a message, so it becomes a dead letter even in a group that discards failed ones. */
    private static boolean hasFailedInFilter(MessageRange failed) {
        return failed.delivery().getCount() == 0
                && ExpressionError.isReason(failed.delivery().getReason());
    }

    /**
     * Forms a new write from the failed messages of each source partition. A topic gets one only if it has no
     * unfinished write, or if the new one may overtake all of them.
     */
    private void commitIntents(MessageIndex index) {
        // The first message of each unfinished write, by topic.
        Map<Long, List<MessageRange>> unfinished = index.writingByNumber.values().stream()
                .map(NavigableSet::first)
                .collect(Collectors.groupingBy(message -> message.stored.getTopicId()));
        List<NavigableSet<MessageRange>> sources = new ArrayList<>(index.failedBySource.values());
        // Oldest first, so that a busy partition does not starve the others.
        sources.sort(Comparator.comparing(NavigableSet::first));
        for (NavigableSet<MessageRange> failed : sources) {
            MessageRange next = failed.first();
            List<MessageRange> earlier = unfinished.computeIfAbsent(next.stored.getTopicId(), id -> new ArrayList<>());
            if (earlier.size() < WRITES_PER_TOPIC_MAX && earlier.stream().allMatch(it -> mayOvertake(next, it))) {
                long number = earlier.stream()
                        .mapToLong(it -> writeOf(it).nextIndependentNumber())
                        .reduce(state.header().getWriteNumber() + 1, Math::max);
                commitIntent(failed, number);
                earlier.add(next);
            }
        }
    }

    /** Returns whether an earlier write has failed for a reason that does not affect the next message. */
    private boolean mayOvertake(MessageRange next, MessageRange writing) {
        ShareResult.FailureScope scope = failuresByNumber.get(writing.delivery().getWriteNumber());
        return scope == ShareResult.FailureScope.RECORD
                || (scope == ShareResult.FailureScope.SOURCE && !next.source().equals(writing.source()));
    }

    private WriteId writeOf(MessageRange writing) {
        return new WriteId(state.header().getWriter(), writing.delivery().getWriteNumber());
    }

    private ShareEffect.FailedMessage describe(MessageRange message) {
        String consumer =
                formerMembers.getOrDefault(message.delivery().getMemberId(), consumers.apply(message.delivery()));
        var deliveries =
                new ShareEffect.Deliveries(message.attempts(), ClientText.escape(consumer, CONSUMER_LENGTH_MAX));
        return new ShareEffect.FailedMessage(
                message.location(),
                Math.max(0, message.attempts() - 1),
                message.delivery().getReason(),
                Optional.of(deliveries).filter(_ -> context.featureLevel() >= FeatureRange.RELEASE_5_LEVEL));
    }

    private long chargedBytes(MessageRange message) {
        return (long) message.stored.getSizeBytes()
                + FIXED_HEADER_BYTES
                + state.name.length()
                + message.delivery().getReasonBytes().size();
    }

    /**
     * Commits which messages belong to a write. No message may be added later. An attempt can succeed although its
     * response is lost. The partition then discards the next attempt as a duplicate, including any added message.
     */
    private void commitIntent(NavigableSet<MessageRange> failed, long number) {
        List<MessageRange> batch = new ArrayList<>();
        long bytes = 0;
        for (MessageRange message : failed) {
            bytes += message.stored.getSizeBytes() + HEADER_BYTES;
            if (bytes > WriteId.BATCH_BYTES_MAX && !batch.isEmpty()) {
                break;
            }
            batch.add(message);
        }
        state.write(state.header().toBuilder().setWriteNumber(number));
        state.transition(
                batch,
                message ->
                        message.delivery().toBuilder().setStatus(Status.WRITING).setWriteNumber(number));
    }

    public void onWritten(ShareResult.DeadLettersWritten result) {
        Long number = numbersByEffect.remove(result.effectId());
        NavigableSet<MessageRange> writing =
                number == null ? null : state.index().writingByNumber.get(number);
        // During the attempt, the topic may have been deleted, or an operator may have skipped the messages.
        if (writing != null) {
            List<MessageRange> lost = new ArrayList<>();
            List<MessageRange> written = new ArrayList<>();
            writing.forEach(message -> (result.lost().contains(message.location()) ? lost : written).add(message));
            state.finish(lost, ShareEffect.Outcome.LOST);
            state.finish(written, ShareEffect.Outcome.DEAD_LETTERED);
        }
        if (!formerMembers.isEmpty()) {
            formerMembers
                    .keySet()
                    .retainAll(unwritten().map(StoredDelivery::getMemberId).collect(Collectors.toSet()));
        }
    }

    public void onFailed(ShareResult.DeadLettersFailed result) {
        Long number = numbersByEffect.remove(result.effectId());
        if (number != null) {
            failuresByNumber.put(number, result.scope());
        }
    }

    /** Returns a message of a write, unless it is finished. */
    public Optional<MessageRange> find(ShareEffect.WriteDeadLetters effect, int index) {
        MessageLocation location = effect.messages().get(index).location();
        return state
                .index()
                .writingByNumber
                .getOrDefault(effect.write().number(), Collections.emptyNavigableSet())
                .stream()
                .filter(it -> it.location().equals(location) && writeOf(it).equals(effect.write()))
                .findFirst();
    }
}
