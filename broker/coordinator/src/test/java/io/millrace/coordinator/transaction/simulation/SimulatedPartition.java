package io.millrace.coordinator.transaction.simulation;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.coordinator.simulation.SimulatedNetwork;
import io.millrace.partition.producer.Digest;
import io.millrace.partition.producer.OpenTransaction;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.producer.WriteVerdict;
import io.millrace.partition.replica.fetch.CommittedBatches;
import io.millrace.partition.replica.produce.ProducerBatches;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.TransactionMarker;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.Deque;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/**
 * Three replicas with the production {@link ProducerState} and {@link CommittedBatches}, on a model of Raft. Followers
 * lag, elections truncate uncommitted entries, and replicas restart from snapshots. A consumer reads from any replica.
 */
final class SimulatedPartition {
    /** An entry with one batch, or without one as a leader's first entry. Its index is its position plus 1. */
    private record Entry(long term, Optional<RecordBatch> batch, long nextOffset) {}

    private record Waiter(long offset, Consumer<Boolean> respond) {}

    private static final class Replica {
        final List<Entry> log = new ArrayList<>();
        ProducerState state = new ProducerState(Optional.empty());
        byte[] snapshot = state.toBytes();
        int snapshotIndex;
        int commitIndex;
        long stableOffset;

        long offsetAfter(int index) {
            return index == 0 ? 0 : log.get(index - 1).nextOffset();
        }

        long lastTerm() {
            return log.isEmpty() ? 0 : log.get(log.size() - 1).term();
        }
    }

    final PartitionKey key;
    private final SimulatedNetwork network;
    private final TransactionBug bug;
    private final TransactionChecker checker;
    private final List<Replica> replicas = List.of(new Replica(), new Replica(), new Replica());
    private final Deque<Entry> proposed = new ArrayDeque<>();
    private final List<Waiter> waiting = new ArrayList<>();
    private Replica leader = replicas.get(0);
    private long term;
    private int firstIndexOfTerm;
    private long nextOffset;
    private long leaderStableOffset;
    private long stalledUntilMillis;

    /** What the consumer has read, by offset. */
    private final TreeMap<Long, String> consumed = new TreeMap<>();

    private long position;
    int truncations;

    SimulatedPartition(
            PartitionKey key,
            SimulatedNetwork network,
            TransactionBug bug,
            TransactionChecker checker,
            int failoverMillis) {
        this.key = key;
        this.network = network;
        this.bug = bug;
        this.checker = checker;
        network.faultEvery(failoverMillis, this::stallAndElect);
        network.faultEvery(600, () -> restart(network.pick(replicas)));
        network.every(400, () -> takeSnapshot(network.pick(replicas)));
        network.every(60, () -> replicate(network.pick(replicas)));
        network.every(60, () -> read(network.pick(replicas)));
    }

    // Writes.

    /** Responds with whether the batch is committed or was rejected. An election leaves the outcome unknown. */
    void produce(Bytes request, long transactionNumber, Consumer<Boolean> respond) {
        if (leader.commitIndex < firstIndexOfTerm) {
            return;
        }
        byte[] bytes = request.toByteArray();
        RecordBatches.assignOffsets(bytes, 0, bytes.length, nextOffset, (int) term);
        RecordBatch batch = RecordBatch.at(Bytes.wrap(bytes), 0);
        WriteVerdict verdict =
                decide(batch, bug == TransactionBug.ACCEPTS_LATE_WRITES ? Long.MAX_VALUE : transactionNumber);
        network.trace(key, batch.isControl() ? TransactionMarker.of(batch) : batch, transactionNumber, verdict);
        if (verdict instanceof WriteVerdict.Rejected) {
            respond.accept(false);
        } else if (verdict instanceof WriteVerdict.AlreadyWritten original
                && !(batch.isControl() && bug == TransactionBug.APPENDS_LATE_MARKERS)) {
            waiting.add(new Waiter(
                    bug == TransactionBug.ACKNOWLEDGES_UNCOMMITTED_DUPLICATES ? -1 : original.awaitedOffset(),
                    respond));
            respondToCommitted();
        } else {
            nextOffset = batch.nextOffset();
            proposed.add(new Entry(term, Optional.of(batch), nextOffset));
            waiting.add(new Waiter(batch.lastOffset(), respond));
            network.within(3, this::appendProposed);
        }
    }

