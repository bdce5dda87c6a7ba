package io.millrace.partition.sim;

import io.millrace.partition.raft.Entry;
import io.millrace.partition.raft.Input;
import io.millrace.partition.raft.Membership;
import io.millrace.partition.raft.NodeId;
import io.millrace.protocol.record.RecordBatch;
import java.nio.ByteBuffer;
import java.util.Collection;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** A Raft group on {@link SimulatedBrokers}, as the processes there see and steer it: each through its own member. */
public final class SimulatedGroup {
    private final World world;
    private final NavigableMap<NodeId, ? extends Broker<?>> brokers;
    private final Clients clients;
    private boolean over;

    SimulatedGroup(World world, NavigableMap<NodeId, ? extends Broker<?>> brokers, SplittableRandom random) {
        this.world = world;
        this.brokers = brokers;
        this.clients = new Clients(world, random);
    }

    World world() {
        return world;
    }

    public String name() {
        return world.name;
    }

    /** Clients append records and read them from now on. */
    public void isUsed() {
        clients.start();
    }

    void heal() {
        clients.stop();
        world.faults = Faults.NONE;
        world.members.values().forEach(member -> member.disk.storage().clearFaults());
        world.shells().forEach(shell -> shell.disksTakeUpTo(4_000));
    }

    // ----------------------------------------------------------------------------------- of a broker's own member

    private Member member(int broker) {
        return Objects.requireNonNull(world.members.get(new NodeId(broker)));
    }

    private Broker<?> broker(int id) {
        return Objects.requireNonNull(brokers.get(new NodeId(id)));
    }

    private @Nullable Shell shell(int broker) {
        return member(broker).shell();
    }

    /** The member there starts, and starts again whenever it ends while the broker does not. */
    public void run(int broker) {
        broker(broker).run(member(broker));
    }

    public boolean isRunBy(int broker) {
        return broker(broker).runs(member(broker));
    }

    /** Whether there is something of it on that disk, running or not. */
    public boolean isOnDiskOf(int broker) {
        return isRunBy(broker) || !member(broker).disk.storage().list().isEmpty();
    }

    /** The broker deletes its member's log: a group can lose no voter's like that. */
    public void delete(int broker) {
        world.site.note("broker " + broker + " deletes " + world.name);
        if (!over) {
            world.checks.deletes(new NodeId(broker));
        }
        broker(broker).delete(member(broker));
    }

    /** Nobody needs it any more. */
    public void end() {
        over = true;
        clients.stop();
    }

    boolean isOver() {
        return over;
    }

    /** Counts the lives of the member there: what one was told the next does not know. */
    public int lives(int broker) {
        return member(broker).lives();
    }

    /** The member there hears who shall be the members. */
    public void tellTarget(int broker, Collection<Integer> voters) {
        tell(broker, new Input.Target(SimulatedBrokers.nodes(voters)));
    }

    public void setMembers(int broker, Collection<Integer> voters, Collection<Integer> learners) {
        tell(broker, new Input.Members(SimulatedBrokers.nodes(voters), SimulatedBrokers.nodes(learners)));
    }

    /** The member there is to hand over, if it leads. */
    public void tellToHandOver(int broker, int to) {
        tell(broker, new Input.TransferLeadership(new NodeId(to)));
    }

    private void tell(int broker, Input input) {
        Shell shell = shell(broker);
        if (shell != null) {
            shell.deliver(input);
        }
    }

    /** Whether that member leads and knows all that is committed. */
    public boolean isServedBy(int broker) {
        Shell shell = shell(broker);
        return shell != null && shell.partition().isServing();
    }

    /** In which term that is so; empty if it is not. */
    public OptionalLong termServedBy(int broker) {
        Shell shell = shell(broker);
        return shell != null && shell.partition().isServing()
                ? OptionalLong.of(shell.partition().term())
                : OptionalLong.empty();
    }

    /** Who leads, as the member there believes. */
    public OptionalInt leaderKnownTo(int broker) {
        Shell shell = shell(broker);
        return shell == null
                ? OptionalInt.empty()
                : shell.leader().map(leader -> OptionalInt.of(leader.value())).orElse(OptionalInt.empty());
    }

    /** The brokers that hold the group, if its leader is there and nothing about them is under way. */
    public Optional<Set<Integer>> settledOn(int broker) {
        Shell shell = shell(broker);
        if (shell == null || !shell.partition().isServing() || !shell.core().isMembershipCommitted()) {
            return Optional.empty();
        }
        Membership membership = shell.core().membership();
        return membership.learners().isEmpty()
                ? Optional.of(membership.voters().stream().map(NodeId::value).collect(Collectors.toUnmodifiableSet()))
                : Optional.empty();
    }

    /** The voters in the latest configuration of that member; empty if it is down. */
    public Set<Integer> votersOn(int broker) {
        Shell shell = shell(broker);
        return shell == null
                ? Set.of()
                : shell.core().membership().voters().stream()
                        .map(NodeId::value)
                        .collect(Collectors.toUnmodifiableSet());
    }

    /** What the member there has applied; empty if it is down. */
    public Optional<StateMachine> stateOn(int broker) {
        return Optional.ofNullable(shell(broker)).map(shell -> shell.partition().stateMachine());
    }

    /** A value that somebody wants appended. No other will ever be the same. */
    public long nextValue() {
        return world.history.append(1);
    }

    /** Of an entry that {@link #append} has made. */
    public static long valueOf(Entry entry) {
        return ByteBuffer.wrap(entry.payload().toByteArray()).getLong(RecordBatch.HEADER_SIZE);
    }

    /** Asks the member there to append it: nothing comes of that if it does not lead, or has too much to do. */
    public void append(int broker, long value) {
        Shell shell = shell(broker);
        if (shell != null) {
            shell.partition().produce(new Partition.Produce(value, 1, Batches.of(value, 1, 0)));
        }
    }

    // ------------------------------------------------------------------------------------------------- in the end

    /** Whether there is a leader, and all its members have the same log, and have applied it. */
    public boolean isWhole() {
        List<Shell> group = world.group();
        return !group.isEmpty()
                && group.stream()
                        .allMatch(shell -> shell.core().isRecovered()
                                && shell.core().membership().members().size() == group.size())
                && world.checks.areEqual(group);
    }

    /** Somebody appends one more record. */
    public void use() {
        clients.produce();
    }

    public long acknowledgedCount() {
        return world.history.acknowledgedCount();
    }

    /** Reads all records that there are at whoever serves; whether it could, to the end. */
    public boolean isReadThrough() {
        return world.shells().stream()
                .filter(shell -> shell.partition().isServing())
                .anyMatch(shell -> shell.partition().readThrough());
    }
}
