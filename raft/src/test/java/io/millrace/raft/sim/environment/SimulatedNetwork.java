package io.millrace.raft.sim.environment;

import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.function.Consumer;

/**
 * The network shared by all groups. It delays, duplicates, reorders and drops messages. Messages already in flight when
 * a partition starts are still delivered.
 */
public final class SimulatedNetwork {
    private record Link(NodeId from, NodeId to) {}

    private final Timeline timeline;
    private final Trace trace;
    private final SplittableRandom random;
    private final Set<Link> cut = new HashSet<>();
    private final Map<Link, Long> lastArrivalMicros = new HashMap<>();
    private final FaultCounts counts;
    private FaultProfile.Network faults;

    public SimulatedNetwork(
            Timeline timeline, Trace trace, FaultCounts counts, SplittableRandom random, FaultProfile.Network faults) {
        this.timeline = timeline;
        this.trace = trace;
        this.counts = counts;
        this.random = random;
        this.faults = faults;
    }

    public void cut(NodeId from, NodeId to) {
        cut.add(new Link(from, to));
    }

    public boolean isCut(NodeId from, NodeId to) {
        return cut.contains(new Link(from, to));
    }

    /** Connects these nodes with each other and ends the message faults. All other cuts remain. */
    public void healBetween(Set<NodeId> nodes) {
        cut.removeIf(link -> nodes.contains(link.from()) && nodes.contains(link.to()));
        faults = FaultProfile.NONE.network();
    }

    /** Removes all partitions and applies the given message faults from now on. */
    public void heal(FaultProfile.Network from) {
        cut.clear();
        faults = from;
    }

    /**
     * Sends a Raft message.
     *
     * @param receiver receives the message on the target machine
     */
    public void send(Message message, Consumer<Message> receiver) {
        Link link = new Link(message.from(), message.to());
        if (isLost(link)) {
            trace.lost(message);
            return;
        }
        Runnable arrival = () -> receiver.accept(message);
        scheduleDelivery(link, arrival);
        if (random.nextDouble() < faults.duplication()) {
            counts.count(Fault.DUPLICATED);
            scheduleDelivery(link, arrival);
        }
    }

    /** Sends a message that is not part of Raft. It is delivered at most once. */
    public void sendOnce(NodeId from, NodeId to, Runnable arrival) {
        Link link = new Link(from, to);
        if (!isLost(link)) {
            scheduleDelivery(link, arrival);
        }
    }

    private boolean isLost(Link link) {
        boolean isCut = cut.contains(link);
        if (isCut || random.nextDouble() < faults.loss()) {
            counts.count(isCut ? Fault.DROPPED_BY_PARTITION : Fault.LOST);
            return true;
        }
        return false;
    }

    private void scheduleDelivery(Link link, Runnable arrival) {
        boolean delayed = random.nextDouble() < faults.longDelay();
        long delayMicrosMax = delayed ? faults.longDelayMicros() : faults.delayMicros();
        long arrivalMicros = timeline.nowMicros() + 50 + random.nextLong(delayMicrosMax);
        long last = lastArrivalMicros.getOrDefault(link, 0L);
        if (delayed) {
            counts.count(Fault.DELAYED);
        }
        if (arrivalMicros < last && faults.inOrder()) {
            arrivalMicros = last;
        } else if (arrivalMicros < last) {
            counts.count(Fault.REORDERED);
        }
        lastArrivalMicros.put(link, Math.max(last, arrivalMicros));
        timeline.at(arrivalMicros, arrival);
    }
}
