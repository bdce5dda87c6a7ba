package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import org.jspecify.annotations.Nullable;

/**
 * A randomized simulation of three replicas with diverging logs, leader changes by Raft's rules, restarts and lost
 * responses. Clients retry each batch until it is acknowledged. Subclasses define the entry contents and the
 * invariants.
 *
 * @param <C> the content of an entry
 */
abstract class ReplicatedWriteSimulation<C extends ReplicatedWriteSimulation.Content> {
    private static final int REPLICAS = 3;
    static final int CLIENTS = 3;

    interface Content {
        int recordCount();
    }

    /** @param content null for a leader's no-op entry */
    record Entry<C extends Content>(long term, @Nullable C content, long offset) {
        long nextOffset() {
            return content == null ? offset : offset + content.recordCount();
        }
    }

    final class Replica {
        final List<Entry<C>> log = new ArrayList<>();
        ProducerStateLoader loader = new ProducerStateLoader(0);
        private boolean restored;
        /** The deduplication limits that this replica was started with. */
        Optional<DedupBounds> ownBounds = bounds;

        private byte[] snapshot = new ProducerState(bounds).toBytes();
        private long snapshotIndex;
        long commitIndex;

        private long lastTerm() {
            return log.isEmpty() ? 0 : log.get(log.size() - 1).term();
        }

        private long nextOffset() {
            return log.isEmpty() ? 0 : log.get(log.size() - 1).nextOffset();
        }

        private void append(Entry<C> entry) {
            log.add(entry);
            toUpdate(log.size(), entry).ifPresent(loader::onAppended);
        }

        private void commit(long index) {
            if (index > commitIndex) {
                commitIndex = index;
                loader.onCommitted(index);
            }
        }

        /** Restarts the replica. It relearns the commit index from a leader, or by becoming one. */
        private void restart() {
            commitIndex = 0;
            loader = new ProducerStateLoader(log.size());
            ownBounds = bounds;
            restored = false;
        }

        private void restoreOrRead() {
            if (!restored) {
                ProducerState.fromBytesIfComplete(snapshot, ownBounds)
                        .ifPresentOrElse(
                                state -> loader.restore(state, snapshotIndex),
                                () -> loader.restore(new ProducerState(ownBounds), 0));
                restored = true;
            }
            loader.nextReplayRange().ifPresent(range -> {
                long last = range.first() + random.nextInt((int) (range.last() - range.first() + 1));
                List<LogUpdate> found = new ArrayList<>();
                for (long index = range.first(); index <= last; index++) {
                    toUpdate(index, log.get((int) index - 1)).ifPresent(found::add);
                }
                loader.replay(found, last);
            });
        }

        private void takeSnapshot() {
            if (loader.isLoaded()) {
                snapshot = loader.loadedState().committedCopy().toBytes();
                snapshotIndex = loader.committedIndex();
            }
        }
    }

    static final class Client {
        final int id;
        int written;
        int nextSequence;

        private Client(int id) {
            this.id = id;
        }

        ProducerBatch batch(int recordCount) {
            return new ProducerBatch(id, (short) 0, nextSequence, recordCount);
        }
    }

    final Random random;
    /** The limits for replicas that start from now on. */
    Optional<DedupBounds> bounds;

    final List<Replica> replicas = new ArrayList<>();
    final List<Client> clients = new ArrayList<>();
    private final List<Entry<C>> proposed = new ArrayList<>();
    private @Nullable Replica leader;
    long term;
    private long ownFirstIndex;
    long proposedOffset;
    int elections;

    ReplicatedWriteSimulation(Random random, Optional<DedupBounds> bounds) {
        this.random = random;
        this.bounds = bounds;
        for (int i = 0; i < REPLICAS; i++) {
            replicas.add(new Replica());
        }
        for (int i = 0; i < CLIENTS; i++) {
            clients.add(new Client(i));
        }
    }

    abstract Optional<LogUpdate> toUpdate(long index, Entry<C> entry);

    /** Sends the client's unacknowledged batch. */
    abstract void send(Client client, Replica leader);

    abstract void check();

    final void run(int steps) {
        for (int step = 0; step < steps; step++) {
            step();
            check();
        }
        healAndWriteOnce();
    }

    /** Queues an entry to be appended to the leader's log later. */
    final void propose(C content) {
        proposed.add(new Entry<>(term, content, proposedOffset));
        proposedOffset += content.recordCount();
    }

