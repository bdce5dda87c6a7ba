package io.millrace.cli.mirror;

import io.millrace.cli.mirror.CopyProgress.Sample;
import io.millrace.cli.mirror.state.StateCopier;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.StandbyAdmin.TopicIdentity;
import io.millrace.protocol.standby.ClusterRole.Peer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.BiFunction;
import java.util.function.Supplier;
import java.util.stream.Collectors;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

/**
 * A {@link Mirror} that keeps a standby up to date. While it follows, the caller's thread copies records, a second one
 * samples the primary, and a third copies the other state, so that their round trips delay no record. A promotion runs
 * the same steps on one thread. Unusable after an exception.
 */
final class StandbySession implements Mirror.Standby, AutoCloseable {
    static final String RECORDS = "records";

    private static final Duration INTERVAL = Duration.ofSeconds(1);
    private static final long REFRESH_MILLIS = 5_000;
    private static final int CATCH_UP_ROUNDS_MAX = 10;
    private static final String TOMBSTONE_MILLIS_DEFAULT = "86400000";

    /**
     * A snapshot of the primary's groups, queues and other state.
     *
     * @param exportedMillis when the export began. The snapshot has all earlier changes, so its age counts from then.
     * @param millis the full import needs all records from before this time
     * @param before the end offsets that were read just before the export
     * @param importer takes the ends of the copies, and whether they have all those records
     */
    private record State(
            long exportedMillis,
            long millis,
            Sample before,
            BiFunction<Map<TopicPartition, Long>, Boolean, List<String>> importer) {}

    private record Observation(Sample sample, Map<TopicPartition, Long> starts) {}

    private final CopierLease lease;
    private final CopyProgress progress;
    private final SourceCluster source;
    private final @Nullable MillraceClient primary;
    private final @Nullable StateCopier stateCopier;
    private final Mirror mirror;
    private final Duration timeout;
    private final Console console;
    private final ExecutorService background = Executors.newCachedThreadPool();
    private final AtomicReference<@Nullable Observation> observed = new AtomicReference<>();
    private final AtomicReference<@Nullable CliException> wrongSource = new AtomicReference<>();

    /** For each compacted partition, a wall-clock time at which its copy was complete or empty. */
    private final Map<TopicPartition, Long> syncedMillis = new HashMap<>();

    private Set<String> recopied = Set.of();
    private long refreshedMillis;

    /** The oldest export that waits for its records. Only the thread that copies the state uses it. */
    private @Nullable State waiting;

    /** @param primary null if it is a Kafka */
    StandbySession(
            CopierLease lease,
            @Nullable MillraceClient primary,
            MillraceClient target,
            MirrorOptions options,
            ClientCommand command) {
        this.lease = lease;
        this.progress = lease.progress;
        this.primary = primary;
        this.timeout = command.timeout();
        this.console = command.console;
        var schemas = options.registry == null ? null : new SchemaCopier(options.registry, target, options, timeout);
        this.source = new SourceCluster(options, timeout);
        this.mirror = new Mirror(source, target, schemas, options, console, this);
        this.stateCopier = primary == null ? null : new StateCopier(primary, target, mirror.ledger());
    }

    /** Copies until the lease is lost. It first deletes the copies of {@code recopy}, and empties that set. */
    void follow(Set<String> recopy) {
        recopied = recopy;
        apply(observe(), true);
        recopy.clear();
        repeat("primary", () -> {
            Observation next = observe();
            observed.set(next);
            return next.sample().offlineTopics().stream()
                    .map(topic -> "topic '" + topic + "' has a partition without a leader in the primary")
                    .toList();
        });
        repeat("state", this::copyState);
        while (!lease.isLost()) {
            if (mirror.positions().isEmpty()) {
                sleep(Duration.ofMillis(100));
            } else {
                mirror.copyFor(Duration.ofMillis(100), () -> false);
            }
            progress.onCopied(mirror.positions(), source.takeTransactional());
            Observation next = observed.getAndSet(null);
            CliException refusal = wrongSource.get();
            if (refusal != null) {
                throw refusal;
            } else if (next != null) {
                boolean isDue = nowMillis() - refreshedMillis >= REFRESH_MILLIS;
                lease.attempt(RECORDS, mirror::problems);
                apply(
                        next,
                        isDue
                                || !next.sample()
                                        .topics()
                                        .equals(progress.latest().topics()));
                if (isDue) {
                    mirror.copyStartOffsets(next.starts());
                    console.report(Text.count(mirror.positions().size(), "partition", "partitions") + ", lag "
                            + lease.report().lagRecords() + "\n");
                }
            }
        }
    }

    private void repeat(String activity, Supplier<List<String>> work) {
        var unused = background.submit(() -> {
            while (!background.isShutdown()) {
                lease.attempt(activity, work);
                sleep(INTERVAL);
            }
        });
    }