    private WriteVerdict decide(RecordBatch batch, long transactionNumber) {
        Optional<ProducerBatch> sequenced = sequenceOf(batch);
        return ProducerBatches.isInTransaction(batch)
                ? leader.state.proposeTransactional(
                        ProducerBatches.updateOf(batch, nextOffset, batch.recordCount()),
                        transactionNumber,
                        sequenced,
                        SequencePolicy.STRICT)
                : leader.state.propose(sequenced, batch.recordCount(), List.of(), nextOffset, 0, SequencePolicy.STRICT);
    }

    private static Optional<ProducerBatch> sequenceOf(RecordBatch batch) {
        return Optional.of(batch).filter(ProducerBatches::isSequenced).map(ProducerBatches::describe);
    }

    private void appendProposed() {
        if (!proposed.isEmpty()) {
            append(leader, proposed.remove());
            network.within(8, () -> replicate(anotherThan(leader)));
        }
    }

    private static void append(Replica replica, Entry entry) {
        replica.log.add(entry);
        applyEntry(replica, replica.log.size());
    }

    private static void applyEntry(Replica replica, int index) {
        Entry entry = replica.log.get(index - 1);
        entry.batch()
                .ifPresent(batch -> replica.state.onAppended(new LogUpdate.Records(
                        index,
                        entry.term(),
                        batch.baseOffset(),
                        batch.recordCount(),
                        sequenceOf(batch)
                                .map(header -> new Digest.SequencedBatch(header, batch.baseOffset(), 0))
                                .stream()
                                .toList(),
                        ProducerBatches.isInTransaction(batch)
                                ? List.of(ProducerBatches.updateOf(batch, batch.baseOffset(), batch.recordCount()))
                                : List.of())));
    }

    // Replication.

    /** Copies the leader's log to a follower, which makes a majority. The acknowledgement may be lost. */
    private void replicate(Replica follower) {
        if (follower.equals(leader) || isStalled()) {
            return;
        }
        int common = Math.min(follower.log.size(), leader.log.size());
        while (common > 0
                && follower.log.get(common - 1).term()
                        != leader.log.get(common - 1).term()) {
            common--;
        }
        if (common < follower.log.size()) {
            follower.log.subList(common, follower.log.size()).clear();
            follower.state.onTruncated(common + 1L);
            truncations++;
        }
        leader.log.subList(common, leader.log.size()).forEach(entry -> append(follower, entry));
        if (common < leader.snapshotIndex) {
            follower.snapshot = leader.snapshot;
            follower.snapshotIndex = leader.snapshotIndex;
            follower.commitIndex = leader.snapshotIndex;
            restore(follower);
        }
        commit(follower, leader.commitIndex);
        if (!network.fault(0.1)) {
            commit(leader, leader.log.size());
            checker.require(leader.stableOffset >= leaderStableOffset, "a new leader's stable offset went back", key);
            leaderStableOffset = leader.stableOffset;
            respondToCommitted();
        }
    }

    /** Returns whether the leader is cut off. That lasts a while, so that requests pile up before an election. */
    private boolean isStalled() {
        return network.nowMillis() < stalledUntilMillis;
    }

    private void commit(Replica replica, int index) {
        replica.commitIndex = Math.max(replica.commitIndex, index);
        replica.state.onCommitted(replica.commitIndex);
        long stable = replica.state.transactions().lastStableOffset(replica.offsetAfter(replica.commitIndex));
        checker.require(stable >= replica.stableOffset, "the stable offset went back", key);
        replica.stableOffset = stable;
    }

    private void respondToCommitted() {
        long highWatermark = leader.offsetAfter(leader.commitIndex);
        waiting.stream()
                .filter(waiter -> waiter.offset() < highWatermark)
                .forEach(waiter -> waiter.respond().accept(true));
        waiting.removeIf(waiter -> waiter.offset() < highWatermark);
    }

    private Replica anotherThan(Replica replica) {
        return replicas.get((replicas.indexOf(replica) + 1 + network.random.nextInt(2)) % replicas.size());
    }

    private void stallAndElect() {
        stalledUntilMillis = network.nowMillis() + network.random.nextInt(400);
        network.after(stalledUntilMillis - network.nowMillis(), this::elect);
    }

