package io.millrace.partition.replica;

import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.log.FileSlice;
import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.ReadOutcome;
import io.millrace.partition.replica.PartitionCommand.AbandonFetch;
import io.millrace.partition.replica.PartitionCommand.Fetch;
import io.millrace.partition.replica.PartitionCommand.GetOffsets;
import io.millrace.partition.state.PartitionOffsets;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Serves a replica's fetch and offset requests from the committed part of its log, including long polls. A follower
 * redirects requests that it cannot decide to the leader.
 */
final class Reads {

    /** A live view of the replica. */
    interface Replica {
        /** Returns why the replica has stopped, or null while it is running. */
        @Nullable String problem();

        /** Returns whether the replica is the leader and knows the current commit index. */
        boolean isServing();

        /** Returns whether the log is open. */
        boolean isOpen();

        OptionalInt leader();

        /** Returns the log, which must be open. */
        ReplicaLog log();

        /** Returns the offsets. As for {@link #log()}, the log must be open. */
        PartitionOffsets offsets();

        /** Reports corruption that a read encountered. */
        void damaged(String problem);

        /** Sends a ReadIndex request to Raft. The result must be passed to {@link #indexAnswered}. */
        void askReadIndex(long readId);
    }

    /** Messages that this class sends to the replica's actor, which must pass them to {@link #on}. */
    sealed interface Internal extends ReplicaMessage {}

    private record FetchRead(Fetch fetch, List<Entry> entries, @Nullable Throwable failure) implements Internal {}

    private record FetchSliced(Fetch fetch, Optional<FileSlice> slice) implements Internal {}

    private record FetchTimedOut(WaitingFetches.Key key) implements Internal {}

    /**
     * @param highWatermark the high watermark when the search started; later records were not searched, so the client
     *     must still read them
     */
    private record TimestampFound(
            GetOffsets get, long highWatermark, Optional<TimedOffset> found, @Nullable Throwable failure)
            implements Internal {}

    private enum FreshReadsWait implements Internal {
        OVER
    }

    /** A linearizable read waits between one and two of these intervals for a lagging replica. */
    private static final Duration FRESH_READS_WAIT = Duration.ofSeconds(1);

    private final ActorContext<ReplicaMessage> actor;
    private final TimerScheduler<ReplicaMessage> timers;
    private final ReplicaId id;
    private final PartitionSettings settings;
    private final Replica replica;
    private final LoadMeter load;
    private final WaitingFetches waiting;
    private final FreshReads fresh;
    /** The commit index that the delayed fetches were last checked against. */
    private long commitIndex;

    Reads(
            ActorContext<ReplicaMessage> actor,
            TimerScheduler<ReplicaMessage> timers,
            LongSupplier monotonicMillis,
            ReplicaId id,
            PartitionSettings settings,
            Replica replica,
            LoadMeter load) {
        this.actor = actor;
        this.timers = timers;
        this.id = id;
        this.settings = settings;
        this.replica = replica;
        this.load = load;
        this.waiting = new WaitingFetches(timers, monotonicMillis, settings.waitingFetchesMax(), FetchTimedOut::new);
        this.fresh = new FreshReads(settings.waitingFetchesMax());
    }

    void on(Internal event) {
        if (event instanceof FetchRead read) {
            onFetchRead(read);
        } else if (event instanceof FetchSliced sliced) {
            onFetchSliced(sliced);
        } else if (event instanceof FetchTimedOut timedOut) {
            waiting.take(timedOut.key()).ifPresent(this::serve);
        } else if (event instanceof TimestampFound found) {
            onTimestampFound(found);
        } else if (event == FreshReadsWait.OVER) {
            fresh.giveUp(this::refuse);
            awaitFreshReads();
        }
    }

    /** Completes the waiting reads that the new commit index satisfies. */
    void committed() {
        long before = commitIndex;
        commitIndex = replica.offsets().commitIndex();
        // Do this first. Fetches that are delayed by the next step have already seen the new records.
        waiting.takeSatisfied(waiting.isAnyWaitingForMuch() ? bytesAfter(before) : Long.MAX_VALUE, this::serve);
        fresh.committed(commitIndex, this::serve);
    }

