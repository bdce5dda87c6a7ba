package io.millrace.requests.metrics;

import com.google.common.collect.Iterables;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.function.LongSupplier;
import java.util.stream.Stream;

/**
 * The latest samples of the share groups that this broker coordinates (docs/dev/queues.md#metrics). Only scrapes cause
 * any work. Thread-safe.
 *
 * <p>A limited number of groups are <i>named</i>: they have series of their own. A <i>round</i> samples all of those,
 * and the next few of the others, so its cost does not grow with the number of groups.
 */
final class QueueSampler {
    static final int OTHERS_PER_ROUND = 300;

    private static final int SAMPLES_IN_FLIGHT = 16;

    /** However often the broker is scraped, rounds take about a tenth of its time at most, unless they are slow. */
    private static final int PAUSE_FACTOR = 10;

    private static final long PAUSE_MILLIS_MAX = 5_000;

    /** The groups and their samples. */
    interface Source {
        NavigableSet<String> groups();

        /** Fails or returns empty if the group cannot be measured now. Must not throw. */
        CompletionStage<Optional<QueueFigures>> sample(String group);
    }

    /** @param others the sum over the groups that are not named; empty if there is none */
    record Report(Map<String, QueueFigures> named, Optional<QueueFigures.Levels> others) {}

    private final Source source;
    private final int namedMax;
    private final LongSupplier clockMillis;
    private final Map<String, QueueFigures> samples = new ConcurrentHashMap<>();

    // Guarded by this.
    private Set<String> named = Set.of();
    private String lastOther = "";
    private CompletableFuture<Void> round = CompletableFuture.completedFuture(null);
    private long nextRoundMillis = Long.MIN_VALUE;

    /** @param clockMillis a monotonic clock */
    QueueSampler(Source source, int namedMax, LongSupplier clockMillis) {
        this.source = source;
        this.namedMax = namedMax;
        this.clockMillis = clockMillis;
    }

    /** Starts a round if one is due. Returns a stage that completes when no round is in progress, and never fails. */
    synchronized CompletableFuture<Void> refresh() {
        long startMillis = clockMillis.getAsLong();
        if (round.isDone() && startMillis >= nextRoundMillis) {
            Queue<String> pending = new ConcurrentLinkedQueue<>(nextGroups());
            round = CompletableFuture.allOf(
                            Stream.generate(() -> sampleAll(pending).toCompletableFuture())
                                    .limit(SAMPLES_IN_FLIGHT)
                                    .toArray(CompletableFuture<?>[]::new))
                    .thenRun(() -> pauseAfter(startMillis));
        }
        return round.copy();
    }

    private synchronized void pauseAfter(long startMillis) {
        long nowMillis = clockMillis.getAsLong();
        nextRoundMillis = nowMillis + Math.min(PAUSE_FACTOR * (nowMillis - startMillis), PAUSE_MILLIS_MAX);
    }

    private List<String> nextGroups() {
        NavigableSet<String> groups = source.groups();
        List<String> next =
                new ArrayList<>(named.stream().filter(groups::contains).toList());
        // The free series are filled in one round, so that a broker with few groups reports all of them at once.
        int size = namedMax + OTHERS_PER_ROUND;
        for (String group : Iterables.concat(groups.tailSet(lastOther, false), groups.headSet(lastOther, true))) {
            if (next.size() < size && !named.contains(group)) {
                next.add(group);
                lastOther = group;
            }
        }
        return next;
    }

    private CompletionStage<Void> sampleAll(Queue<String> pending) {
        String group = pending.poll();
        if (group == null) {
            return CompletableFuture.completedFuture(null);
        }
        return source.sample(group)
                .exceptionally(unavailable -> Optional.empty())
                .thenCompose(sample -> {
                    sample.ifPresentOrElse(found -> samples.put(group, found), () -> samples.remove(group));
                    return sampleAll(pending);
                });
    }

    /**
     * Returns the latest samples of the groups that this broker coordinates now. A named group stays named, except that
     * an idle one gives way to a group with messages or workers.
     */
    synchronized Report report() {
        samples.keySet().retainAll(source.groups());
        Map<String, QueueFigures> others = new HashMap<>(samples);
        Map<String, QueueFigures> chosen = new HashMap<>();
        Set<String> before = named;
        others.entrySet().stream()
                .filter(group -> !group.getKey().equals(TopicMeters.OTHER))
                .sorted(Comparator.comparing((Map.Entry<String, QueueFigures> group) ->
                                group.getValue().levels().isIdle())
                        .thenComparing(group -> !before.contains(group.getKey()))
                        .thenComparing(Map.Entry::getKey))
                .limit(namedMax)
                .forEach(group -> chosen.put(group.getKey(), group.getValue()));
        named = chosen.keySet();
        others.keySet().removeAll(named);
        return new Report(
                chosen, others.values().stream().map(QueueFigures::levels).reduce(QueueFigures.Levels::plus));
    }
}
