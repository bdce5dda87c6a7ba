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
import java.util.function.Predicate;
import java.util.stream.Collectors;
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

    /** A named group has no series while its sample is older. It is longer than any usual interval between scrapes. */
    private static final long SAMPLE_AGE_MILLIS_MAX = 180_000;

    /** The groups and their samples. */
    interface Source {
        NavigableSet<String> groups();

        /** Fails or returns empty if the group cannot be measured now. Must not throw. */
        CompletionStage<Optional<QueueFigures>> sample(String group);
    }

    /**
     * The figures for one scrape.
     *
     * @param named omits the groups without a recent and complete sample
     * @param others the sum over the groups that are not named; empty if there is none, or one could not be measured
     */
    record Report(Map<String, QueueFigures> named, Optional<QueueFigures.Levels> others) {}

    /** @param figures empty if the group could not be measured */
    private record Sample(Optional<QueueFigures> figures, long atMillis) {}

    private final Source source;
    private final int namedMax;
    private final LongSupplier clockMillis;
    private final Map<String, Sample> samples = new ConcurrentHashMap<>();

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
                    samples.put(group, new Sample(sample, clockMillis.getAsLong()));
                    return sampleAll(pending);
                });
    }

    /**
     * Returns the latest samples of the groups that this broker coordinates now. A named group stays named, except that
     * an idle one gives way to a group with messages or workers. One that cannot be measured keeps its place.
     */
    synchronized Report report() {
        samples.keySet().retainAll(source.groups());
        Map<String, Sample> latest = new HashMap<>(samples);
        Set<String> before = named;
        Predicate<Map.Entry<String, Sample>> isIdle = group -> group.getValue()
                .figures()
                .map(figures -> figures.levels().isIdle())
                .orElse(!before.contains(group.getKey()));
        named = latest.entrySet().stream()
                .filter(group -> !group.getKey().equals(TopicMeters.OTHER))
                .sorted(Comparator.<Map.Entry<String, Sample>, Boolean>comparing(isIdle::test)
                        .thenComparing(group -> !before.contains(group.getKey()))
                        .thenComparing(Map.Entry::getKey))
                .limit(namedMax)
                .map(Map.Entry::getKey)
                .collect(Collectors.toSet());

        long nowMillis = clockMillis.getAsLong();
        Map<String, QueueFigures> reported = new HashMap<>();
        List<Optional<QueueFigures>> others = new ArrayList<>();
        latest.forEach((group, sample) -> {
            if (!named.contains(group)) {
                others.add(sample.figures());
            } else if (nowMillis - sample.atMillis() <= SAMPLE_AGE_MILLIS_MAX) {
                sample.figures().ifPresent(figures -> reported.put(group, figures));
            }
        });
        return new Report(
                reported,
                others.contains(Optional.<QueueFigures>empty())
                        ? Optional.empty()
                        : others.stream().map(it -> it.orElseThrow().levels()).reduce(QueueFigures.Levels::plus));
    }
}
