package io.millrace.broker.group.state;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.EntryType;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.sim.SimulatedBrokers;
import io.millrace.partition.sim.SimulatedGroup;
import io.millrace.partition.sim.StateMachine;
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
final class ReplicatedGroupSimulation implements SimulatedMembers.Stage {
    private static final List<Integer> BROKERS = List.of(1, 2, 3);
    /**
     * The delay before a write is resent. The simulator does not report writes that were dropped during a leadership
     * transfer.
     */
    private static final long WRITE_AGAIN_MILLIS = 1_000;

    /**
     * One write of a coordinator.
     *
     * @param number a sequence number across all coordinators
     */
    private record Write(long number, List<Fact> facts) {}

    private final Random random;
    private final Flaw flaw;
    private final SimulatedBrokers<Broker> brokers;
    private final SimulatedGroup partition;
    /** The writes, by the value of their entry in the simulated log. */
    private final Map<Long, Write> writes = new HashMap<>();
    /** The records that were current at each snapshot, by snapshot index. */
    private final Map<Long, List<Fact>> checkpoints = new HashMap<>();

    private long writesEver;
    private long committedIndex;
    private GroupTable latest = new GroupTable();
    final SimulatedMembers members;
    int coordinators;

    ReplicatedGroupSimulation(long seed, Flaw flaw) {
        this.random = new Random(seed);
        this.flaw = flaw;
        brokers = new SimulatedBrokers<>(seed, BROKERS.size(), Broker::new);
        partition = brokers.found("groups", BROKERS, Replica::new);
        members = new SimulatedMembers(this, random, flaw);
    }

    void run(int events) {
        brokers.start();
        members.start();
        for (int i = 0; i < events; i++) {
            brokers.run(1);
            members.checkOwners();
        }
        brokers.heal();
        members.heal();
        brokers.runUntil(() -> "rest: " + members.unrest(latest), SimulatedMembers.SETTLE, () -> {
            members.checkOwners();
            return brokers.eventCount() % 100 == 0 && members.unrest(latest).isEmpty() && partition.isWhole();
        });
    }

    @Override
    public long now() {
        return brokers.virtualMicros() / 1_000;
    }

    @Override
    public void after(long millis, Runnable what) {
        brokers.after(millis * 1_000, what);
    }

    /** Sends the command to a random broker, which forwards it to the leader that it knows. */
    @Override
    public void deliver(GroupCommand command, Consumer<GroupReply> replyTo) {
        int asked = BROKERS.get(random.nextInt(BROKERS.size()));
        brokers.send(asked, asked, frontDoor -> partition
                .leaderKnownTo(asked)
                .ifPresent(leader -> brokers.send(asked, leader, broker -> broker.handle(command, replyTo))));
    }

    private static GroupTable tableOf(List<Fact> facts) {
        GroupTable table = new GroupTable();
        facts.forEach(table::apply);
        return table;
    }

    /** The state machine that applies the log on one broker. */
    private final class Replica implements StateMachine {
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
                write.facts().forEach(table::apply);
                if (index > committedIndex) {
                    write.facts().forEach(members::committed);
                }
            }
        }

        @Override
        public Payload snapshot() {
            checkpoints.put(index, table.facts());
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
    private final class Broker implements SimulatedBrokers.Software {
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
            SimulatedCoordinator present = coordinator();
            if (present != null) {
                writeOn(present);
            }
        }

        void handle(GroupCommand command, Consumer<GroupReply> replyTo) {
            SimulatedCoordinator present = coordinator();
            if (present != null) {
                present.handle(command, replyTo);
                writeOn(present);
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
                        new SimulatedCoordinator(tableOf(replica().table.facts()), () -> brokers.nowMillis(id), flaw);
            }
            if (coordinator != null) {
                coordinator.tick(members.topics());
            }
            return coordinator;
        }

        private void writeOn(SimulatedCoordinator of) {
            if (write != null && replica().lastWrite == write.number()) {
                write = null;
                for (int i = 0; i < decisionsInWrite; i++) {
                    of.pending.removeFirst().answer().run();
                }
            }
            if (write == null && !of.pending.isEmpty()) {
                decisionsInWrite = of.pending.size();
                append(new Write(
                        ++writesEver,
                        of.pending.stream().flatMap(one -> one.facts().stream()).toList()));
            } else if (write != null && brokers.nowMillis(id) - writtenMillis > WRITE_AGAIN_MILLIS) {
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