    private Observation observe() {
        Map<TopicPartition, Long> copied = progress.copiedEnds(progress.latest());
        long millis = nowMillis();
        Map<String, SourceCluster.Topic> topics = mirror.listTopics();
        Set<TopicPartition> partitions = topics.values().stream()
                .flatMap(topic ->
                        topic.allPartitions().filter(it -> !topic.offline().contains(it.partition())))
                .collect(Collectors.toSet());
        var starts = CompletableFuture.supplyAsync(() -> source.startOffsets(partitions), background);
        var observation =
                new Observation(new Sample(millis, copied, topics, source.highWatermarks(partitions)), starts.join());
        // Checked last. An empty cluster at the primary's address must not cause the deletion of all copies.
        try {
            Peer found = new Peer(source.clusterId(), lease.role.peer().address());
            Switchover.checkSource(lease.role, found, lease.role);
            if (primary != null) {
                Switchover.checkSource(
                        lease.role, found, primary.standby().status().role());
            }
        } catch (CliException e) {
            wrongSource.set(e);
            throw e;
        }
        return observation;
    }

    private void apply(Observation observation, boolean refreshes) {
        Sample previous = progress.latest();
        if (refreshes) {
            mirror.refresh(Lineage.originOf(lease.role), observation.sample().topics());
            refreshedMillis = nowMillis();
            updateSyncedTimes(previous);
        }
        progress.add(observation.sample(), mirror.positions());
    }

    /** The oldest time is stored for the next copier, which cannot know for how long none has run. */
    private void updateSyncedTimes(Sample sample) {
        long now = System.currentTimeMillis();
        String text = mirror.ledger().get(Lineage.SYNCED);
        long stored = text.isEmpty() ? now : Long.parseLong(text);
        long tombstoneMillisMin = Long.parseLong(TOMBSTONE_MILLIS_DEFAULT);
        syncedMillis
                .keySet()
                .removeIf(it -> !mirror.positions().containsKey(it)
                        || !mirror.topicOf(it).isCompacted());
        for (var copy : mirror.positions().entrySet()) {
            TopicPartition partition = copy.getKey();
            if (mirror.topicOf(partition).isCompacted()) {
                tombstoneMillisMin = Math.min(tombstoneMillisMin, tombstoneMillis(partition));
                syncedMillis.putIfAbsent(partition, stored);
                if (copy.getValue() == 0) {
                    syncedMillis.put(partition, now);
                } else if (copy.getValue() >= sample.ends().getOrDefault(partition, Long.MAX_VALUE)) {
                    syncedMillis.put(partition, now - (nowMillis() - sample.millis()));
                }
            }
        }
        long oldest = syncedMillis.values().stream().reduce(now, Math::min);
        if (text.isEmpty() || Math.abs(oldest - stored) > tombstoneMillisMin / 20) {
            mirror.ledger().put(List.of(Lineage.SYNCED), Long.toString(oldest));
        }
    }

    /** The synced times are a refresh old even without any lag, so a shorter retention cannot be checked. */
    private long tombstoneMillis(TopicPartition partition) {
        String setting =
                mirror.topicOf(partition).settings().getOrDefault("delete.retention.ms", TOMBSTONE_MILLIS_DEFAULT);
        return Math.max(3 * REFRESH_MILLIS, Long.parseLong(setting));
    }

    @Override
    public void beforeWrite(Map<TopicPartition, SourceCluster.Chunk> chunks) {
        long now = System.currentTimeMillis();
        chunks.forEach((partition, chunk) -> {
            boolean hasGap = chunk.nextOffset() - mirror.positionOf(partition)
                    > chunk.records().size();
            if (hasGap && now - syncedMillis.getOrDefault(partition, now) > tombstoneMillis(partition)) {
                mirror.addDoubt(
                        partition.topic(),
                        "may have deleted keys, because it lagged for longer than delete.retention.ms");
            }
        });
        if (stateCopier != null) {
            stateCopier.copySchemasOf(chunks.values().stream()
                    .flatMap(chunk -> chunk.records().stream())
                    .toList());
        }
    }

    /** A listing can be stale or filtered by ACLs, so a deletion is confirmed. */
    @Override
    public boolean isObsolete(String topic, String sourceId, Map<String, SourceCluster.Topic> listed) {
        SourceCluster.Topic current = listed.get(topic);
        if (current != null && current.id().equals(sourceId)) {
            return recopied.contains(topic);
        }
        return primary == null
                ? source.isDeleted(topic, sourceId)
                : primary.standby().describe().topics().stream()
                        .noneMatch(it -> Lineage.topicId(it).equals(sourceId));
    }

    /** Returns the problems of the early import. Those of the full import stay until the next one. */
    private List<String> copyState() {
        State ready = waiting;
        if (ready != null && progress.hasRecordsOf(ready.millis())) {
            waiting = null;
            lease.attempt("positions", () -> importState(ready, progress.copiedEnds(ready.before())));
        }
        State exported = exportState();
        List<String> problems = exported.importer().apply(progress.copiedEnds(exported.before()), false);
        waiting = Objects.requireNonNullElse(waiting, afterEarlyImport(exported));
        return problems;
    }

