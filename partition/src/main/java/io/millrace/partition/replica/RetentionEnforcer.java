package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.eventstream.EventStream;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.partition.producer.ManifestPointer;
import io.millrace.partition.replica.api.FutureTimestamps;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionCommand.DeleteRecords;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.compaction.CleaningPlan;
import io.millrace.partition.replica.produce.WriteHandler;
import io.millrace.partition.replica.replay.PrefixTruncation;
import io.millrace.partition.replica.replay.ProducerStateManager;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.segment.SegmentSummary;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.runtime.RaftCommand;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.LongPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The part of a replica that advances the log start offset, for retention and for DeleteRecords
 * (docs/dev/partitions.md#retention).
 *
 * <p>The leader replicates each new offset as an entry. When the entry is committed, the records before that offset are
 * no longer readable. Each replica then deletes the segments that hold only such records. The leader's retention never
 * passes the last stable offset, so a transaction loses no records while it is open. As in Kafka, DeleteRecords can.
 */
final class RetentionEnforcer {
    private static final int PENDING_DELETIONS_MAX = 1_024;

    /** A smaller active segment is not worth a new file while it has live records. */
    private static final long MOSTLY_DELETED_BYTES_MIN = 1 << 20;

    /** A request that waits for the log start offset to reach {@code offset}. */
    private record PendingDeletion(long offset, DeleteRecords request) {}

    /** The end of a read or write in the background. The replica's actor must run the handler. */
    record Completed(Runnable handler) implements ReplicaMessage {}

    private interface FileTask {
        StoredAges run(Storage storage) throws IOException;
    }

    private final ActorContext<ReplicaMessage> actor;
    private final ReplicaState state;
    private final ActorRef<RaftCommand> raft;
    private final ProducerStateManager producerState;
    private final Disk disk;
    private final List<PendingDeletion> pending = new ArrayList<>();

    /** The highest log start offset that is known to be committed. */
    private long committedOffset;

    /** The highest log start offset that this replica has proposed since it became the leader. */
    private long proposedOffset;

    private SegmentAge activeSegmentAge = SegmentAge.NONE;

    /** The ages that were last read or written. Null until they have been read. */
    private @Nullable StoredAges storedAges;

    /** A check that has arrived before the ages were read. */
    private PartitionControl.@Nullable ApplyRetention deferredCheck;

    private boolean isUsingFiles;

    RetentionEnforcer(
            ActorContext<ReplicaMessage> actor,
            ReplicaState state,
            ActorRef<RaftCommand> raft,
            ProducerStateManager producerState,
            Disk disk) {
        this.actor = actor;
        this.state = state;
        this.raft = raft;
        this.producerState = producerState;
        this.disk = disk;
    }

    /** Subscribes to the broker's periodic retention checks. */
    void subscribe() {
        actor.getSystem()
                .eventStream()
                .tell(new EventStream.Subscribe<>(
                        PartitionControl.ApplyRetention.class, actor.getSelf().narrow()));
    }

    // -------------------------------------------------------------------------------------------------------- deciding

    void applyRetention(PartitionControl.ApplyRetention check) {
        if (state.isStopped() || !state.isOpen() || !producerState.hasAllCommitted()) {
            return;
        } else if (storedAges == null) {
            deferredCheck = check;
            return;
        }
        if (!disk.space().followersAcceptRecords()) {
            // A follower that has dropped records learns of deletions and uploads only from a snapshot.
            raft.tell(RaftCommand.ReportDroppedEntries.INSTANCE);
        }
        List<SegmentSummary> segments = state.log().segments();
        List<SegmentSummary> stored = withCompactedLog(segments);
        updateAges(check.nowMillis());
        if (decidesRetention()) {
            long offsetMax = expirableOffset();
            state.retention(disk.space())
                    .lastDeletableIndex(
                            state.futureTimestamps().applyTo(stored, check.nowMillis()),
                            state.offsets().commitIndex(),
                            check.nowMillis())
                    .ifPresent(index -> expire(Math.min(offsetAfter(stored, index), offsetMax)));
        }
        rollIfDue(segments, check.nowMillis());
        deleteSegments();
    }

    /** The compacted log is read after the segments, so that no records are missed if segments were just replaced. */
    private List<SegmentSummary> withCompactedLog(List<SegmentSummary> segments) {
        return state.log()
                .compacted()
                .map(file -> file.withSegments(segments, state.logStartOffset()))
                .orElse(segments);
    }

    /** A follower with a full disk cannot receive a marker, so it must not wait for a transaction to end. */
    private long expirableOffset() {
        return state.isServing() ? state.lastStableOffset() : Long.MAX_VALUE;
    }

    /** Returns whether a request or a file operation is in progress. */
    boolean isBusy() {
        return isUsingFiles || !pending.isEmpty();
    }

    /**
     * Returns a test of whether retention would delete records at a given time, if the log does not change. Call
     * {@link #updateAges} first. Once the test holds, it holds for all later times. It can hold too early, because it
     * replaces the timestamps that are far ahead now, even those that will no longer be far ahead by then.
     */
    LongPredicate expiresAt(DiskSpace space, long nowMillis) {
        List<SegmentSummary> stored =
                state.futureTimestamps().applyTo(withCompactedLog(state.log().segments()), nowMillis);
        long offsetMax = expirableOffsetWith(space);
        return millis -> {
            OptionalLong index = state.retention(space).lastDeletableIndex(stored, state.commitIndex(), millis);
            return index.isPresent()
                    && Math.min(offsetAfter(stored, index.getAsLong()), offsetMax) > state.logStartOffset();
        };
    }

    private long expirableOffsetWith(DiskSpace space) {
        if (space == DiskSpace.NORMAL) {
            return state.lastStableOffset(); // The deadline applies to whichever replica leads by then.
        } else if (disk.space() == DiskSpace.NORMAL) {
            return Long.MAX_VALUE; // Neither the role nor the free space at that time is known.
        }
        return decidesRetention() ? expirableOffset() : 0;
    }

    /** Like {@link #expiresAt}, for rolling and deleting this replica's segments. */
    LongPredicate changesSegmentsAt(DiskSpace space) {
        List<SegmentSummary> segments = state.log().segments();
        SegmentSummary active = segments.get(segments.size() - 1);
        boolean deletes = Retention.lastDeletableIndexBefore(segments, state.commitIndex(), state.logStartOffset())
                .isPresent();
        return millis -> deletes || isRollDue(segments, activeSegmentAge.at(active, millis), space);
    }

    private boolean decidesRetention() {
        if (state.spec().tiering().isEmpty() && state.manifest() == null) {
            // A follower with a full disk falls behind, so the leader's decisions may not reach it.
            return state.isServing() || !disk.space().followersAcceptRecords();
        }
        // While older records are only in the remote log, they must expire first. ReplicaTiering applies that rule.
        return state.isServing() && state.logStartOffset() >= state.localStartOffset();
    }

    private static long offsetAfter(List<SegmentSummary> segments, long lastIndex) {
        return segments.stream()
                .filter(segment -> segment.lastIndex() <= lastIndex)
                .mapToLong(SegmentSummary::nextOffset)
                .max()
                .orElseThrow();
    }

    private void expire(long offset) {
        if (offset > Math.max(state.logStartOffset(), proposedOffset)) {
            actor.getLog().info("{} is deleting the records before offset {} due to retention", state.id(), offset);
        }
        if (state.isServing()) {
            propose(offset);
        } else {
            state.advanceLogStartOffset(offset);
        }
    }

    void truncateBefore(PartitionCommand.DeleteRecordsBefore request) {
        if (state.isServing() && state.term() == request.term()) {
            propose(Math.min(request.offset(), state.lastStableOffset()));
        }
    }

    void deleteRecords(DeleteRecords request) {
        long id = request.requestId();
        String problem = state.problem();
        if (problem != null) {
            request.replyTo().tell(new PartitionReply.ReplicaFailed(id, problem));
            return;
        } else if (!state.isServing()) {
            request.replyTo().tell(new PartitionReply.NotLeader(id, state.leader()));
            return;
        }
        long end = state.offsets().highWatermark();
        long offset = request.offset() == DeleteRecords.HIGH_WATERMARK ? end : request.offset();
        if (offset < 0 || offset > end) {
            request.replyTo().tell(new PartitionReply.OffsetOutOfRange(id, state.logStartOffset(), end));
        } else if (offset <= committedOffset) {
            respond(request);
        } else if (pending.size() >= PENDING_DELETIONS_MAX) {
            request.replyTo().tell(new PartitionReply.Overloaded(id, PENDING_DELETIONS_MAX));
        } else {
            pending.add(new PendingDeletion(offset, request));
            propose(offset);
        }
    }

    private void respond(DeleteRecords request) {
        request.replyTo()
                .tell(new PartitionReply.Offsets(
                        request.requestId(),
                        state.logStartOffset(),
                        state.offsets().highWatermark(),
                        state.lastStableOffset(),
                        Optional.empty()));
    }

    private void propose(long offset) {
        if (offset > Math.max(committedOffset, proposedOffset)) {
            proposedOffset = offset;
            raft.tell(new RaftCommand.Propose(
                    state.term(),
                    WriteHandler.NO_PROPOSAL,
                    EntryType.TRUNCATE_PREFIX,
                    new PrefixTruncation(offset).encode()));
        }
    }

    // ----------------------------------------------------------------------------------------------- following the log

    /** Applies the committed log start offset. Called when the commit index or the replay of the log has advanced. */
    void onCommitted() {
        boolean isKnown = state.offsets().commitIndex() > 0 && producerState.hasAllCommitted();
        state.setLogStartOffsetKnown(isKnown);
        state.advanceManifest(producerState.manifest());
        state.load().setSeal(producerState.seal());
        if (!isKnown || producerState.logStartOffset() <= committedOffset) {
            return;
        }
        committedOffset = producerState.logStartOffset();
        state.advanceLogStartOffset(committedOffset);
        pending.stream()
                .filter(deletion -> deletion.offset() <= committedOffset)
                .forEach(deletion -> respond(deletion.request()));
        pending.removeIf(deletion -> deletion.offset() <= committedOffset);
        deleteSegments();
    }

    /** Completes the pending requests, because the role has changed or the replica has stopped. */
    void abandonProposed() {
        proposedOffset = 0;
        for (PendingDeletion deletion : pending) {
            DeleteRecords request = deletion.request();
            request.replyTo().tell(new PartitionReply.OutcomeUnknown(request.requestId()));
        }
        pending.clear();
    }

    // --------------------------------------------------------------------------------------------------- freeing space

    private void deleteSegments() {
        Retention.lastDeletableIndexBefore(
                        state.log().segments(), state.offsets().commitIndex(), state.logStartOffset())
                .ifPresent(index -> raft.tell(new RaftCommand.TruncatePrefix(index)));
    }

    /**
     * Starts a new segment if the active one is too old or holds mostly deleted records. On a nearly full disk, its
     * age does not matter, only whether that frees space. Only the periodic check does this, so that frequent
     * DeleteRecords requests do not create a file each.
     */
    private void rollIfDue(List<SegmentSummary> segments, long nowMillis) {
        SegmentSummary active = segments.get(segments.size() - 1);
        if (isRollDue(segments, activeSegmentAge.at(active, nowMillis), disk.space())) {
            raft.tell(RaftCommand.RollSegment.INSTANCE);
        }
    }

    private boolean isRollDue(List<SegmentSummary> segments, long ageMillis, DiskSpace space) {
        SegmentSummary active = segments.get(segments.size() - 1);
        boolean isDue =
                space == DiskSpace.NORMAL ? ageMillis >= segmentAgeMillisMax() : rollFreesSpace(segments, active);
        boolean hasRecords = active.nextOffset() > active.baseOffset();
        return hasRecords && (isDue || active.nextOffset() <= state.logStartOffset() || isMostlyDeleted(active));
    }

    /** A queue with steady traffic always has a few live records, which would keep a whole segment of deleted ones. */
    private boolean isMostlyDeleted(SegmentSummary active) {
        return active.sizeBytes() >= MOSTLY_DELETED_BYTES_MIN
                && state.logStartOffset() - active.baseOffset() >= active.nextOffset() - state.logStartOffset();
    }

    private long segmentAgeMillisMax() {
        return Math.min(
                state.spec().segments().ageMillis(),
                state.spec().compaction().map(CleaningPlan::halfOfMaxLag).orElse(Long.MAX_VALUE));
    }

    /**
     * Compaction and tiering free only sealed segments. They may be unable to, for example during an outage of the
     * store. The active segment must therefore hold half of the log, so that a follower does not create a file at each
     * check.
     */
    private boolean rollFreesSpace(List<SegmentSummary> segments, SegmentSummary active) {
        return (state.spec().compaction().isPresent() || state.spec().tiering().isPresent())
                && 2 * active.sizeBytes()
                        >= segments.stream()
                                .mapToLong(SegmentSummary::sizeBytes)
                                .sum();
    }

    // ------------------------------------------------------------------------------------------------------------ ages

    /** Reads the stored ages. Called when the log has been opened. */
    void onStarted() {
        useFiles(StoredAges::read, ages -> {
            storedAges = ages;
            state.setFutureTimestamps(ages.futureTimestamps());
            activeSegmentAge = ages.activeSegment();
            if (deferredCheck != null) {
                applyRetention(deferredCheck);
            }
        });
    }

    /**
     * Starts counting the age of a new active segment and of new future timestamps, and stores these times.
     *
     * @param nowMillis the cluster's time, or 0 if it is unknown
     */
    void updateAges(long nowMillis) {
        if (nowMillis <= 0 || storedAges == null) {
            return;
        }
        List<SegmentSummary> segments = state.log().segments();
        if (segmentAgeMillisMax() < Long.MAX_VALUE) {
            activeSegmentAge = activeSegmentAge.checked(segments.get(segments.size() - 1), nowMillis);
        }
        // Until the log is replayed, an old manifest could hide the timestamps, which would erase their time.
        if (state.isLogStartOffsetKnown()) {
            state.setFutureTimestamps(findFutureTimestamps(segments, nowMillis));
        }
        storeAges();
    }

    private FutureTimestamps findFutureTimestamps(List<SegmentSummary> segments, long nowMillis) {
        boolean expiresByAge = state.spec().retention().maxAgeMillis() < Retention.UNLIMITED;
        List<Long> ends = endsOfFutureTimestamps(expiresByAge ? withCompactedLog(segments) : segments, nowMillis);
        return ends.isEmpty()
                ? FutureTimestamps.NONE
                : state.futureTimestamps().found(ends.get(0), ends.get(ends.size() - 1), nowMillis);
    }

    /** The end of the first remote object is not known, but a value that reaches into the object covers all of it. */
    private List<Long> endsOfFutureTimestamps(List<SegmentSummary> local, long nowMillis) {
        ManifestPointer remote = state.manifest();
        if (remote != null) {
            return FutureTimestamps.isFarAhead(remote.firstObjectMillis(), nowMillis)
                    ? List.of(remote.startOffset() + 1, remote.endOffset())
                    : List.of();
        }
        return local.stream()
                .filter(segment -> segment.nextOffset() > state.logStartOffset()
                        && FutureTimestamps.isFarAhead(segment.maxTimestamp(), nowMillis))
                .map(SegmentSummary::nextOffset)
                .toList();
    }

    /** A failed write is not repeated, because a full disk would then keep the replica busy for ever. */
    private void storeAges() {
        StoredAges ages = new StoredAges(state.futureTimestamps(), activeSegmentAge);
        if (!isUsingFiles && !ages.equals(storedAges)) {
            storedAges = ages;
            useFiles(
                    storage -> {
                        ages.write(storage);
                        return ages;
                    },
                    written -> storeAges());
        }
    }

    /** @param next receives the result, or {@link StoredAges#NONE} after a failure, unless the replica has stopped */
    private void useFiles(FileTask task, Consumer<StoredAges> next) {
        isUsingFiles = true;
        ReplicaId id = state.id();
        actor.pipeToSelf(
                CompletableFuture.supplyAsync(
                        () -> {
                            try {
                                return task.run(disk.storageOf(id));
                            } catch (IOException e) {
                                throw new UncheckedIOException(e);
                            }
                        },
                        producerState::runInChild),
                (ages, failure) -> new Completed(() -> {
                    isUsingFiles = false;
                    if (state.isStopped()) {
                        return;
                    } else if (failure != null) {
                        actor.getLog()
                                .warn("{} cannot read or store the ages of its segments: {}", id, failure.toString());
                    }
                    next.accept(failure == null ? ages : StoredAges.NONE);
                }));
    }
}
