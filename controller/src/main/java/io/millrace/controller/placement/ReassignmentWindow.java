package io.millrace.controller.placement;

import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/**
 * The limit on the automatic reassignments in progress. A copy is charged to the leader that sends it and to the broker
 * that receives it. A broker takes part in as many copies as it can finish in a few seconds at the throttled rate. An
 * instance makes one decision.
 */
public final class ReassignmentWindow {
    private static final int WINDOW_SECONDS = 5;

    /** A broker may have this many copies of any size, so that one slow peer does not leave it idle. */
    private static final int COPIES_MIN = 5;

    /** Even an empty replica needs files and three membership changes. */
    private static final long COPY_BYTES_MIN = 8 << 20;

    /** Bounds the size of the metadata entry. The next check starts more. */
    private static final int STARTED_MAX = 1_000;

    private static final long UNTHROTTLED_BYTES_PER_SECOND = 1 << 30;

    private static final class Usage {
        int reassignments;
        int copies;
        long bytes;
    }

    private final ClusterLoad load;
    private final int perBrokerMax;
    private final long windowBytes;
    private final Map<Integer, Usage> usageByBroker = new HashMap<>();

    /**
     * @param perBrokerMax the limit on concurrent reassignments to or from one broker, whatever their size
     * @param bytesPerSecond the throttle, or 0 if there is none
     */
    public ReassignmentWindow(ClusterLoad load, int perBrokerMax, long bytesPerSecond) {
        this.load = load;
        this.perBrokerMax = perBrokerMax;
        this.windowBytes = WINDOW_SECONDS * (bytesPerSecond == 0 ? UNTHROTTLED_BYTES_PER_SECOND : bytesPerSecond);
    }

    /**
     * Returns the reassignments that may start now. One that redirects or reverts another needs no free capacity.
     *
     * @param alive the reachable brokers. A reassignment without a live majority of its replicas is stalled and does
     *     not count against the limit.
     */
    public List<PlannedReassignment> startable(
            List<PlannedReassignment> moves, ClusterMetadata metadata, Set<Integer> alive) {
        for (TopicMetadata topic : metadata.topics().values()) {
            topic.reassignments()
                    .forEach((partition, reassignment) -> reassignment
                            .target()
                            .filter(target -> ClusterReassignmentPlanner.hasMajority(topic.replicas(partition), alive))
                            .ifPresent(target -> admit(topic, partition, target, alive)));
        }
        List<PlannedReassignment> selected = new ArrayList<>();
        for (PlannedReassignment move : moves) {
            if (selected.size() < STARTED_MAX
                    && admit(metadata.topic(move.topic()).orElseThrow(), move.partition(), move.to(), alive)) {
                selected.add(move);
            }
        }
        return selected;
    }

    private boolean admit(TopicMetadata topic, int partition, List<Integer> to, Set<Integer> alive) {
        List<Integer> from = topic.replicas(partition);
        Optional<BalancerInput.LeaderReport> leader = load.leaderOf(topic, partition);
        // Writes count too, because a copy never ends unless it is faster than they are.
        long bytes = leader.map(
                        it -> it.load().sizeBytes() + WINDOW_SECONDS * it.load().bytesInPerSecond())
                .map(known -> Math.max(known, COPY_BYTES_MIN))
                .orElse(windowBytes);
        List<Integer> added = to.stream().filter(id -> !from.contains(id)).toList();
        List<Usage> removed =
                from.stream().filter(id -> !to.contains(id)).map(this::usage).toList();
        List<Usage> affected = new ArrayList<>(removed);
        List<Usage> copying = new ArrayList<>();
        for (int receiver : added) {
            affected.add(usage(receiver));
            if (alive.contains(receiver)) {
                copying.add(usage(receiver));
                copying.addAll(leader.map(it -> List.of(usage(it.broker()))).orElse(removed));
            }
        }
        boolean fits = affected.stream().allMatch(it -> it.reassignments < perBrokerMax)
                && copying.stream().allMatch(it -> it.copies < COPIES_MIN || it.bytes + bytes <= windowBytes);
        if (!fits && topic.target(partition).isEmpty()) {
            return false;
        }
        affected.forEach(it -> it.reassignments++);
        for (Usage usage : copying) {
            usage.copies++;
            usage.bytes += bytes;
        }
        return true;
    }

    private Usage usage(int broker) {
        return usageByBroker.computeIfAbsent(broker, _ -> new Usage());
    }
}
