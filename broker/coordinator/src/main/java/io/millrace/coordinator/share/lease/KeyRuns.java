package io.millrace.coordinator.share.lease;

import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.share.state.FlowIndex;
import io.millrace.coordinator.share.state.MessageIndex;
import io.millrace.coordinator.share.state.MessageRange;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashSet;
import java.util.Iterator;
import java.util.List;
import java.util.Set;

/**
 * The rules for <i>key runs</i> (docs/dev/queues.md#key-runs). With key order, a key would otherwise advance by one
 * message for each round trip and commit. A run is the oldest unfinished messages of a key, leased together to a
 * consumer that handles them one after another. All of them but the first are <i>successors</i>.
 *
 * <p>Invariant: <b>a successor is leased only while all earlier messages of its key are leased to the same member, or
 * are finished.</b> A message that waits for a retry is therefore never overtaken.
 *
 * <p>A run has only first attempts. If its consumer crashes, all of its messages use up one retry, and their further
 * attempts are separate. A message that crashes its consumers thus cannot turn the later ones into dead letters.
 *
 * <p>The run of a <i>poll</i> follows Amazon SQS instead. It may have retries, and its leases are independent: they
 * are not stored as successors, and end in any order. A message that returns is available at once if it is the oldest
 * unfinished one of its key, even while later ones are still leased.
 */
final class KeyRuns {
    private KeyRuns() {}

    /** Returns whether a deliverable message may be the first of a run. */
    static boolean mayStartWith(MessageRange first, boolean isPoll) {
        return first.stored.getKeyHash() != 0 && mayJoin(first, isPoll);
    }

    /** Returns whether the next message of a key may follow the last one of a run. */
    static boolean mayFollow(MessageRange last, MessageRange next, boolean isPoll) {
        return mayJoin(next, isPoll)
                && FlowIndex.readAheadOf(next).equals(FlowIndex.readAheadOf(last)) // the same flow and partition
                && next.stored.getOffset() > last.stored.getOffset();
    }

    private static boolean mayJoin(MessageRange message, boolean isPoll) {
        return message.status() == Status.AVAILABLE
                && (message.delivery().getCount() == 0 || isPoll)
                && message.stored.getDeadLetterTopicId() == 0;
    }

    /** Returns the other successors whose leases must end, if the given leases end without finishing their messages. */
    static List<MessageRange> successorsOf(Collection<MessageRange> ended, MessageIndex index) {
        List<MessageRange> successors = new ArrayList<>();
        Set<MessageRange> known = new HashSet<>(ended);
        for (Iterator<MessageRange> leased : leasesOfKeys(ended, index)) {
            boolean hasEnded = false;
            while (leased.hasNext()) {
                MessageRange message = leased.next();
                if (known.contains(message)) {
                    hasEnded = true;
                } else if (hasEnded && message.delivery().getIsSuccessor()) {
                    successors.add(message);
                }
            }
        }
        return successors;
    }

    /**
     * Returns the successors among these leases that must not be acknowledged, because an earlier message of their run
     * would stay unfinished. That message could be delivered again, after them.
     */
    static Set<MessageRange> outOfOrder(Set<MessageRange> acknowledged, MessageIndex index) {
        Set<MessageRange> refused = new HashSet<>();
        for (Iterator<MessageRange> leased : leasesOfKeys(acknowledged, index)) {
            boolean hasGap = false;
            while (leased.hasNext()) {
                MessageRange message = leased.next();
                if (!acknowledged.contains(message)) {
                    hasGap = true;
                } else if (hasGap && message.delivery().getIsSuccessor()) {
                    refused.add(message);
                }
            }
        }
        return refused;
    }

    /** Returns the leased messages of each key that one of the given messages has, oldest first. */
    private static List<Iterator<MessageRange>> leasesOfKeys(Collection<MessageRange> messages, MessageIndex index) {
        List<Iterator<MessageRange>> leases = new ArrayList<>();
        Set<Long> keys = new HashSet<>();
        for (MessageRange message : messages) {
            long keyHash = message.stored.getKeyHash();
            if (index.countWithKey(keyHash) > 1 && keys.add(keyHash)) {
                leases.add(index.withKey(keyHash).stream()
                        .takeWhile(sameKey -> sameKey.status() == Status.LEASED)
                        .iterator());
            }
        }
        return leases;
    }
}
