package io.millrace.partition.replica.produce;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.memory.ResumeGuard;
import io.millrace.partition.memory.StoppedReplicaCache;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.partition.metrics.ReplicaMetrics;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.Seal;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.producer.SequenceVerdict;
import io.millrace.partition.producer.WriteVerdict;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionCommand.Produce;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.partition.replica.api.PartitionSettings;
import io.millrace.partition.replica.api.ProposalCounters;
import io.millrace.partition.replica.api.WriteTimings;
import io.millrace.partition.replica.produce.ProposalBatcher.AssignedRequest;
import io.millrace.partition.replica.produce.ProposalBatcher.Proposal;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.RecordBatchFilter;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.log.RecentFsyncs;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.runtime.RaftEvent;
import java.time.Duration;
import java.time.Instant;
import java.time.temporal.ChronoUnit;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Handles a replica's produce requests. It proposes them while the replica is the leader, and replies with their
 * outcome.
 */
public final class WriteHandler {
    /** An out-of-order batch waits between one and two of these intervals for its predecessor. */
    private static final Duration OUT_OF_ORDER_ROUND = Duration.ofMillis(50);

    /** The proposal id for internal entries that no request waits for. */
    public static final long NO_PROPOSAL = -1;

    /** A live view of the replica. */
    public interface Replica {
        ReplicaId id();

        /** Returns why the replica has stopped, or null while it is running. */
        @Nullable String problem();

        /** Returns whether a full disk is the only reason it stopped. */
        boolean isOutOfSpace();

        /** Returns whether the replica is the leader and knows the current commit index. */
        boolean isServing();

        /**
         * Returns whether the log has too much unflushed data. If so, {@link #propose} is called once it has caught up.
         */
        boolean isLogBehind();

        /** Returns the times of the log's latest fsyncs. */
        RecentFsyncs recentFsyncs();

        OptionalInt leader();

        long term();

        /** Returns the number of in-sync voters required to accept writes. */
        int minInSync();

        long logStartOffset();
    }

    /** A timer message for which the replica's actor must call {@link #onOutOfOrderTimeout}. */
    public enum OutOfOrderTimeout implements ReplicaMessage {
        INSTANCE
    }

    /** A timer message for which the replica's actor must call {@link #propose()}. */
    public enum LingerTimeout implements ReplicaMessage {
        INSTANCE
    }

    private final Replica replica;
    private final PartitionSettings settings;
    private final TimerScheduler<ReplicaMessage> timers;
    private final ActorRef<RaftCommand> raft;
    private final WriteAdmission admission;
    private final Disk disk;
    private final ReplicaMetrics metrics;
    private final LoadMeter load;
    private final ProposalBatcher proposals;
    private final AdmissionSequencer sequencer = new AdmissionSequencer();
    private final StoppedReplicaCache<ResumeGuard> resumeGuards;
    private final ResumeGuard resumeGuard;

    private final WriteFence fence;
    private long nextOffset;
    /** The number of in-sync voters, including this one. Valid only on the leader. */
    private int inSync;
    /** The number of other voters for which a write may wait in the queue. The Raft member limits that time. */
    private int awaited;
    /** The last value reported to the metrics. */
    private long queuedBytes;
    /** The request id of the coordinator's last write, if it was accepted. */
    private long lastAcceptedInTermId = PartitionCommand.ProduceInTerm.NO_PREDECESSOR;

    public WriteHandler(
            Replica replica,
            PartitionSettings settings,
            TimerScheduler<ReplicaMessage> timers,
            ActorRef<RaftCommand> raft,
            WriteAdmission admission,
            Disk disk,
            ReplicaMetrics metrics,
            LoadMeter load,
            Supplier<ClusterRole> clusterRole,
            StoppedReplicaCache<ResumeGuard> resumeGuards) {
        this.resumeGuards = resumeGuards;
        this.resumeGuard = resumeGuards.take(replica.id());
        this.fence = new WriteFence(clusterRole, load::seal);
        this.replica = replica;
        this.settings = settings;
        this.timers = timers;
        this.raft = raft;
        this.admission = admission;
        this.disk = disk;
        this.metrics = metrics;
        this.load = load;
        this.proposals = new ProposalBatcher(settings, System::nanoTime, metrics::committed);
    }

    // Requests

    public void write(Produce produce) {
        write(produce, () -> {});
    }

