package io.millrace.cli.mirror;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.BackupAdmin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.producer.PartitionImporter;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.security.Acl;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.apache.kafka.clients.consumer.LogTruncationException;
import org.apache.kafka.clients.consumer.OffsetOutOfRangeException;
import org.apache.kafka.common.TopicPartition;
import org.jspecify.annotations.Nullable;

/**
 * One session of the mirror. Its only progress is the end offset of each target partition, and each write is conditional
 * on that offset. It can therefore be killed at any time. Not thread-safe, and unusable after an exception.
 */
final class Mirror implements AutoCloseable {
    private static final Duration REFRESH_INTERVAL = Duration.ofSeconds(5);
    private static final int VERIFIED_KEYS_MAX = 2_000_000;

    /**
     * What a standby adds. With it, a problem stops only its own topic or partition, which each refresh tries again.
     */
    interface Standby {
        /** Returns whether a copy must be deleted, given the source's topics of the latest listing. */
        boolean isObsolete(String topic, String sourceId, Map<String, SourceCluster.Topic> listed);

        void beforeWrite(Map<TopicPartition, SourceCluster.Chunk> chunks);
    }

    private final @Nullable Standby standby;
    private final MirrorLedger ledger;
    private final List<String> topicProblems = new ArrayList<>();
    private final Map<TopicPartition, Long> appliedStarts = new ConcurrentHashMap<>();
    private final SourceCluster source;
    private final MillraceClient target;
    private final MirrorOptions options;
    private final Console console;
    private final MirroredTopics copies;
    private final GroupOffsetCopier groups;
    private final @Nullable SchemaCopier schemas;
    private final ExecutorService writers = Executors.newFixedThreadPool(32);
    private final Map<String, SourceCluster.Topic> topics = new TreeMap<>();
    private final Map<TopicPartition, Long> positions = new ConcurrentSkipListMap<>(
            Comparator.comparing(TopicPartition::topic).thenComparing(TopicPartition::partition));
    private final Set<String> warnings = ConcurrentHashMap.newKeySet();

    /** The partitions that have stopped at a record that the target refuses, with the reasons. */
    private final Map<TopicPartition, String> stopped = new ConcurrentHashMap<>();

    /** The source's high watermarks before the last schema copy, which therefore covers all records below them. */
    private Map<TopicPartition, Long> coveredEnds = Map.of();

    private long copiedRecords;

    Mirror(
            SourceCluster source,
            MillraceClient target,
            @Nullable SchemaCopier schemas,
            MirrorOptions options,
            Console console,
            @Nullable Standby standby) {
        this.standby = standby;
        this.ledger = new MirrorLedger(target);
        this.source = source;
        this.target = target;
        this.schemas = schemas;
        this.options = options;
        this.console = console;
        this.copies = new MirroredTopics(target, ledger, standby != null, options.replicationFactor, this::warn);
        this.groups = new GroupOffsetCopier(target);
    }

    /** Copies new topics, partitions and settings. A topic that the source has deleted stays in the target. */
    void refresh() {
        String clusterId = source.clusterId();
        if (clusterId.equals(target.admin().describeCluster().clusterId())) {
            throw new CliException(
                    "the source and the target are the same cluster; name the target with --bootstrap-server");
        }
        refresh(clusterId, listTopics());
    }

    /** Returns the selected topics by name. Any thread may call it. */
    Map<String, SourceCluster.Topic> listTopics() {
        Map<String, SourceCluster.Topic> listed = new TreeMap<>();
        for (SourceCluster.Topic topic :
                source.topics(options.topics.asMatchPredicate().and(name -> !name.equals(MirrorLedger.TOPIC)))) {
            if (TopicName.isInternal(topic.name())) {
                warn("topic '" + topic.name() + "' is not copied, because its name is reserved for an internal topic");
            } else {
                listed.put(topic.name(), topic);
            }
        }
        return listed;
    }

