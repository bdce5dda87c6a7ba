package io.millrace.node.replicas;

import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.TopicName;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Predicate;

/**
 * The order and the pace in which a broker opens its replicas in the background
 * (docs/design/controller.md#many-topics). A message from a client or from another member starts a replica at once. It
 * then competes with a few others, instead of with all of them.
 *
 * <p>Pure and thread-safe.
 */
public final class ReplicaOpenQueue {

    /** The limit on the replicas that were opened in the background, and know no leader yet. */
    static final int OPENING_MAX = 256;

    /** The limit starts here, and grows as replicas open. A cold JVM needs seconds for the full number. */
    static final int OPENING_MIN = 16;

    private static final double GROWTH_PER_LEADER = 0.25;

    /** A replica that has failed, or has no majority, gives up its place after this time. */
    static final long OPENING_MILLIS_MAX = 3_000;

    /** An update of more topics than this is part of a large request. */
    static final int BURST_TOPICS = 8;

    /** The background work waits this long for the rest of that request, so that it does not take the CPU from it. */
    static final long PAUSE_MILLIS = 300;

    /** Pauses end this long after the first one, so that a stream of large requests does not stop the work. */
    static final long PAUSES_MILLIS_MAX = 5_000;

    /**
     * All brokers use this order, so the members of a group open at about the same time. Coordinators come first, and
     * then the newest topics, whose creators may be waiting.
     */
    private static final Comparator<ReplicaId> ORDER = Comparator.comparing(
                    (ReplicaId id) -> !TopicName.isInternal(id.topic()))
            .thenComparingLong(id -> -id.topicId())
            .thenComparingInt(ReplicaId::partition);

    private final NavigableSet<ReplicaId> queued = new TreeSet<>(ORDER);
    private final Set<ReplicaId> started = new HashSet<>();
    private final Map<ReplicaId, Long> openingSinceMillis = new HashMap<>();

    private double places = OPENING_MIN;
    private long burstStartMillis;
    private long burstEndMillis = Long.MIN_VALUE;

    /** Records that one update of the metadata has created, altered or deleted this many topics. */
    synchronized void onTopicsChanged(int topics, long nowMillis) {
        // A slow controller commits a large request in small updates, but still faster than their replicas open.
        boolean isBehind = isPaused(nowMillis) || openingSinceMillis.size() >= OPENING_MIN;
        if (topics > (isBehind ? 0 : BURST_TOPICS)) {
            burstStartMillis = nowMillis < burstEndMillis ? burstStartMillis : nowMillis;
            burstEndMillis = nowMillis + PAUSE_MILLIS;
        }
    }

    /** Returns whether to postpone opening and deleting replicas in the background. */
    synchronized boolean isPaused(long nowMillis) {
        return nowMillis < burstEndMillis && nowMillis - burstStartMillis < PAUSES_MILLIS_MAX;
    }

    synchronized void add(ReplicaId replica) {
        queued.add(replica);
    }

    /** Forgets a replica, and returns whether it has ever been started. */
    synchronized boolean remove(ReplicaId replica) {
        queued.remove(replica);
        openingSinceMillis.remove(replica);
        return started.remove(replica);
    }

    /** Returns whether all replicas have started. */
    synchronized boolean isEmpty() {
        return queued.isEmpty() && started.containsAll(openingSinceMillis.keySet());
    }

    /** Returns whether a replica waits for its turn, and nothing else has started it. */
    synchronized boolean isWaiting(ReplicaId replica) {
        return !started.contains(replica) && queued.contains(replica);
    }

    /** Records that a replica runs or is passive, and so takes no place. */
    synchronized void onStarted(ReplicaId replica) {
        started.add(replica);
    }

    /** Frees the place of a replica that has found its leader. */
    public synchronized void onLeaderKnown(ReplicaId replica) {
        if (openingSinceMillis.remove(replica) != null) {
            places += GROWTH_PER_LEADER;
        }
    }

    /** @param open opens a replica without blocking, or returns false if none can be opened yet */
    synchronized void openNext(long nowMillis, Predicate<ReplicaId> open) {
        // The shard drops a request to open, for example while a new data directory is not registered yet. A quiesced
        // leader sends nothing that would start the replica, so the request must be repeated.
        openingSinceMillis.forEach((replica, since) -> {
            if (nowMillis - since >= OPENING_MILLIS_MAX && !started.contains(replica)) {
                queued.add(replica);
            }
        });
        int before = openingSinceMillis.size();
        openingSinceMillis.values().removeIf(since -> nowMillis - since >= OPENING_MILLIS_MAX);
        // Replicas that only wait cost no CPU time, so the limit doubles.
        places = Math.min(OPENING_MAX, places + before - openingSinceMillis.size());
        while (!queued.isEmpty() && openingSinceMillis.size() < (int) places && open.test(queued.first())) {
            ReplicaId replica = queued.pollFirst();
            if (!started.contains(replica)) {
                openingSinceMillis.put(replica, nowMillis);
            }
        }
    }
}
