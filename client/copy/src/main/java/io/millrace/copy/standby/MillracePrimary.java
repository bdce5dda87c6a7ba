package io.millrace.copy.standby;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.checkpoint.Checkpoints;
import io.millrace.copy.checkpoint.Checkpoints.Partition;
import io.millrace.copy.checkpoint.LogTail;
import io.millrace.copy.checkpoint.ScheduledMessages;
import io.millrace.copy.log.CopierStore;
import io.millrace.copy.log.LogBounds;
import io.millrace.copy.log.RecordSource;
import io.millrace.copy.log.RecordSource.Chunk;
import io.millrace.copy.log.RecordSource.MissingOffsetException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import java.time.Duration;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.ToLongFunction;

/** A Millrace as the primary of a standby. Its batches are copied as they are stored. */
final class MillracePrimary implements Primary, RecordSource {
    private static final Duration COMMIT_PAUSE_MAX = Duration.ofSeconds(5);

    private final MillraceClient client;
    private final MillraceClient standby;
    private final CopierStore store;
    private final CheckpointClient source;
    private final CheckpointClient target;
    private final RegistryCopier schemas;
    private final OpenTails tails;

    /**
     * For each kind of item, its versions in the primary and in the standby at the latest copy that had no problems.
     * The copy is skipped while both are unchanged.
     */
    private final Map<StateItem.Kind, List<Long>> comparedVersions = new EnumMap<>(StateItem.Kind.class);

    /** Whether the last checkpoint with a pause succeeded. */
    private boolean wasAvailable;
    /** How long the last checkpoint with a pause took to fail, or 0 if it succeeded. */
    private long failedMillis;

    private long nextPauseMillis = Long.MIN_VALUE;
    private List<String> pauseFailure = List.of();

    MillracePrimary(MillraceClient client, MillraceClient standby, CopierStore store) {
        this.client = client;
        this.standby = standby;
        this.store = store;
        this.source = new CheckpointClient(client);
        this.target = new CheckpointClient(standby);
        this.schemas = new RegistryCopier(source, target);
        this.tails = new OpenTails(partition -> LogTail.of(client, partition), OpenTails.BYTES_MAX);
    }

    @Override
    public RecordSource records() {
        return this;
    }

    @Override
    public boolean hasAtomicCheckpoints() {
        return true;
    }

    /**
     * Takes a checkpoint, and avoids commit pauses that are likely to be useless. While a partition has no leader, each
     * checkpoint would pause the primary's commits until the time limit, and then fail. At the start and after a
     * failure, this method therefore first takes a checkpoint without a pause. It pauses only if that one succeeds.
     */
    @Override
    public Checkpoint takeCheckpoint() {
        if (!wasAvailable) {
            Checkpoint probe = source.take(Duration.ZERO);
            if (probe.getUnavailableCount() > 0) {
                failedMillis = 0;
                return probe;
            } else if (Tasks.nowMillis() < nextPauseMillis) {
                return probe.toBuilder().addAllUnavailable(pauseFailure).build();
            }
        }
        long startedMillis = Tasks.nowMillis();
        wasAvailable = false;
        Checkpoint checkpoint = source.take(COMMIT_PAUSE_MAX, store.get(PartialCheckpoint.COMPLETE_VERSION));
        pauseFailure = checkpoint.getUnavailableList();
        wasAvailable = pauseFailure.isEmpty();
        // The probe above does not detect faults that fail only a checkpoint with a pause, such as a marker that cannot
        // be written. From the second failure in a row on, the next pause therefore waits for a multiple of the time
        // that the previous failure took.
        nextPauseMillis = Tasks.nowMillis() + StandbySession.WAIT_FACTOR * failedMillis;
        failedMillis = wasAvailable ? 0 : Tasks.nowMillis() - startedMillis;
        return checkpoint;
    }

    @Override
    public Checkpoint readLogs() {
        return source.readLogs();
    }

    @Override
    public Checkpoint copyAhead(
            Checkpoint checkpoint, Checkpoint standbyState, Set<String> topics, List<String> problems) {
        ifChanged(
                StateItem.Kind.SECURITY,
                checkpoint,
                standbyState,
                problems,
                new SecurityCopier(standby, store, problems)::copy);
        if (checkpoint.getUnavailableCount() > 0) {
            return checkpoint;
        }
        Checkpoints.requireAvailable(standbyState);
        ifChanged(
                StateItem.Kind.SCHEMAS,
                checkpoint,
                standbyState,
                problems,
                (wanted, current) -> problems.addAll(schemas.copy()));
        Set<String> withDeliveries = ConcurrentHashMap.newKeySet();
        Set<String> refusals = ConcurrentHashMap.newKeySet();
        Tasks.inParallel(
                ScheduledMessages.changedIn(checkpoint, standbyState),
                request -> Tasks.unlessRefused("scheduled messages", refusals, () -> {
                    String topic = ScheduledMessages.topicOf(request);
                    if (topics.contains(topic)
                            && !ScheduledMessages.read(
                                    source,
                                    request,
                                    entry -> target.write(Checkpoints.keyOf(request)
                                            .addEntries(entry)
                                            .build()))) {
                        withDeliveries.add(topic);
                    }
                }));
        return source.withLaterEnds(checkpoint, withDeliveries).toBuilder()
                .addAllUnavailable(refusals)
                .build();
    }