    final boolean hasProposed() {
        return !proposed.isEmpty();
    }

    final boolean isServing(Replica replica) {
        return replica == leader && replica.commitIndex >= ownFirstIndex;
    }

    private void step() {
        Replica any = replicas.get(random.nextInt(REPLICAS));
        switch (random.nextInt(20)) {
            case 0 -> elect(any);
            case 1 -> restart(any);
            case 2 -> any.takeSnapshot();
            case 3, 4, 5, 6, 7 -> replicateTo(any);
            case 8, 9 -> commit();
            case 10, 11 -> appendProposed();
            case 12, 13 -> any.restoreOrRead();
            default -> send(clients.get(random.nextInt(CLIENTS)));
        }
    }

    /** Checks that, without further faults, every electable replica makes progress for every client. */
    private void healAndWriteOnce() {
        for (Replica candidate : replicas) {
            int already = elections;
            for (int attempt = 0; attempt < 20 && elections == already; attempt++) {
                elect(candidate);
            }
            if (elections == already) {
                continue; // its log is not up to date
            }
            List<Integer> before =
                    clients.stream().map(client -> client.written).toList();
            for (int round = 0; round < 500 && !allBeyond(before); round++) {
                replicas.forEach(Replica::restoreOrRead);
                replicas.forEach(this::replicateTo);
                commit();
                appendProposed();
                clients.forEach(this::send);
            }
            assertThat(allBeyond(before)).isTrue();
            check();
        }
    }

    private boolean allBeyond(List<Integer> before) {
        return clients.stream().allMatch(client -> client.written > before.get(client.id));
    }

    private void send(Client client) {
        Replica to = leader;
        if (to != null && isServing(to) && to.loader.isLoaded()) {
            send(client, to);
        }
    }

    /** Elects the candidate if its log is at least as up to date as the voter's (Raft §5.4.1). */
    private void elect(Replica candidate) {
        Replica voter = replicas.get(random.nextInt(REPLICAS));
        boolean upToDate = candidate.lastTerm() > voter.lastTerm()
                || (candidate.lastTerm() == voter.lastTerm() && candidate.log.size() >= voter.log.size());
        if (voter == candidate || !upToDate) {
            return;
        }
        stepDown();
        elections++;
        term++;
        leader = candidate;
        candidate.append(new Entry<>(term, null, candidate.nextOffset()));
        ownFirstIndex = candidate.log.size();
        proposedOffset = candidate.nextOffset();
    }

    private void stepDown() {
        proposed.clear();
        if (leader != null) {
            leader.loader.abandonProposed();
        }
        leader = null;
    }

    private void restart(Replica replica) {
        if (replica == leader) {
            stepDown();
        }
        replica.restart();
    }

    private void replicateTo(Replica follower) {
        Replica from = leader;
        if (from == null || follower == from) {
            return;
        }
        int same = 0;
        while (same < Math.min(from.log.size(), follower.log.size())
                && from.log.get(same).equals(follower.log.get(same))) {
            same++;
        }
        if (same < follower.log.size() && same < from.log.size()) {
            follower.log.subList(same, follower.log.size()).clear();
            follower.loader.onTruncated(same + 1);
        }
        int until = Math.min(from.log.size(), follower.log.size() + random.nextInt(4));
        while (follower.log.size() < until) {
            follower.append(from.log.get(follower.log.size()));
        }
        if (follower.log.equals(from.log.subList(0, Math.min(from.log.size(), follower.log.size())))) {
            follower.commit(Math.min(from.commitIndex, follower.log.size()));
        }
    }

    /** Commits the entries of the leader's term that a majority has (Raft §5.4.2). */
    private void commit() {
        Replica from = leader;
        if (from == null) {
            return;
        }
        for (int index = from.log.size(); index > from.commitIndex; index--) {
            List<Entry<C>> prefix = from.log.subList(0, index);
            int size = index;
            long matching = replicas.stream()
                    .filter(each ->
                            each.log.size() >= size && each.log.subList(0, size).equals(prefix))
                    .count();
            if (matching > REPLICAS / 2 && from.log.get(index - 1).term() == term) {
                from.commit(index);
            }
        }
    }

    private void appendProposed() {
        for (int i = random.nextInt(4); i > 0 && leader != null && !proposed.isEmpty(); i--) {
            leader.append(proposed.remove(0));
        }
    }
}
