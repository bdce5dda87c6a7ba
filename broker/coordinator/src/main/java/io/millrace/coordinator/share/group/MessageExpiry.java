package io.millrace.coordinator.share.group;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.share.protocol.ShareEffect.Outcome;
import io.millrace.coordinator.share.scan.ScanPlanner;
import io.millrace.coordinator.share.state.MessageRange;
import io.millrace.coordinator.share.state.ShareContext;
import io.millrace.coordinator.share.state.ShareGroupState;
import io.millrace.coordinator.share.state.TopicPolicies.ExpiringQueue;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The {@code MessageRetentionPeriod} of an SQS queue, in the group with the queue's name (docs/dev/queues.md#expiry).
 * An expired message counts as lost, as it does when retention deletes its segment.
 */
final class MessageExpiry {
    /** A sweep visits all tracked messages. The period is in seconds, so a shorter interval would gain nothing. */
    private static final long SWEEP_INTERVAL_MILLIS = 1_000;

    private final ShareGroupState state;
    private final ShareContext context;
    private final ScanPlanner scans;

    private @Nullable ExpiringQueue queue;
    private long sweepAtMillis;

    MessageExpiry(ShareGroupState state, ShareContext context, ScanPlanner scans) {
        this.state = state;
        this.context = context;
        this.scans = scans;
        onMetadataChanged();
    }

    void onMetadataChanged() {
        TopicMetadata before = queue == null ? null : queue.topic();
        queue = context.role().acceptsWrites()
                ? context.policies().expiringQueue(state.name).orElse(null)
                : null;
        if (queue != null && !queue.topic().equals(before)) {
            sweepAtMillis = 0;
        }
    }

    /** Returns the lowest timestamp that has not expired, or empty if messages do not expire. */
    OptionalLong cutoffMillis() {
        return queue == null ? OptionalLong.empty() : OptionalLong.of(context.nowMillis() - queue.periodMillis());
    }

    /** Finishes the expired tracked messages. Call it before leases expire, which could make them dead letters. */
    void sweep() {
        if (queue != null && context.nowMillis() >= sweepAtMillis) {
            sweepAtMillis = context.nowMillis() + SWEEP_INTERVAL_MILLIS;
            finishExpired(queue, state.ranges.stream().toList());
        }
    }

    /** Finishes the expired ones among the messages that were tracked after this sequence, before any is delivered. */
    void onTracked(long lastSequenceBefore) {
        if (queue != null) {
            List<MessageRange> added = new ArrayList<>();
            for (long sequence = lastSequenceBefore + 1; sequence <= state.lastSequence(); ) {
                MessageRange range = state.ranges.get(sequence);
                sequence += range == null ? 1 : range.size();
                if (range != null) {
                    added.add(range);
                }
            }
            finishExpired(queue, added);
        }
    }

    /** Finishes the untracked messages below offsets that a broker has looked up for {@link #cutoffMillis}. */
    void skip(ShareCommand.StartOffsets firstUnexpired) {
        ShareCommand.SubscribedTopic topic = firstUnexpired.getTopic();
        if (queue != null
                && queue.topic().id() == topic.getId()
                && scans.subscribe(topic).isEmpty()) {
            for (Map.Entry<Integer, Long> first : firstUnexpired.getOffsetsMap().entrySet()) {
                scans.skipExpired(new PartitionKey(topic.getId(), first.getKey()), first.getValue());
            }
            sweepAtMillis = 0;
            sweep();
        }
    }

    /** A message that has failed in time still becomes a dead letter. */
    private void finishExpired(ExpiringQueue expiring, Collection<MessageRange> ranges) {
        long cutoffMillis = context.nowMillis() - expiring.periodMillis();
        List<MessageRange> candidates = ranges.stream()
                .filter(range -> range.stored.getTopicId() == expiring.topic().id())
                .filter(range -> range.status() != Status.FAILED && range.status() != Status.WRITING)
                .toList();
        state.finish(state.select(candidates, message -> message.getTimestampMillis() < cutoffMillis), Outcome.LOST);
    }
}