    /** @param origin names the source in the ledger */
    void refresh(String origin, Map<String, SourceCluster.Topic> listed) {
        copies.reload();
        topics.clear();
        topicProblems.clear();
        Standby rules = standby;
        Set<String> deleted =
                rules == null ? Set.of() : copies.deleteIf(origin, (name, id) -> rules.isObsolete(name, id, listed));
        deleted.forEach(name -> console.report("deleted the copy of topic " + name + "\n"));
        appliedStarts.keySet().removeIf(partition -> deleted.contains(partition.topic()));
        listed.values().forEach(topic -> prepare(origin, topic));
        copyAcls(origin, standby != null);
        if (standby != null) {
            copies.copiesOf(origin, name -> !listed.containsKey(name))
                    .forEach(
                            name -> topicProblems.add("the source does not list topic '" + name + "'; check --topics"));
        } else if (topics.isEmpty()) {
            throw new CliException("the source has no topic to copy; check --topics and the rights in --from-config");
        }
        Set<TopicPartition> added = new HashSet<>();
        topics.values().forEach(topic -> topic.allPartitions().forEach(added::add));
        boolean removed = positions.keySet().removeIf(it -> !added.contains(it) || deleted.contains(it.topic()));
        stopped.keySet().retainAll(added);
        added.removeAll(positions.keySet());
        if (standby != null) {
            added.addAll(stopped.keySet());
            stopped.clear();
        }
        if (removed || !added.isEmpty()) {
            resume(added);
        }
        copySchemas();
    }

    private void prepare(String origin, SourceCluster.Topic topic) {
        try {
            if (copies.prepare(origin, topic)) {
                topics.put(topic.name(), topic);
            } else {
                warn("topic '" + topic.name() + "' has been cut over, and is no longer copied");
            }
        } catch (CliException | MillraceException e) {
            if (standby == null || (e instanceof MillraceException failure && failure.isRetriable())) {
                throw e;
            }
            topicProblems.add("cannot copy topic '" + topic.name() + "': " + e.getMessage());
        }
    }

    private void copyAcls(String clusterId, boolean writable) {
        if (options.acls) {
            Set<String> names = copies.copiesOf(clusterId, options.topics.asMatchPredicate());
            Set<Acl> rules = AclTranslator.translate(source.acls(), names, this::warn);
            new AclCopier(target.security(), ledger, clusterId)
                    .copy(writable ? rules : AclTranslator.readOnly(rules), names, console::report);
        }
    }

    private void copySchemas() {
        if (schemas != null) {
            Map<TopicPartition, Long> ends = source.highWatermarks(positions.keySet());
            if (schemas.copy(this::warn)) {
                coveredEnds = ends;
                source.resumeAll();
                source.pause(stopped.keySet());
            }
        }
    }

    /** Routes and filters skip a record with an unknown schema, so its partition waits for the next schema copy. */
    private SourceCluster.Chunk untilMissingSchema(TopicPartition partition, SourceCluster.Chunk chunk) {
        long covered = coveredEnds.getOrDefault(partition, 0L);
        for (int i = 0; schemas != null && i < chunk.records().size(); i++) {
            var record = chunk.records().get(i);
            if (record.offset() >= covered && schemas.lacksSchemaOf(record)) {
                return source.pauseAt(partition, chunk, i);
            }
        }
        return chunk;
    }

