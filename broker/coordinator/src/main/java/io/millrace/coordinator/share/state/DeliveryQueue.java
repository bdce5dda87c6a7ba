package io.millrace.coordinator.share.state;

import io.millrace.coordinator.share.state.FlowIndex.ReadAhead;
import java.util.Collection;
import java.util.NavigableMap;

/**
 * The messages of one flow and partition that can be leased now, in the order of their {@link MessageRange#place
 * places}. A partition has one queue for the messages that were read from the log, and one for the retries. The two
 * kinds take turns, so that neither starves the other.
 */
public final class DeliveryQueue {
    public final ReadAhead source;

    /** The flow's queues of this kind that have messages, by the place of their first message. */
    private final NavigableMap<Long, DeliveryQueue> sameKind;

    private final MessageMap ranges = new MessageMap();

    /** The virtual time of the flow at which this queue is due. The queue with the lower one goes first. */
    private long turn;

    DeliveryQueue(ReadAhead source, NavigableMap<Long, DeliveryQueue> sameKind) {
        this.source = source;
        this.sameKind = sameKind;
        this.turn = source.flow.virtualTime();
    }

    /** Adds or removes a range, and returns whether that has changed the queue. */
    boolean set(MessageRange range, boolean isMember) {
        if (isMember == (ranges.get(range.place()) != null)) {
            return false;
        }
        long firstPlace = ranges.isEmpty() ? Long.MAX_VALUE : first().place();
        if (isMember) {
            ranges.put(range.place(), range);
        } else {
            ranges.delete(range.place());
        }
        if (range.place() <= firstPlace) {
            sameKind.remove(firstPlace);
            if (!ranges.isEmpty()) {
                sameKind.put(first().place(), this);
            }
        }
        return true;
    }

    public boolean isEmpty() {
        return ranges.isEmpty();
    }

    /** The queue must not be empty. */
    public MessageRange first() {
        return ranges.first();
    }

    /** The queue must not be empty. */
    public MessageRange last() {
        return ranges.last();
    }

    /** Returns the flow's queues of the same kind whose first message is ahead of this queue's. */
    public Collection<DeliveryQueue> ahead() {
        return sameKind.headMap(first().place()).values();
    }

    /** Returns the flow's queues of the other kind that have messages. */
    public Collection<DeliveryQueue> ofOtherKind() {
        return (first().isRetry() ? source.flow.oldestFirst : source.flow.retries).values();
    }

    public boolean isDueBefore(DeliveryQueue other) {
        return turn < other.turn;
    }

    /** Lets as many deliveries of the flow pass as this queue has just had. */
    public void endTurn(int deliveries) {
        turn = source.flow.virtualTime() + deliveries;
    }
}