    /** The early import omits the scheduled messages that were delivered meanwhile, so their records are needed too. */
    private State afterEarlyImport(State state) {
        return new State(state.exportedMillis(), nowMillis(), state.before(), state.importer());
    }

    private List<String> importState(State state, Map<TopicPartition, Long> ends) {
        List<String> problems = state.importer().apply(ends, true);
        progress.onStateCopied(state.exportedMillis());
        return problems;
    }

    private State exportState() {
        long exportedMillis = nowMillis();
        Sample before = progress.latest();
        StateCopier copier = stateCopier;
        if (copier == null) {
            var groups = mirror.exportGroups();
            return new State(
                    exportedMillis,
                    nowMillis(),
                    before,
                    (ends, complete) -> mirror.copyGroups(groups, ends, !complete));
        }
        var snapshot = copier.export();
        return new State(exportedMillis, nowMillis(), before, (ends, complete) -> {
            var converted = ends.entrySet().stream()
                    .collect(Collectors.toMap(it -> Mirror.convert(it.getKey()), Map.Entry::getValue));
            return complete ? copier.importAll(snapshot, converted) : copier.importEarly(snapshot, converted);
        });
    }

    /** Rehearses a drain while the primary still accepts writes, until little is left. Returns the problems. */
    List<String> catchUp() {
        apply(observe(), true);
        State state = exportState();
        List<String> problems = new ArrayList<>(state.importer().apply(mirror.positions(), false));
        state = afterEarlyImport(state);
        copyStableRecords();
        progress.onCopied(mirror.positions(), source.takeTransactional());
        if (progress.hasRecordsOf(state.millis())) { // An open transaction can prevent that.
            problems.addAll(importState(state, progress.copiedEnds(state.before())));
        }
        for (int round = 0;
                round < CATCH_UP_ROUNDS_MAX && nowMillis() - progress.latest().millis() > 2 * INTERVAL.toMillis();
                round++) {
            copyStableRecords();
        }
        problems.addAll(mirror.problems());
        return problems;
    }

    private void copyStableRecords() {
        Observation observation = observe();
        apply(observation, true);
        mirror.copyUntil(source.lastStableOffsets(mirror.positions().keySet()), timeout);
        mirror.copyStartOffsets(observation.starts());
    }

    /** Copies everything from a sealed primary. Throws if a record is missing, and returns all other problems. */
    List<String> drain(List<TopicIdentity> topics, Map<io.millrace.protocol.TopicPartition, Long> sealed) {
        CompletableFuture<State> state = CompletableFuture.supplyAsync(this::exportState, background);
        Map<TopicPartition, Long> ends = new HashMap<>();
        sealed.forEach((it, end) -> ends.put(new TopicPartition(it.topic(), it.partition()), end));
        var sample = new Sample(nowMillis(), Map.of(), mirror.listTopics(), ends);
        Switchover.refuseIf(
                topics.stream().anyMatch(it -> !sample.idOf(it.name()).equals(Lineage.topicId(it))),
                "the primary's topics have just changed; repeat the command");
        apply(new Observation(sample, Map.of()), true);
        return finish(ends, state.join());
    }

    /** Like {@link #drain}, for a Kafka. It cannot be sealed, so its logs must not grow for a while. */
    List<String> drainIdle() {
        Observation first = observe();
        sleep(INTERVAL.multipliedBy(3));
        apply(observe(), true);
        mirror.checkSourceIsIdle(first.sample().ends());
        List<String> problems = finish(first.sample().ends(), exportState());
        mirror.checkSourceIsIdle(first.sample().ends());
        return problems;
    }

    private List<String> finish(Map<TopicPartition, Long> ends, State state) {
        Switchover.refuseIf(
                !mirror.positions().keySet().equals(ends.keySet()),
                "the two clusters have different partitions; " + String.join("; ", mirror.problems()));
        mirror.copyUntil(ends, timeout);
        Switchover.refuseIf(
                !mirror.positions().equals(ends), "the primary has accepted further records; repeat the command");
        List<String> problems = new ArrayList<>(state.importer().apply(ends, false));
        problems.addAll(importState(state, ends));
        problems.addAll(mirror.problems());
        return problems;
    }

    static long nowMillis() {
        return TimeUnit.NANOSECONDS.toMillis(System.nanoTime());
    }

    static void sleep(Duration duration) {
        try {
            Thread.sleep(duration.toMillis());
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
            throw new CliException("interrupted");
        }
    }

    /** A thread may still be in a call. The next session has another version of the role, which fences it. */
    @Override
    public void close() {
        background.shutdownNow();
        mirror.close();
        source.close();
    }
}