    private void resume(Set<TopicPartition> partitions) {
        // The copies are read first, because an earlier copier may still extend them.
        Map<TopicPartition, BackupAdmin.LogBounds> copied = new ConcurrentHashMap<>();
        inParallel(
                partitions, partition -> copied.put(partition, target.backups().bounds(convert(partition))));
        Set<TopicPartition> online = new HashSet<>(partitions);
        online.removeIf(it -> standby != null && topicOf(it).offline().contains(it.partition()));
        Map<TopicPartition, Long> ends = source.highWatermarks(online);
        Map<TopicPartition, Long> starts = source.startOffsets(online);
        Map<TopicPartition, Long> lastOffsets = new HashMap<>();
        copied.forEach((partition, bounds) -> {
            long start = starts.getOrDefault(partition, 0L);
            long position = bounds.highWatermark();
            boolean hasRecords = bounds.start() < position;
            if (!online.contains(partition)) {
                stopped.put(partition, partition + " has no leader in the primary");
            } else if (position > ends.getOrDefault(partition, 0L)) {
                onDifference(partition, position - 1);
            } else if (position < start) {
                skip(partition, position, start, hasRecords);
            } else if (hasRecords && position > start) {
                lastOffsets.put(partition, position - 1);
            }
            positions.put(partition, Math.max(position, start));
        });
        Map<TopicPartition, List<StoredRecord>> last = source.readAt(lastOffsets);
        inParallel(last.keySet(), partition -> checkLastRecord(partition, last.getOrDefault(partition, List.of())));
        source.seek(positions);
        source.pause(stopped.keySet());
    }

    private void checkLastRecord(TopicPartition partition, List<StoredRecord> expected) {
        long end = positionOf(partition);
        RangeChecksum original = RangeChecksum.ofAll(expected::forEach, false);
        RangeChecksum copy = RangeChecksum.ofAll(targetRange(partition, end - 1, end), false);
        if (!original.equals(copy) && !(isCompacted(partition) && original.records() != copy.records())) {
            onDifference(partition, end - 1);
            addDoubt(partition.topic(), "has records that the primary has lost");
        }
    }

    private void onDifference(TopicPartition partition, long offset) {
        String problem = partition + " differs from the source at offset " + offset;
        if (standby == null) {
            throw new CliException(problem + ": a client has written to the copy, or the source has "
                    + "lost records. Delete the copy to start again");
        }
        stopped.put(partition, problem + recopyHint(partition.topic()));
    }

    /** Records that a copy may differ from its source. A failback then assumes that they have nothing in common. */
    void addDoubt(String topic, String reason) {
        String key = Lineage.DOUBT + copies.uuidOf(topic);
        if (ledger.get(key).isEmpty()) {
            ledger.put(List.of(key), "the copy of topic '" + topic + "' " + reason + recopyHint(topic));
        }
    }

    private static String recopyHint(String topic) {
        return "; run 'millrace standby start --recopy " + topic + "'";
    }

    /** Returns why topics or partitions are not copied, or may differ from their sources. */
    List<String> problems() {
        var doubts = topics.keySet().stream().map(name -> ledger.get(Lineage.DOUBT + copies.uuidOf(name)));
        return Stream.of(topicProblems.stream(), stopped.values().stream(), doubts)
                .flatMap(all -> all)
                .filter(problem -> !problem.isEmpty())
                .toList();
    }

    /**
     * Deletes the records that the source has deleted. Kafka Streams, for example, relies on that instead of retention.
     */
    void copyStartOffsets(Map<TopicPartition, Long> starts) {
        inParallel(positions.keySet(), partition -> {
            long start = Math.min(starts.getOrDefault(partition, 0L), positionOf(partition));
            if (start > appliedStarts.getOrDefault(partition, 0L)
                    && !onlyCompacts(partition)
                    && !stopped.containsKey(partition)) {
                target.admin().deleteRecords(partition.topic(), partition.partition(), start);
                appliedStarts.put(partition, start);
            }
        });
    }

    private void inParallel(Set<TopicPartition> partitions, Consumer<TopicPartition> action) {
        CompletableFuture.allOf(partitions.stream()
                        .map(partition -> CompletableFuture.runAsync(() -> action.accept(partition), writers))
                        .toArray(CompletableFuture<?>[]::new))
                .join();
    }

    private void skip(TopicPartition partition, long position, long start, boolean hasRecords) {
        if (position > 0) {
            String loss = "the source has deleted offsets " + position + " to " + (start - 1) + " of " + partition
                    + " before they were copied";
            if (!options.skipDeleted) {
                throw new CliException(loss + ". Use --skip-deleted to continue without them");
            }
            console.warn(List.of(loss));
        }
        importer(partition).append(position, List.of(), start);
        if (!hasRecords && !isCompacted(partition)) {
            target.admin().deleteRecords(partition.topic(), partition.partition(), start);
        }
    }

