package io.millrace.partition.replica;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.replica.PartitionCommand.Produce;
import io.millrace.partition.replica.Proposals.Placed;
import io.millrace.partition.replica.Proposals.Proposal;
import io.millrace.partition.state.ProducerBatch;
import io.millrace.partition.state.SequenceVerdict;
import io.millrace.partition.state.WriteVerdict;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalInt;
import org.jspecify.annotations.Nullable;

/**
 * Handles a replica's produce requests. It proposes them while the replica is the leader, and replies with their
 * outcome.
 */
final class Writes {
    /** An out-of-order batch waits between one and two of these intervals for its predecessor. */
    private static final Duration EARLY_ROUND = Duration.ofMillis(50);

    /** The proposal id for internal entries that no request waits for. */
    static final long NO_PROPOSAL = -1;

    /** A live view of the replica. */
    interface Replica {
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

        OptionalInt leader();

        long term();

        /** Returns the number of in-sync voters required to accept writes. */
        int minInSync();
    }

    /** A timer message for which the replica's actor must call {@link #onEarlyRoundOver}. */
    enum EarlyRoundOver implements ReplicaMessage {
        INSTANCE
    }

    /** A timer message for which the replica's actor must call {@link #propose()}. */
    enum LingerOver implements ReplicaMessage {
        INSTANCE
    }

    private final Replica replica;
    private final PartitionSettings settings;
    private final TimerScheduler<ReplicaMessage> timers;
    private final ActorRef<RaftCommand> raft;
    private final Admission admission;
    private final Disk disk;
    private final ReplicaMetrics metrics;
    private final LoadMeter load;
    private final Proposals proposals;
    private final BySequence sequencing = new BySequence();

    private long nextOffset;
    /** The number of in-sync voters, including this one. Valid only on the leader. */
    private int inSync;
    /** The last value reported to the metrics. */
    private long queuedBytes;

    Writes(
            Replica replica,
            PartitionSettings settings,
            TimerScheduler<ReplicaMessage> timers,
            ActorRef<RaftCommand> raft,
            Admission admission,
            Disk disk,
            ReplicaMetrics metrics,
            LoadMeter load) {
        this.replica = replica;
        this.settings = settings;
        this.timers = timers;
        this.raft = raft;
        this.admission = admission;
        this.disk = disk;
        this.metrics = metrics;
        this.load = load;
        this.proposals = new Proposals(settings, System::nanoTime, metrics::committed);
    }

    // Requests

    void write(Produce produce) {
        String problem = replica.problem();
        if (replica.isOutOfSpace()) {
            produce.replyTo().tell(new PartitionReply.DiskFull(produce.requestId()));
        } else if (problem != null) {
            produce.replyTo().tell(new PartitionReply.ReplicaFailed(produce.requestId(), problem));
        } else if (!replica.isServing()) {
            answerNotLeader(produce);
        } else if (!disk.space().leadersTakeRecords()) {
            produce.replyTo().tell(new PartitionReply.DiskFull(produce.requestId()));
            raft.tell(RaftCommand.StepAside.INSTANCE);
        } else if (inSync < replica.minInSync()) {
            produce.replyTo()
                    .tell(new PartitionReply.NotEnoughReplicas(produce.requestId(), inSync, replica.minInSync()));
        } else if (!proposals.offer(produce)) {
            produce.replyTo().tell(new PartitionReply.Overloaded(produce.requestId(), settings.queueBytesMax()));
        } else {
            load.produced(produce.sizeBytes());
            propose();
        }
        tellQueued();
    }

    void write(PartitionCommand.ProduceInTerm message) {
        if (replica.isServing() && replica.term() != message.term()) {
            answerNotLeader(message.produce());
        } else {
            write(message.produce());
        }
    }