    private void write(Produce produce, Runnable onAccepted) {
        // The marker must not wait behind stalled records. A coordinator's writes form a chain, and use the reserve.
        if (proposals.isStalled()
                && isMarker(produce)
                && !TopicName.isInternal(replica.id().topic())) {
            proposals.drainWaiting(this::respondOverloaded);
        }
        String problem = replica.problem();
        if (replica.isOutOfSpace()) {
            produce.replyTo().tell(new PartitionReply.DiskFull(produce.requestId()));
        } else if (problem != null) {
            produce.replyTo().tell(new PartitionReply.ReplicaFailed(produce.requestId(), problem));
        } else if (!replica.isServing()) {
            respondNotLeader(produce);
        } else if (!fence.admits(produce.writerVersion()) && !isMarker(produce)) {
            respondFenced(produce);
        } else if (!ReserveWrites.fit(replica.id().topic(), produce.batches(), disk.space())) {
            produce.replyTo().tell(new PartitionReply.DiskFull(produce.requestId()));
            raft.tell(RaftCommand.YieldLeadership.INSTANCE);
        } else if (lacksReplicas(produce)) {
            respondNotEnoughReplicas(produce);
        } else if (!proposals.offer(produce)) {
            respondOverloaded(produce);
        } else {
            onAccepted.run();
            load.produced(produce.sizeBytes());
            propose();
        }
        reportQueuedBytes();
    }

    /** Returns whether a write would have too few in-sync replicas even with the awaited ones. */
    private boolean lacksReplicas(Produce produce) {
        return inSync + awaited < replica.minInSync() && !isMarker(produce);
    }

    /** Markers are exempt from the in-sync minimum, because they unblock readers and retention. */
    private static boolean isMarker(Produce produce) {
        return ProducerBatches.first(produce.batches()).isControl();
    }

    /** Proposes a gap and then a seal. Every replica fsyncs the seal, and with it all earlier records. */
    public void seal(PartitionCommand.SealPartition request) {
        if (!replica.isServing()) {
            request.replyTo().tell(new PartitionReply.NotLeader(request.requestId(), replica.leader()));
            return;
        }
        Optional<Seal> seal = request.skipTo() - nextOffset > ClusterRole.OFFSET_GAP_MAX
                ? Optional.empty()
                : fence.propose(request, replica.logStartOffset());
        if (seal.isEmpty()) {
            request.replyTo().tell(new PartitionReply.Fenced(request.requestId()));
            return;
        }
        proposals.drainWaiting(WriteHandler::respondFenced); // They would follow the seal.
        reportQueuedBytes();
        long term = replica.term();
        while (nextOffset < request.skipTo()) {
            int offsets = (int) Math.min(request.skipTo() - nextOffset, Integer.MAX_VALUE);
            byte[] gap =
                    RecordBatchFilter.gap(nextOffset, offsets, term).bytes().toByteArray();
            raft.tell(new RaftCommand.Propose(term, NO_PROPOSAL, Payload.wrap(gap)));
            nextOffset += offsets;
        }
        raft.tell(new RaftCommand.Propose(
                term, NO_PROPOSAL, EntryType.SEAL, Payload.wrap(seal.get().toBytes())));
    }

    /** Completes the requests for seals. The replica must have published its offsets and its committed seal. */
    public void completeSeals() {
        PublishedOffsets.Offsets offsets = load.offsets().current();
        if (offsets != null) {
            fence.onCommitted(offsets);
        }
    }

    public void describeProducers(PartitionCommand.DescribeProducers request) {
        String problem = replica.problem();
        long id = request.requestId();
        if (problem != null) {
            request.replyTo().tell(new PartitionReply.ReplicaFailed(id, problem));
        } else if (!replica.isServing()) {
            request.replyTo().tell(new PartitionReply.NotLeader(id, replica.leader()));
        } else {
            var producers = admission.describeProducers().stream()
                    .map(producer -> request.withTimestamps() ? producer : producer.withTimestamp(-1))
                    .toList();
            request.replyTo().tell(new PartitionReply.Producers(id, producers));
        }
    }

    public void write(PartitionCommand.ProduceInTerm message) {
        Produce produce = message.produce();
        if (replica.isServing() && replica.term() != message.term()) {
            respondNotLeader(produce);
        } else if (message.predecessorId() != PartitionCommand.ProduceInTerm.NO_PREDECESSOR
                && message.predecessorId() != lastAcceptedInTermId) {
            respondOverloaded(produce);
        } else {
            lastAcceptedInTermId = PartitionCommand.ProduceInTerm.NO_PREDECESSOR;
            write(produce, () -> lastAcceptedInTermId = produce.requestId());
        }
    }