    /** Copies until an exception occurs. */
    void follow() {
        while (true) {
            copyFor(REFRESH_INTERVAL, () -> false);
            refresh();
            copyGroups();
            reportLag(source.highWatermarks(positions.keySet()));
        }
    }

    /** Returns whether any partition has advanced. */
    boolean copyFor(Duration duration, BooleanSupplier isDone) {
        boolean advanced = false;
        for (long start = System.nanoTime();
                System.nanoTime() - start < duration.toNanos() && !isDone.getAsBoolean(); ) {
            try {
                Map<TopicPartition, SourceCluster.Chunk> chunks = source.poll();
                write(chunks);
                advanced |= !chunks.isEmpty();
            } catch (LogTruncationException e) {
                if (standby == null) {
                    throw new CliException("the source has lost records of " + e.partitions()
                            + " that were already copied. Delete the copy to start again");
                }
                e.partitions().forEach(it -> addDoubt(it.topic(), "has records that the primary has lost"));
                resume(e.partitions());
            } catch (OffsetOutOfRangeException e) {
                resume(e.partitions());
            }
        }
        return advanced;
    }

    private void write(Map<TopicPartition, SourceCluster.Chunk> chunks) {
        chunks.keySet().removeAll(stopped.keySet()); // A new assignment ends their pause.
        chunks.replaceAll(this::untilMissingSchema);
        chunks.entrySet().removeIf(it -> it.getValue().nextOffset() == positionOf(it.getKey()));
        if (standby != null) {
            standby.beforeWrite(chunks);
        }
        inParallel(chunks.keySet(), it -> append(it, positionOf(it), Objects.requireNonNull(chunks.get(it))));
        chunks.forEach((partition, chunk) -> {
            if (!stopped.containsKey(partition)) {
                positions.put(partition, chunk.nextOffset());
                copiedRecords += chunk.records().size();
            }
        });
        source.pause(stopped.keySet());
        if (standby == null && stopped.size() == positions.size()) {
            checkNoneStopped();
        }
    }

    private void append(TopicPartition partition, long from, SourceCluster.Chunk chunk) {
        try {
            importer(partition).append(from, chunk.records(), chunk.codecs(), chunk.nextOffset());
        } catch (MillraceException e) {
            String problem = "cannot copy " + partition + " from offset " + from + ": " + e.getMessage();
            if (e.errorCode() == ErrorCode.ROLE_CHANGED) {
                throw e;
            } else if (standby != null && !e.isRetriable()) {
                stopped.put(partition, problem);
                return;
            } else if ("base_offset".equals(e.metadata().get("field"))) {
                throw new CliException(problem + ". Stop all other writers of the copy");
            } else if (e.errorCode() != ErrorCode.MESSAGE_TOO_LARGE && e.errorCode() != ErrorCode.INVALID_REQUEST) {
                throw e.isRetriable() ? e : new CliException(problem);
            }
            stopped.put(partition, problem);
        }
    }

    private void checkNoneStopped() {
        if (!stopped.isEmpty()) {
            throw new CliException(String.join("; ", stopped.values()));
        }
    }

    /** Copies the offsets, but never beyond the copied records. */
    private void copyGroups() {
        copyGroups(exportGroups(), positions, false).forEach(this::warn);
    }

    /** Returns the committed offsets by group. Any thread may call it. */
    Map<String, Map<TopicPartition, OffsetAndMetadata>> exportGroups() {
        return selectedGroups().stream().distinct().collect(Collectors.toMap(group -> group, source::committed));
    }