    /** Proposes as many queued requests as the limits allow. */
    void propose() {
        while (replica.isServing() && !replica.isLogBehind() && !lingers()) {
            ProposalCounters before = proposals.counters();
            Optional<Proposal> next = proposals.next(nextOffset, replica.term(), sequencing);
            armEarlyTimer();
            if (next.isEmpty()) {
                return;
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
    }

    /** Returns whether to wait for more requests. If so, a {@link LingerOver} message is scheduled. */
    private boolean lingers() {
        long leftNanos = proposals.lingerNanos();
        if (leftNanos > 0 && !timers.isTimerActive(LingerOver.INSTANCE)) {
            timers.startSingleTimer(LingerOver.INSTANCE, Duration.ofNanos(leftNanos));
        }
        return leftNanos > 0;
    }

    /** Proposes the digest before the records, which must never be in the log without it. */
    private void propose(Proposal proposal) {
        long term = replica.term();
        boolean hasRecords = proposal.payload().sizeBytes() > 0;
        admission
                .takeTime()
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

    void onEarlyRoundOver() {
        proposals.refuseEarly(sequencing);
        tellQueued();
        armEarlyTimer();
    }

    private void armEarlyTimer() {
        if (proposals.hasEarly() && !timers.isTimerActive(EarlyRoundOver.INSTANCE)) {
            timers.startSingleTimer(EarlyRoundOver.INSTANCE, EARLY_ROUND);
        }
    }

    private final class BySequence implements Proposals.Sequencing {
        @Override
        public WriteVerdict decide(Produce request, long nextOffset) {
            return admission.decide(request, nextOffset);
        }

        @Override
        public void settled(Placed request) {
            answerProduced(request);
        }

        @Override
        public void refused(Produce request, SequenceVerdict why) {
            ProducerBatch batch = ProducerBatches.of(request.batches()).orElseThrow();
            request.replyTo().tell(new PartitionReply.SequenceRefused(request.requestId(), batch, why));
        }
    }

    // Replica events

    /** @param nextOffset the offset for the new leader's first record */
    void serves(long nextOffset) {
        this.nextOffset = nextOffset;
    }

    /** Fails all requests after a change of role or term. The outcome of appended proposals is unknown. */
    void roleChanged() {
        admission.lostLeadership();
        proposals.abandonAppended(Writes::answerUnknown);
        proposals.drainWaiting(this::answerNotLeader);
    }

    void appended(RaftEvent.ProposalAppended proposal) {
        proposals.appended(proposal.proposalId(), proposal.index());
    }

    void refused(RaftEvent.ProposalRefused proposal) {
        proposals.refused(proposal.proposalId(), placed -> answerNotLeader(placed.request()));
    }

    void committed(long index) {
        proposals.committed(index, Writes::answerProduced);
    }

    /** @param voters the number of in-sync voters, including this replica */
    void membersInSync(int voters) {
        inSync = voters;
    }

    /** Fails all requests because the replica has stopped. */
    void ended(String why) {
        proposals.abandonAll(Writes::answerUnknown, produce -> produce.replyTo()
                .tell(new PartitionReply.ReplicaFailed(produce.requestId(), why)));
        tellQueued();
    }

    /** Updates the queued bytes metric. Must be called whenever requests may have left the queue. */
    void tellQueued() {
        long now = proposals.queuedBytes();
        if (now != queuedBytes) {
            metrics.queued(now - queuedBytes);
            queuedBytes = now;
        }
    }

    /** Returns the totals over all proposals made so far. */
    ProposalCounters counters() {
        return proposals.counters();
    }

    // Responses

    private static void answerProduced(Placed placed) {
        Produce request = placed.request();
        request.replyTo()
                .tell(new PartitionReply.Produced(
                        request.requestId(),
                        placed.baseOffset(),
                        request.recordCount(),
                        placed.repeated(),
                        placed.duplicates()));
    }

    private static void answerUnknown(Placed placed) {
        placed.request()
                .replyTo()
                .tell(new PartitionReply.OutcomeUnknown(placed.request().requestId()));
    }

    private void answerNotLeader(Produce produce) {
        produce.replyTo().tell(new PartitionReply.NotLeader(produce.requestId(), replica.leader()));
    }
}