    /** Proposes as many queued requests as the limits allow. */
    public void propose() {
        while (replica.isServing() && !replica.isLogBehind() && !shouldLinger()) {
            ProposalCounters before = proposals.counters();
            Optional<Proposal> next = proposals.next(nextOffset, replica.term(), sequencer);
            scheduleOutOfOrderTimer();
            if (next.isEmpty()) {
                break;
            }
            Proposal proposal = next.get();
            nextOffset = proposal.nextOffset();
            ProposalCounters now = proposals.counters();
            metrics.proposed(
                    now.requests() - before.requests(),
                    now.records() - before.records(),
                    proposal.payload().sizeBytes());
            propose(proposal);
        }
        Produce first = proposals.firstWaiting();
        if (first != null && lacksReplicas(first)) {
            // A coordinator's later writes depend on this one, so none may stay. A marker's retry need not wait.
            proposals.drainWaiting(this::respondNotEnoughReplicas);
            lastAcceptedInTermId = PartitionCommand.ProduceInTerm.NO_PREDECESSOR;
        }
    }

    /** Returns whether to wait for more requests. If so, a {@link LingerTimeout} message is scheduled. */
    private boolean shouldLinger() {
        long leftNanos = proposals.lingerNanos();
        if (leftNanos > 0 && !timers.isTimerActive(LingerTimeout.INSTANCE)) {
            timers.startSingleTimer(LingerTimeout.INSTANCE, Duration.ofNanos(leftNanos));
        }
        return leftNanos > 0;
    }

    /** Proposes the digest before the records, which must never be in the log without it. */
    private void propose(Proposal proposal) {
        long term = replica.term();
        boolean hasRecords = proposal.payload().sizeBytes() > 0;
        admission
                .takeLogTime()
                .ifPresent(time -> raft.tell(
                        new RaftCommand.Propose(term, NO_PROPOSAL, EntryType.TIME, Payload.wrap(time.toBytes()))));
        admission
                .takeDigest()
                .ifPresent(digest -> raft.tell(new RaftCommand.Propose(
                        term,
                        hasRecords ? NO_PROPOSAL : proposal.id(),
                        EntryType.DIGEST,
                        Payload.wrap(digest.toBytes()))));
        if (hasRecords) {
            raft.tell(new RaftCommand.Propose(term, proposal.id(), proposal.payload()));
        }
    }

    public void onOutOfOrderTimeout() {
        proposals.rejectExpiredOutOfOrder(sequencer);
        reportQueuedBytes();
        scheduleOutOfOrderTimer();
    }

    private void scheduleOutOfOrderTimer() {
        if (proposals.hasOutOfOrder() && !timers.isTimerActive(OutOfOrderTimeout.INSTANCE)) {
            timers.startSingleTimer(OutOfOrderTimeout.INSTANCE, OUT_OF_ORDER_ROUND);
        }
    }

    private final class AdmissionSequencer implements ProposalBatcher.Sequencer {
        @Override
        public boolean mustWait(Produce request) {
            return inSync < replica.minInSync() && !isMarker(request);
        }

        @Override
        public WriteVerdict decide(Produce request, long nextOffset) {
            if (!fence.admits(0) && admission.isMarkerWithoutRecords(request)) {
                // It would take an offset that the new primary gives to a record.
                return new WriteVerdict.AlreadyWritten(WriteVerdict.NO_OFFSET, true, List.of());
            }
            boolean mayResume = request.sequencePolicy() == SequencePolicy.KAFKA_RESUME;
            WriteVerdict verdict =
                    admission.decide(request, nextOffset, mayResume ? SequencePolicy.KAFKA : request.sequencePolicy());
            boolean resumes = mayResume
                    && verdict instanceof WriteVerdict.Rejected rejected
                    && rejected.reason() instanceof SequenceVerdict.UnknownProducer
                    && resumeGuard.admits(ProducerBatches.of(request.batches()).orElseThrow(), System.nanoTime());
            return resumes ? admission.decide(request, nextOffset, SequencePolicy.KAFKA_RESUME) : verdict;
        }

        @Override
        public void onCompleted(AssignedRequest request) {
            respondProduced(request, Optional.empty());
        }

        @Override
        public void onRejected(Produce request, SequenceVerdict reason) {
            if (reason instanceof SequenceVerdict.StateFull) {
                request.replyTo().tell(new PartitionReply.ProducerStateFull(request.requestId()));
                return;
            }
            ProducerBatch batch = ProducerBatches.describe(ProducerBatches.first(request.batches()));
            request.replyTo().tell(new PartitionReply.SequenceRejected(request.requestId(), batch, reason));
        }
    }

    // Replica events