    /**
     * Writes exported offsets, up to the given ends, and returns the problems. One thread at a time may call it.
     *
     * @param onlyMissing whether to keep the offsets that the target has
     */
    List<String> copyGroups(
            Map<String, Map<TopicPartition, OffsetAndMetadata>> exported,
            Map<TopicPartition, Long> ends,
            boolean onlyMissing) {
        List<String> problems = new ArrayList<>();
        exported.forEach((group, committed) -> {
            var offsets = committed.entrySet().stream()
                    .filter(entry -> ends.containsKey(entry.getKey()))
                    .collect(Collectors.toMap(
                            entry -> convert(entry.getKey()),
                            entry -> new OffsetAndMetadata(
                                    Math.min(entry.getValue().offset(), ends.getOrDefault(entry.getKey(), 0L)),
                                    entry.getValue().metadata())));
            if (!groups.copy(group, onlyMissing ? groups.missing(group, offsets) : offsets)) {
                problems.add("the offsets of group '" + group + "' are not copied while it has members in the target");
            }
        });
        return problems;
    }

    static io.millrace.protocol.TopicPartition convert(TopicPartition partition) {
        return new io.millrace.protocol.TopicPartition(partition.topic(), partition.partition());
    }

    /** Returns a view of the ends of the copies. */
    Map<TopicPartition, Long> positions() {
        return Collections.unmodifiableMap(positions);
    }

    MirrorLedger ledger() {
        return ledger;
    }

    private Map<TopicPartition, Long> lags(Map<TopicPartition, Long> ends) {
        Map<TopicPartition, Long> lags = new HashMap<>(ends);
        lags.replaceAll((partition, end) -> end - positionOf(partition));
        lags.values().removeIf(lag -> lag <= 0);
        return lags;
    }

    private void reportLag(Map<TopicPartition, Long> ends) {
        console.warn(List.copyOf(stopped.values()));
        Map<TopicPartition, Long> lags = lags(ends);
        console.report(String.format(
                Locale.ROOT,
                "partitions %d, records copied %,d, lag %,d%s%n",
                positions.size(),
                copiedRecords,
                lags.values().stream().mapToLong(Long::longValue).sum(),
                lags.entrySet().stream()
                        .max(Map.Entry.comparingByValue())
                        .map(worst -> ", most in " + worst.getKey())
                        .orElse("")));
    }

    /** Copies up to these offsets, or throws if a partition has stopped or none advances within the timeout. */
    void copyUntil(Map<TopicPartition, Long> ends, Duration timeout) {
        BooleanSupplier isDone = () -> stopped.keySet().containsAll(lags(ends).keySet());
        while (!isDone.getAsBoolean()) {
            if (!copyFor(timeout, isDone)) {
                throw new CliException("cannot read to the end of " + lags(ends).keySet()
                        + ". The source has an open transaction, or is unavailable");
            }
            reportLag(ends);
        }
        checkNoneStopped();
    }

    /** Finishes the copy, or throws without marking any topic if it differs from the source. */
    void cutOver(Duration timeout) {
        Map<TopicPartition, Long> ends = source.highWatermarks(positions.keySet());
        copySchemas();
        copyUntil(ends, timeout);
        checkSourceIsIdle(ends);
        Map<TopicPartition, Long> starts = source.startOffsets(positions.keySet());
        List<TopicPartition> different = positions.keySet().stream()
                .filter(partition -> !verify(partition, starts.getOrDefault(partition, 0L)))
                .toList();
        if (!different.isEmpty()) {
            throw new CliException(
                    "the copies of " + different
                            + " differ from the source. Do not switch clients. Delete these topics in the target, and mirror them again");
        }
        refresh();
        copyGroups();
        checkSourceIsIdle(ends);
        if (!options.skipDeleted) {
            checkUnreadRecordsRemain();
        }
        if (schemas != null) {
            target.schemas().reserveIds(schemas.lastReservedId());
        }
        copyAcls(source.clusterId(), true);
        topics.values().forEach(copies::finish);
        console.report("all partitions match; the clients can now use the target\n");
    }