    /** Elects the replica with the more recent log out of a random majority. */
    private void elect() {
        leader.state.abandonProposed();
        proposed.clear();
        waiting.clear();
        Replica one = network.pick(replicas);
        Replica other = anotherThan(one);
        Comparator<Replica> recency =
                Comparator.comparingLong(Replica::lastTerm).thenComparingInt(replica -> replica.log.size());
        leader = recency.compare(one, other) >= 0 ? one : other;
        nextOffset = leader.offsetAfter(leader.log.size());
        append(leader, new Entry(++term, Optional.empty(), nextOffset));
        firstIndexOfTerm = leader.log.size();
        network.trace(key, "has a new leader whose log ends at", nextOffset);
    }

    /** Takes a snapshot. Retention may first remove records that the consumer has read. */
    private void takeSnapshot(Replica replica) {
        if (network.chance(0.2)) {
            replica.state.advanceLogStartOffset(network.random.nextLong(Math.min(position, replica.stableOffset) + 1));
        }
        replica.snapshot = (bug == TransactionBug.FORGETS_TRANSACTIONS_IN_SNAPSHOTS
                        ? new ProducerState(Optional.empty())
                        : replica.state.committedCopy())
                .toBytes();
        replica.snapshotIndex = replica.commitIndex;
    }

    private void restart(Replica replica) {
        restore(replica);
        if (replica.equals(leader)) {
            elect();
        }
    }

    private void restore(Replica replica) {
        replica.state = ProducerState.fromBytes(replica.snapshot, Optional.empty());
        for (int index = replica.snapshotIndex + 1; index <= replica.log.size(); index++) {
            applyEntry(replica, index);
        }
        commit(replica, replica.commitIndex);
    }

    // Reads.

    /** Returns the open transactions according to any replica, as a deposed leader might. */
    List<OpenTransaction> openTransactions() {
        return network.pick(replicas).state.transactions().open();
    }

    /** Continues the consumer's read, or repeats an earlier part of it, which must have the same result. */
    private void read(Replica replica) {
        long from = network.chance(0.3) ? network.random.nextLong(position + 1) : position;
        if (from < replica.state.logStartOffset()) {
            return;
        }
        List<Bytes> stored = replica.log.subList(0, replica.commitIndex).stream()
                .filter(entry -> entry.nextOffset() > from)
                .flatMap(entry -> entry.batch().stream())
                .limit(1L + network.random.nextInt(12))
                .map(RecordBatch::bytes)
                .toList();
        if (stored.isEmpty()) {
            return;
        }
        ByteBuffer joined =
                ByteBuffer.allocate(stored.stream().mapToInt(Bytes::size).sum());
        stored.forEach(bytes -> joined.put(bytes.toByteArray()));
        LogSlice slice = LogSlice.of(Payload.wrap(joined.array()));
        LogSlice visible = CommittedBatches.filter(
                slice,
                bug == TransactionBug.READS_PAST_STABLE_OFFSET ? Long.MAX_VALUE : replica.stableOffset,
                replica.state.transactions().aborted(from, slice.nextOffset()));
        if (!visible.isEmpty()) {
            consume(from, visible);
        }
    }

    private void consume(long from, LogSlice visible) {
        TreeMap<Long, String> found = new TreeMap<>();
        for (RecordBatch batch : visible.batches()) {
            if (!batch.isControl()) {
                batch.records()
                        .forEach(record -> found.put(
                                record.offset(),
                                new String(
                                        Objects.requireNonNull(record.value()).toByteArray(), UTF_8)));
            }
        }
        long repeatedTo = Math.min(position, visible.nextOffset());
        checker.require(
                found.subMap(from, repeatedTo).equals(consumed.subMap(from, repeatedTo)),
                "two committed reads differ",
                key);
        consumed.putAll(found.tailMap(position));
        found.tailMap(position).values().forEach(checker::onVisible);
        position = Math.max(position, visible.nextOffset());
    }

    /** Checks that no transaction hangs, and that the consumer has read the whole log. */
    void checkSettled() {
        replicas.forEach(this::replicate);
        replicas.forEach(this::replicate);
        for (Replica replica : replicas) {
            checker.require(
                    replica.stableOffset == nextOffset,
                    "a transaction hangs",
                    List.of(key, replica.state.transactions().open()));
        }
        for (long reads = 10 * (nextOffset - position + 10); reads > 0 && position < nextOffset; reads--) {
            read(leader);
        }
        checker.require(position == nextOffset, "the consumer does not reach the end of the log", key);
    }
}