    /** @param nextOffset the offset for the new leader's first record */
    public void onLeaderReady(long nextOffset) {
        this.nextOffset = nextOffset;
        resumeGuard.onLeaderReady(replica.term(), System.nanoTime());
    }

    /** Fails all requests after a change of role or term. The outcome of appended proposals is unknown. */
    public void onRoleChanged() {
        admission.onLeadershipLost();
        fence.abandon();
        proposals.abandonAppended(WriteHandler::respondOutcomeUnknown);
        proposals.drainWaiting(this::respondNotLeader);
    }

    public void onAppended(RaftEvent.ProposalAppended proposal) {
        proposals.onAppended(proposal.proposalId(), proposal.index());
    }

    public void onRejected(RaftEvent.ProposalRejected proposal) {
        proposals.onRejected(proposal.proposalId(), assigned -> respondNotLeader(assigned.request()));
    }

    public void onCommitted(long index) {
        proposals.onCommitted(index, this::respondCommitted);
    }

    /** Takes the counts of {@link RaftEvent.MembersInSync}, and proposes or rejects the writes that wait for them. */
    public void onMembersInSync(int inSyncVoters, int awaitedVoters) {
        inSync = inSyncVoters;
        awaited = awaitedVoters;
        propose();
    }

    /** Fails all requests because the replica has stopped. */
    public void onStopped(String reason) {
        fence.abandon();
        proposals.abandonAll(
                WriteHandler::respondOutcomeUnknown,
                produce -> produce.replyTo().tell(new PartitionReply.ReplicaFailed(produce.requestId(), reason)));
        reportQueuedBytes();
    }

    /** Called when the replica's actor has terminated. */
    public void close() {
        if (resumeGuard.expectsRetry()) {
            resumeGuards.keep(replica.id(), resumeGuard);
        }
    }

    /** Updates the queued bytes metric. Must be called whenever requests may have left the queue. */
    public void reportQueuedBytes() {
        long now = proposals.queuedBytes();
        if (now != queuedBytes) {
            metrics.queued(now - queuedBytes);
            queuedBytes = now;
        }
    }

    public boolean hasPendingWrites() {
        return proposals.queuedBytes() > 0 || proposals.hasOutOfOrder();
    }

    /** Returns the totals over all proposals made so far. */
    public ProposalCounters counters() {
        return proposals.counters();
    }

    // Responses

    private void respondCommitted(AssignedRequest assigned, long index, long proposedNanos) {
        // A duplicate only waited for the proposal of another request.
        boolean timed = assigned.request().timed() && !assigned.repeated() && assigned.baseOffset() >= 0;
        respondProduced(assigned, timed ? Optional.of(timings(index, proposedNanos)) : Optional.empty());
    }

    private WriteTimings timings(long index, long proposedNanos) {
        Optional<RecentFsyncs.Fsync> fsync = replica.recentFsyncs().of(index, proposedNanos);
        long commitNanos = System.nanoTime() - proposedNanos;
        return new WriteTimings(
                ChronoUnit.NANOS.between(Instant.EPOCH, Instant.now()) - commitNanos,
                commitNanos,
                fsync.map(found -> found.startNanos() - proposedNanos).orElse(0L),
                fsync.map(RecentFsyncs.Fsync::durationNanos).orElse(WriteTimings.NO_FSYNC));
    }

    private static void respondProduced(AssignedRequest assigned, Optional<WriteTimings> timings) {
        Produce request = assigned.request();
        request.replyTo()
                .tell(new PartitionReply.Produced(
                        request.requestId(),
                        assigned.baseOffset(),
                        request.recordCount(),
                        assigned.repeated(),
                        assigned.duplicates(),
                        timings));
    }

    private static void respondOutcomeUnknown(AssignedRequest assigned) {
        assigned.request()
                .replyTo()
                .tell(new PartitionReply.OutcomeUnknown(assigned.request().requestId()));
    }

    private void respondOverloaded(Produce produce) {
        produce.replyTo().tell(new PartitionReply.Overloaded(produce.requestId(), settings.queueBytesMax()));
    }

    private void respondNotEnoughReplicas(Produce produce) {
        produce.replyTo().tell(new PartitionReply.NotEnoughReplicas(produce.requestId(), inSync, replica.minInSync()));
    }

    private void respondNotLeader(Produce produce) {
        produce.replyTo().tell(new PartitionReply.NotLeader(produce.requestId(), replica.leader()));
    }

    private static void respondFenced(Produce produce) {
        produce.replyTo().tell(new PartitionReply.Fenced(produce.requestId()));
    }
}