    /** The copy has other segments and sizes, so its retention can delete records that the source still has. */
    private void checkUnreadRecordsRemain() {
        Map<TopicPartition, Long> starts = source.startOffsets(positions.keySet());
        for (String group : selectedGroups()) {
            source.committed(group).forEach((partition, committed) -> {
                if (!starts.containsKey(partition)) {
                    return;
                }
                long from = Math.max(committed.offset(), starts.get(partition));
                source.read(partition, from, targetStart(partition), unread -> {
                    throw new CliException("the target has deleted offset " + unread.offset() + " of " + partition
                            + ", which group '" + group
                            + "' has not read. Let the group catch up in the source, or use --skip-deleted");
                });
            });
        }
    }

    private List<String> selectedGroups() {
        return source.groups().stream()
                .filter(options.groups.asMatchPredicate())
                .toList();
    }

    void checkSourceIsIdle(Map<TopicPartition, Long> ends) {
        Map<TopicPartition, Long> changed = new HashMap<>(source.highWatermarks(positions.keySet()));
        changed.entrySet().removeAll(ends.entrySet());
        if (!changed.isEmpty()) {
            throw new CliException("the source is still receiving writes to " + changed.keySet()
                    + ". Stop its producers, and try again");
        }
    }

    private boolean verify(TopicPartition partition, long sourceStart) {
        // A key whose tombstone was never copied can be anywhere in a copy that only compacts.
        long targetStart = targetStart(partition);
        long start = Math.max(sourceStart, targetStart);
        if (start > sourceStart) {
            warn("the target has already deleted offsets " + sourceStart + " to " + (start - 1) + " of " + partition
                    + ", which the source still has");
        }
        RangeChecksum original = checksum(partition, sourceRange(partition, start, positionOf(partition)));
        RangeChecksum copy = checksum(
                partition,
                targetRange(
                        partition,
                        onlyCompacts(partition) ? targetStart : start,
                        importer(partition).endOffset()));
        console.report(partition + ": " + original
                + (original.equals(copy) ? "" : " in the source, but " + copy + " in the target") + "\n");
        return original.equals(copy);
    }

    private RangeChecksum checksum(TopicPartition partition, RangeChecksum.Range range) {
        return isCompacted(partition)
                ? RangeChecksum.ofLatest(range, !options.ignoreTimestamps, VERIFIED_KEYS_MAX)
                : RangeChecksum.ofAll(range, !options.ignoreTimestamps);
    }

    private RangeChecksum.Range sourceRange(TopicPartition partition, long from, long until) {
        return visitor -> source.read(partition, from, until, visitor);
    }

    private RangeChecksum.Range targetRange(TopicPartition partition, long from, long until) {
        // A migrated copy has no transactions, so those of another writer count too. A former primary has its own.
        IsolationLevel isolation = standby == null ? IsolationLevel.READ_UNCOMMITTED : IsolationLevel.READ_COMMITTED;
        return visitor -> MirrorLedger.read(
                target.reader(partition.topic(), partition.partition()), from, until, isolation, visitor);
    }

    SourceCluster.Topic topicOf(TopicPartition partition) {
        return Objects.requireNonNull(topics.get(partition.topic()));
    }

    private boolean onlyCompacts(TopicPartition partition) {
        return "compact".equals(topicOf(partition).settings().get("cleanup.policy"));
    }

    private boolean isCompacted(TopicPartition partition) {
        return topicOf(partition).isCompacted();
    }

    long positionOf(TopicPartition partition) {
        return Objects.requireNonNull(positions.get(partition));
    }

    private long targetStart(TopicPartition partition) {
        return target.reader(partition.topic(), partition.partition())
                .offsets()
                .join()
                .earliest();
    }

    private PartitionImporter importer(TopicPartition partition) {
        return target.importer(partition.topic(), partition.partition());
    }

    private void warn(String warning) {
        if (warnings.add(warning)) {
            console.warn(List.of(warning));
        }
    }

    @Override
    public void close() {
        writers.shutdownNow();
    }
}