    /**
     * Returns the bytes of records committed after this index, or {@link Long#MAX_VALUE} if they are not all cached.
     */
    private long bytesAfter(long index) {
        if (index >= commitIndex) {
            return 0;
        }
        if (index + 1 < replica.log().firstIndex()) {
            return Long.MAX_VALUE;
        }
        var read = replica.log()
                .read(index + 1, commitIndex, settings.fetchBytesMax())
                .toCompletableFuture();
        List<Entry> entries = read.isDone() && !read.isCompletedExceptionally() ? read.join() : List.of();
        return entries.size() < commitIndex - index
                ? Long.MAX_VALUE
                : entries.stream()
                        .filter(entry -> entry.type() == EntryType.DATA)
                        .mapToLong(entry -> entry.payload().sizeBytes())
                        .sum();
    }

    void indexAnswered(long readId, ReadOutcome outcome) {
        fresh.answered(readId, outcome, replica.offsets().commitIndex(), this::serve, this::refuse);
        awaitFreshReads();
    }

    private void awaitFreshReads() {
        if (fresh.isBehind() && !timers.isTimerActive(FreshReadsWait.OVER)) {
            timers.startSingleTimer(FreshReadsWait.OVER, FRESH_READS_WAIT);
        }
    }

    /** Fails all waiting reads with the replica's error or a redirect to the leader. */
    void servesNoMore() {
        waiting.takeAll(this::refuse);
        fresh.takeAll(this::refuse);
    }

    void abandon(AbandonFetch abandoned) {
        waiting.abandon(abandoned.requestId(), abandoned.replyTo());
    }

    void read(Fetch fetch) {
        read(fetch, fetch.mode());
    }

    void read(GetOffsets get) {
        read(get, get.mode());
    }

    private void read(PartitionCommand read, ReadMode mode) {
        boolean may = replica.problem() == null && (mode.anyReplica() ? replica.isOpen() : replica.isServing());
        if (!may) {
            refuse(read);
        } else if (!mode.linearizable()) {
            serve(read);
        } else if (fresh.isFull()) {
            refuse(read, ReadOutcome.Reason.OVERLOADED);
        } else {
            replica.askReadIndex(fresh.add(read));
        }
    }

    private void refuse(PartitionCommand read, ReadOutcome.Reason reason) {
        if (reason == ReadOutcome.Reason.OVERLOADED && read instanceof Fetch fetch) {
            answer(fetch, new PartitionReply.Overloaded(fetch.requestId(), settings.waitingFetchesMax()));
        } else if (reason == ReadOutcome.Reason.OVERLOADED && read instanceof GetOffsets get) {
            answer(get, new PartitionReply.Overloaded(get.requestId(), settings.waitingFetchesMax()));
        } else {
            refuse(read);
        }
    }

    private void refuse(PartitionCommand read) {
        if (read instanceof Fetch fetch) {
            answer(fetch, refusal(fetch.requestId()));
        } else if (read instanceof GetOffsets get) {
            answer(get, refusal(get.requestId()));
        }
    }

    private PartitionReply refusal(long requestId) {
        String problem = replica.problem();
        return problem == null
                ? new PartitionReply.NotLeader(requestId, replica.leader())
                : new PartitionReply.ReplicaFailed(requestId, problem);
    }

    private static void answer(Fetch fetch, PartitionReply reply) {
        fetch.replyTo().tell(reply);
    }

    private static void answer(GetOffsets get, PartitionReply reply) {
        get.replyTo().tell(reply);
    }

    private void serve(PartitionCommand read) {
        if (read instanceof Fetch fetch) {
            serve(fetch);
        } else if (read instanceof GetOffsets get) {
            serve(get);
        }
    }

    private void serve(GetOffsets get) {
        if (!replica.isServing() && replica.offsets().commitIndex() == 0) {
            refuse(get); // the replica has just started and does not know the commit index yet
        } else if (get.timestampMillis().isEmpty()) {
            answer(get, offsets(get, replica.offsets().highWatermark(), Optional.empty()));
        } else {
            long highWatermark = replica.offsets().highWatermark();
            actor.pipeToSelf(
                    replica.log()
                            .findTimestamp(
                                    get.timestampMillis().getAsLong(),
                                    replica.offsets().commitIndex()),
                    (found, failure) ->
                            new TimestampFound(get, highWatermark, found == null ? Optional.empty() : found, failure));
        }
    }

    private void onTimestampFound(TimestampFound search) {
        GetOffsets get = search.get();
        if (search.failure() != null) {
            answer(get, cannotRead(get.requestId(), "timestamps", search.failure()));
        } else if (search.found().isEmpty() && !replica.isServing()) {
            refuse(get); // the leader may have a matching record
        } else {
            answer(get, offsets(get, search.highWatermark(), search.found()));
        }
    }

    private PartitionReply offsets(GetOffsets get, long highWatermark, Optional<TimedOffset> found) {
        return new PartitionReply.Offsets(get.requestId(), replica.log().startOffset(), highWatermark, found);
    }

