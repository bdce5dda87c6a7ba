package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.SimulatedGroup;
import io.millrace.raft.sim.model.ObservableStateMachine;
import java.nio.ByteBuffer;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.Random;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A simulation of {@link SimulatedMembers} on top of the Raft simulator. The coordinator records are entries of a
 * partition that uses the real Raft core and log. Its three brokers are killed, paused and partitioned, and lose their
 * disks. The partition's leader is the coordinator. All invariants of Raft groups are checked as well.
 */
final class ReplicatedGroupSimulation implements SimulatedMembers.Environment {
    private static final List<Integer> BROKERS = List.of(1, 2, 3);
    /**
     * The delay before a write is resent. The simulator does not report writes that were dropped during a leadership
     * transfer.
     */
    private static final long WRITE_RETRY_MILLIS = 1_000;

    /**
     * One write of a coordinator.
     *
     * @param number a sequence number across all coordinators
     */
    private record Write(long number, List<KeyedRecord<StoredGroupRecord>> records) {}

    private final Random random;
    private final InjectedBug bug;
    private final SimulatedBrokers<Broker> brokers;
    private final SimulatedGroup partition;
    /** The writes, by the value of their entry in the simulated log. */
    private final Map<Long, Write> writes = new HashMap<>();
    /** The records that were current at each snapshot, by snapshot index. */
    private final Map<Long, List<KeyedRecord<StoredGroupRecord>>> checkpoints = new HashMap<>();

    private long writeCount;
    private long committedIndex;
    private GroupTable latest = new GroupTable();
    final SimulatedMembers members;
    int coordinators;

    ReplicatedGroupSimulation(long seed, InjectedBug bug) {
        this.random = new Random(seed);
        this.bug = bug;
        brokers = new SimulatedBrokers<>(seed, BROKERS.size(), Broker::new);
        partition = brokers.bootstrap("groups", BROKERS, Replica::new);
        members = new SimulatedMembers(this, random, bug, SimulatedMembers.Protocol.MILLRACE);
    }

    void run(int events) {
        brokers.start();
        members.start();
        for (int i = 0; i < events; i++) {
            brokers.run(1);
            members.checkIdentitys();
        }
        brokers.heal();
        members.heal();
        brokers.runUntil(() -> "rest: " + members.instability(latest), SimulatedMembers.SETTLE, () -> {
            members.checkIdentitys();
            return brokers.eventCount() % 100 == 0
                    && members.instability(latest).isEmpty()
                    && partition.hasConverged();
        });
    }

    @Override
    public long now() {
        return brokers.virtualMicros() / 1_000;
    }

    @Override
    public void after(long millis, Runnable action) {
        brokers.after(millis * 1_000, action);
    }

    /** Sends the command to a random broker, which forwards it to the leader that it knows. */
    @Override
    public void deliver(GroupCommand command, Consumer<GroupReply> replyTo) {
        int entryBroker = BROKERS.get(random.nextInt(BROKERS.size()));
        brokers.send(
                entryBroker,
                entryBroker,
                receiver -> partition
                        .leaderKnownTo(entryBroker)
                        .ifPresent(leader ->
                                brokers.send(entryBroker, leader, broker -> broker.handle(command, replyTo))));
    }

    private static GroupTable tableOf(List<KeyedRecord<StoredGroupRecord>> records) {
        GroupTable table = new GroupTable();
        records.forEach(table::apply);
        return table;
    }

    /** The state machine that applies the log on one broker. */
    private final class Replica implements ObservableStateMachine {
        private GroupTable table = new GroupTable();
        private long index;
        private long term;
        private long lastWrite;

        @Override
        public void apply(Entry entry) {
            index = entry.index();
            term = entry.term();
            if (entry.type() == EntryType.DATA) {
                apply(Objects.requireNonNull(writes.get(SimulatedGroup.valueOf(entry))));
            }
            if (index > committedIndex) {
                committedIndex = index;
                latest = table;
            }
        }

        private void apply(Write write) {
            if (write.number() != lastWrite) {
                lastWrite = write.number();
                write.records().forEach(table::apply);
                if (index > committedIndex) {
                    write.records().forEach(members::committed);
                }
            }
        }

        @Override
        public Payload snapshot() {
            checkpoints.put(index, table.records());
            return Payload.wrap(ByteBuffer.allocate(3 * Long.BYTES)
                    .putLong(index)
                    .putLong(term)
                    .putLong(lastWrite)
                    .array());
        }

        @Override
        public void restore(Payload snapshot) {
            ByteBuffer bytes = ByteBuffer.wrap(snapshot.toByteArray());
            index = bytes.getLong();
            term = bytes.getLong();
            lastWrite = bytes.getLong();
            table = tableOf(Objects.requireNonNull(checkpoints.get(index)));
        }

        @Override
        public long appliedIndex() {
            return index;
        }

        @Override
        public long hash() {
            return table.hashCode();
        }
    }

    /** A broker incarnation. It runs a coordinator for each term in which its replica is the leader. */
    private final class Broker implements SimulatedBrokers.BrokerProcess {
        private final int id;
        private @Nullable SimulatedCoordinator coordinator;
        private long term;
        /** The write in flight. There is at most one, and it includes all decisions that were pending. */
        private @Nullable Write write;

        private int decisionsInWrite;
        private long writtenMillis;

        Broker(int id) {
            this.id = id;
        }

        @Override
        public void tick() {
            if (!partition.isRunBy(id)) {
                partition.run(id);
            }
            SimulatedCoordinator current = coordinator();
            if (current != null) {
                continueWriting(current);
            }
        }

        void handle(GroupCommand command, Consumer<GroupReply> replyTo) {
            SimulatedCoordinator current = coordinator();
            if (current != null) {
                current.handle(command, replyTo);
                continueWriting(current);
            }
        }

        private Replica replica() {
            return (Replica) partition.stateOn(id).orElseThrow();
        }

        /**
         * Returns the current coordinator, if any. A coordinator starts once the first entry of its term is applied.
         */
        private @Nullable SimulatedCoordinator coordinator() {
            OptionalLong led = partition.termServedBy(id);
            if (!led.equals(OptionalLong.of(term))) {
                coordinator = null;
                write = null;
            }
            if (coordinator == null && led.isPresent() && replica().term == led.getAsLong()) {
                coordinators++;
                term = led.getAsLong();
                coordinator =
                        new SimulatedCoordinator(tableOf(replica().table.records()), () -> brokers.nowMillis(id), bug);
            }
            if (coordinator != null) {
                coordinator.tick(members.topics());
            }
            return coordinator;
        }

        private void continueWriting(SimulatedCoordinator writer) {
            if (write != null && replica().lastWrite == write.number()) {
                write = null;
                for (int i = 0; i < decisionsInWrite; i++) {
                    writer.pending.removeFirst().respond().run();
                }
            }
            if (write == null && !writer.pending.isEmpty()) {
                decisionsInWrite = writer.pending.size();
                append(new Write(
                        ++writeCount,
                        writer.pending.stream()
                                .flatMap(one -> one.records().stream())
                                .toList()));
            } else if (write != null && brokers.nowMillis(id) - writtenMillis > WRITE_RETRY_MILLIS) {
                append(write);
            }
        }

        private void append(Write next) {
            write = next;
            writtenMillis = brokers.nowMillis(id);
            long value = partition.nextValue();
            writes.put(value, next);
            partition.append(id, value);
        }
    }
}
