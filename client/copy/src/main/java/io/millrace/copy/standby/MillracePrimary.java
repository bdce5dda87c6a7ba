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

    /** The versions that both clusters had at the latest copy without problems. */
    private final Map<StateItem.Kind, List<Long>> comparedVersions = new EnumMap<>(StateItem.Kind.class);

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
        this.tails = new OpenTails(partition -> LogTail.of(client, partition));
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
     * While a partition has no leader, each pause would last until its limit. Commits are therefore not paused then.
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
        Checkpoint checkpoint = source.take(COMMIT_PAUSE_MAX);
        pauseFailure = checkpoint.getUnavailableList();
        wasAvailable = pauseFailure.isEmpty();
        // Some faults, such as a marker that cannot be written, fail only a checkpoint with a pause, and do so each
        // time.
        nextPauseMillis = Tasks.nowMillis() + StandbySession.WAIT_FACTOR * failedMillis;
        failedMillis = wasAvailable ? 0 : Tasks.nowMillis() - startedMillis;
        return checkpoint;
    }

    @Override
    public Checkpoint copyAhead(Checkpoint checkpoint, Checkpoint own, Set<String> topics, List<String> problems) {
        ifChanged(
                StateItem.Kind.SECURITY, checkpoint, own, problems, new SecurityCopier(standby, store, problems)::copy);
        if (checkpoint.getUnavailableCount() > 0) {
            return checkpoint;
        }
        Checkpoints.requireAvailable(own);
        ifChanged(
                StateItem.Kind.SCHEMAS,
                checkpoint,
                own,
                problems,
                (wanted, current) -> problems.addAll(schemas.copy()));
        Set<String> withDeliveries = ConcurrentHashMap.newKeySet();
        Set<String> refusals = ConcurrentHashMap.newKeySet();
        Tasks.inParallel(
                ScheduledMessages.changedIn(checkpoint, own),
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
            Checkpoint own,
            List<String> problems,
            BiConsumer<StateItem, StateItem> copy) {
        StateItem wanted = Checkpoints.itemsOf(checkpoint, kind).getOrDefault("", StateItem.getDefaultInstance());
        StateItem current = Checkpoints.itemsOf(own, kind).getOrDefault("", StateItem.getDefaultInstance());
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

    /** A super user sees all topics, and the checkpoint has read them linearizably. */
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
        return new Chunk(records, next, isCompacted, importer -> {
            schemas.copySchemasOf(records); // After a failover, no record may lack its schema.
            importer.appendBatches(offset, Lists.transform(batches, RecordBatch::bytes), next);
        });
    }

    /** A committed read also omits aborted records. Only if an uncommitted read lacks an offset too, it was removed. */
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
            Bytes bytes = client.backups()
                    .fetchBatches(
                            partition.name(), Long.parseLong(partition.topic().getId()), offset, options);
            List<RecordBatch> batches = Lists.newArrayList(RecordBatches.iterate(bytes));
            batches.forEach(RecordBatch::validateStored);
            return batches;
        } catch (MillraceException e) {
            // An error does not name the topic's id, so it can also come from a new topic with the same name.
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
                    client.backups().bounds(partition.name()).start());
        }
    }

    @Override
    public void close() {}
}