    private void serve(Fetch fetch) {
        long earliest = replica.log().startOffset();
        long latest = replica.offsets().highWatermark();
        if ((fetch.offset() < earliest || fetch.offset() > latest) && !replica.isServing()) {
            refuse(fetch); // the leader may have this offset
        } else if (fetch.offset() > latest && !fetch.mode().linearizable()) {
            read(fetch.linearizable()); // a newer leader may have this offset
        } else if (fetch.offset() < earliest || fetch.offset() > latest) {
            answer(fetch, new PartitionReply.OffsetOutOfRange(fetch.requestId(), earliest, latest));
        } else if (fetch.offset() == latest) {
            waitOrAnswer(fetch, LogSlice.EMPTY);
        } else if (fetch.slicedBytesMax() > 0) {
            int maxBytes = Math.min(fetch.slicedBytesMax(), settings.fetchBytesMax());
            var slice = replica.log()
                    .sliceFromOffset(fetch.offset(), replica.offsets().commitIndex(), maxBytes)
                    .toCompletableFuture();
            if (slice.isDone() && !slice.isCompletedExceptionally()) {
                onFetchSliced(new FetchSliced(fetch, slice.join()));
            } else {
                actor.pipeToSelf(
                        slice, (found, failure) -> new FetchSliced(fetch, found == null ? Optional.empty() : found));
            }
        } else {
            readEntries(fetch);
        }
    }

    private void onFetchSliced(FetchSliced sliced) {
        Fetch fetch = sliced.fetch();
        sliced.slice()
                .filter(slice -> slice.sizeBytes() >= Math.min(fetch.minBytes(), settings.fetchBytesMax()))
                .ifPresentOrElse(slice -> waitOrAnswer(fetch, LogSlice.in(slice)), () -> readEntries(fetch));
    }

    private void readEntries(Fetch fetch) {
        var entries = replica.log()
                .readFromOffset(fetch.offset(), replica.offsets().commitIndex(), maxBytes(fetch))
                .toCompletableFuture();
        if (entries.isDone() && !entries.isCompletedExceptionally()) {
            onFetchRead(new FetchRead(fetch, entries.join(), null));
        } else {
            actor.pipeToSelf(
                    entries, (read, failure) -> new FetchRead(fetch, read == null ? List.of() : read, failure));
        }
    }

    private void onFetchRead(FetchRead read) {
        Fetch fetch = read.fetch();
        if (read.failure() == null) {
            waitOrAnswer(fetch, LogSlice.from(read.entries(), fetch.offset(), maxBytes(fetch)));
        } else {
            answer(fetch, cannotRead(fetch.requestId(), "offset " + fetch.offset(), read.failure()));
        }
    }

    private PartitionReply cannotRead(long requestId, String what, @Nullable Throwable failure) {
        if (!replica.isServing()
                && replica.problem() == null
                && LogDamage.in(failure).isEmpty()) {
            return refusal(requestId); // the log may have been truncated or replaced during the read
        }
        LogDamage.in(failure)
                .ifPresentOrElse(replica::damaged, () -> actor.getLog().error("{} cannot read {}", id, what, failure));
        return new PartitionReply.ReplicaFailed(
                requestId, "cannot read the log: " + (failure == null ? "" : failure.getMessage()));
    }

    private int maxBytes(Fetch fetch) {
        return Math.min(fetch.maxBytes(), settings.fetchBytesMax());
    }

    private void waitOrAnswer(Fetch fetch, LogSlice batches) {
        // A result that ends before the high watermark has hit the size limit, so waiting would add nothing.
        boolean cut =
                !batches.isEmpty() && batches.nextOffset() < replica.offsets().highWatermark();
        boolean enough = cut || batches.sizeBytes() >= Math.min(fetch.minBytes(), settings.fetchBytesMax());
        boolean mayWait = replica.isServing() || (fetch.mode().anyReplica() && replica.problem() == null);
        if (enough || fetch.maxWaitMillis() <= 0 || !mayWait) {
            load.fetched(batches.sizeBytes());
            answer(
                    fetch,
                    new PartitionReply.Fetched(
                            fetch.requestId(),
                            batches,
                            replica.log().startOffset(),
                            replica.offsets().highWatermark()));
        } else if (!waiting.add(fetch, Math.min(fetch.minBytes(), maxBytes(fetch)) - (long) batches.sizeBytes())) {
            answer(fetch, new PartitionReply.Overloaded(fetch.requestId(), settings.waitingFetchesMax()));
        }
    }
}