    private void ifChanged(
            StateItem.Kind kind,
            Checkpoint checkpoint,
            Checkpoint standbyState,
            List<String> problems,
            BiConsumer<StateItem, StateItem> copy) {
        StateItem wanted = Checkpoints.itemsOf(checkpoint, kind).getOrDefault("", StateItem.getDefaultInstance());
        StateItem current = Checkpoints.itemsOf(standbyState, kind).getOrDefault("", StateItem.getDefaultInstance());
        List<Long> versions = List.of(wanted.getVersion(), current.getVersion());
        if (!versions.equals(comparedVersions.get(kind))) {
            int problemsBefore = problems.size();
            copy.accept(wanted, current);
            comparedVersions.put(kind, problems.size() == problemsBefore ? versions : List.of());
        }
    }

    @Override
    public Optional<Checkpoint> withTails(Checkpoint checkpoint, ToLongFunction<Partition> copiedEnd) {
        return tails.addTo(checkpoint, copiedEnd);
    }

    /**
     * Always returns true. The copier is a super user, so no ACL hides a topic from it, and a checkpoint reads the
     * topics linearizably. A topic that a checkpoint lacks was therefore deleted.
     */
    @Override
    public boolean isDeleted(String topic, String id) {
        return true;
    }

    @Override
    public Chunk read(Partition partition, long offset, int bytesMax) {
        List<RecordBatch> all = fetch(partition, offset, FetchOptions.DEFAULT.withBytesMax(bytesMax));
        long next = all.isEmpty() ? offset : all.get(all.size() - 1).nextOffset();

        List<RecordBatch> batches = all.stream()
                .filter(it -> !it.isControl() && it.recordCount() > 0)
                .toList();
        Iterable<StoredRecord> records = Iterables.concat(Lists.transform(batches, RecordBatch::records));
        boolean isCompacted = Checkpoints.isCompacted(partition.topic())
                && isCompacted(partition, endOfConsecutive(all, offset), next);
        return new Chunk(records, next, isCompacted, (importer, saved) -> {
            schemas.copySchemasOf(records); // After a failover, no record may lack its schema.
            // Compaction keeps the base offset of a batch, so a saved batch replaces what is left of it.
            Map<Long, Bytes> merged = new TreeMap<>();
            Iterables.concat(batches, saved).forEach(it -> merged.put(it.baseOffset(), it.bytes()));
            importer.appendBatches(offset, List.copyOf(merged.values()), next);
        });
    }

    /**
     * Returns whether compaction has removed an offset of the range. A committed read cannot show that, because it also
     * omits aborted records. This method therefore reads the range again, including uncommitted records.
     */
    private boolean isCompacted(Partition partition, long from, long until) {
        for (long position = from; position < until; ) {
            long end = endOfConsecutive(
                    fetch(
                            partition,
                            position,
                            FetchOptions.DEFAULT.withIsolationLevel(IsolationLevel.READ_UNCOMMITTED)),
                    position);
            if (end == position) {
                return true;
            }
            position = end;
        }
        return false;
    }

    /** Returns the offset up to which the batches have no missing offset, starting at {@code from}. */
    private static long endOfConsecutive(List<RecordBatch> batches, long from) {
        long end = from;
        for (RecordBatch batch : batches) {
            if (batch.baseOffset() > end || batch.isCompacted()) {
                break;
            }
            end = batch.nextOffset();
        }
        return end;
    }

    private List<RecordBatch> fetch(Partition partition, long offset, FetchOptions options) {
        try {
            Bytes bytes = client.reader(partition.topic().getName(), partition.number())
                    .readBatches(Long.parseLong(partition.topic().getId()), offset, options);
            List<RecordBatch> batches = Lists.newArrayList(RecordBatches.iterate(bytes));
            batches.forEach(RecordBatch::validateStored);
            return batches;
        } catch (MillraceException e) {
            // OFFSET_OUT_OF_RANGE can also come from a new topic with the same name. Check the id, so that the copy of
            // the old topic does not skip to the log start offset of the new one.
            if (e.errorCode() != ErrorCode.OFFSET_OUT_OF_RANGE
                    || !Long.toString(client.admin()
                                    .describeTopic(partition.name().topic())
                                    .id())
                            .equals(partition.topic().getId())) {
                throw e;
            }
            throw new MissingOffsetException(
                    partition.name(),
                    offset,
                    LogBounds.read(client, partition.name()).start());
        }
    }

    @Override
    public void close() {}
}
