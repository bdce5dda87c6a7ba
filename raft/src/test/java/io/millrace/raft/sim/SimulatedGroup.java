package io.millrace.raft.sim;

import io.millrace.protocol.record.RecordBatch;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.environment.FaultProfile;
import io.millrace.raft.sim.model.Batches;
import io.millrace.raft.sim.model.ObservableStateMachine;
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
import java.util.function.IntPredicate;
import java.util.function.LongConsumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * A Raft group on {@link SimulatedBrokers}. Each broker process observes and controls the group through its local
 * member.
 */
public final class SimulatedGroup {
    private final World world;
    private final NavigableMap<NodeId, ? extends Broker<?>> brokers;
    private final Clients clients;
    private boolean ended;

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

    /** Starts clients that append and read records. */
    public void startClients() {
        clients.start();
    }

    void heal() {
        clients.stop();
        world.faults = FaultProfile.NONE;
        world.members.values().forEach(member -> member.machine.disk.clearFaults());
    }

    // Operations on a broker's local member

    private SimulatedMember member(int broker) {
        return Objects.requireNonNull(world.members.get(new NodeId(broker)));
    }

    private Broker<?> broker(int id) {
        return Objects.requireNonNull(brokers.get(new NodeId(id)));
    }

    private @Nullable RunningReplica replica(int broker) {
        return member(broker).replica();
    }

    /** Starts the broker's member. It restarts after a failure for as long as the broker is running. */
    public void run(int broker) {
        broker(broker).run(member(broker));
    }

    /** Returns the broker's member, for a process that opens and closes it instead of calling {@link #run}. */
    public SupervisedMember ownedBy(int broker) {
        return new SupervisedMember(world, broker(broker), member(broker));
    }

    public boolean isRunBy(int broker) {
        return broker(broker).runs(member(broker));
    }

    /** Returns whether the broker runs a member of this group or has its files on disk. */
    public boolean isOnDiskOf(int broker) {
        return isRunBy(broker) || !member(broker).disk.storage().list().isEmpty();
    }

    /** Deletes the log of the broker's member. This violates a property if the member is a voter. */
    public void delete(int broker) {
        world.environment.note("broker " + broker + " deletes " + world.name);
        if (!ended) {
            world.checks.deletes(new NodeId(broker));
        }
        broker(broker).delete(member(broker));
    }

    /** Ends the group, after which its replicas may be deleted. */
    public void end() {
        ended = true;
        clients.stop();
    }

    boolean hasEnded() {
        return ended;
    }

    /** Returns how many times the broker's member has started. A restarted member has forgotten earlier inputs. */
    public int startCount(int broker) {
        return member(broker).startCount();
    }

    /** Sends the target voters to the broker's member. */
    public void setTarget(int broker, Collection<Integer> voters) {
        deliver(broker, new RaftCommand.SetTarget(SimulatedBrokers.nodes(voters)));
    }

    public void setMembers(int broker, Collection<Integer> voters, Collection<Integer> learners) {
        deliver(broker, new RaftCommand.SetMembers(SimulatedBrokers.nodes(voters), SimulatedBrokers.nodes(learners)));
    }

    /** Asks the broker's member to transfer leadership, if it is the leader. */
    public void transferLeadership(int broker, int to) {
        Optional.ofNullable(replica(broker)).ifPresent(replica -> replica.transferLeadership(new NodeId(to)));
    }

    private void deliver(int broker, RaftCommand command) {
        RunningReplica replica = replica(broker);
        if (replica != null) {
            replica.tell(command);
        }
    }

    /** Returns whether the broker's member is the leader and knows all committed entries. */
    public boolean isServedBy(int broker) {
        RunningReplica replica = replica(broker);
        return replica != null && replica.partition().isServing();
    }

    /** Returns the term in which the broker's member is serving, or empty if it is not. */
    public OptionalLong termServedBy(int broker) {
        RunningReplica replica = replica(broker);
        return replica != null && replica.partition().isServing()
                ? OptionalLong.of(replica.partition().term())
                : OptionalLong.empty();
    }

    /** Returns the leader known to the broker's member. */
    public OptionalInt leaderKnownTo(int broker) {
        RunningReplica replica = replica(broker);
        return replica == null
                ? OptionalInt.empty()
                : replica.core()
                        .leader()
                        .map(leader -> OptionalInt.of(leader.value()))
                        .orElse(OptionalInt.empty());
    }

    /** Returns the group's brokers if this broker is serving as the leader and no membership change is in progress. */
    public Optional<Set<Integer>> settledOn(int broker) {
        RunningReplica replica = replica(broker);
        if (replica == null
                || !replica.partition().isServing()
                || !replica.core().isMembershipCommitted()) {
            return Optional.empty();
        }
        Membership membership = replica.core().membership();
        return membership.learners().isEmpty()
                ? Optional.of(membership.voters().stream().map(NodeId::value).collect(Collectors.toUnmodifiableSet()))
                : Optional.empty();
    }

    /** Returns the voters in the latest configuration of the broker's member, or an empty set if it is down. */
    public Set<Integer> votersOn(int broker) {
        RunningReplica replica = replica(broker);
        return replica == null
                ? Set.of()
                : replica.core().membership().voters().stream()
                        .map(NodeId::value)
                        .collect(Collectors.toUnmodifiableSet());
    }

    /** Returns the state machine of the broker's member, or empty if it is down. */
    public Optional<ObservableStateMachine> stateOn(int broker) {
        return Optional.ofNullable(replica(broker))
                .map(replica -> replica.partition().stateMachine());
    }

    /** Returns a new unique value to append. */
    public long nextValue() {
        return world.history.append(1);
    }

    /** Returns the value in an entry created by {@link #append}. */
    public static long valueOf(Entry entry) {
        return ByteBuffer.wrap(entry.payload().toByteArray()).getLong(RecordBatch.HEADER_SIZE);
    }

    /**
     * Asks the broker's member to append the value. The request is dropped if the member is not the leader or is
     * overloaded.
     */
    public void append(int broker, long value) {
        RunningReplica replica = replica(broker);
        if (replica != null) {
            replica.partition().produce(new SimulatedPartition.Produce(value, 1, Batches.of(value, 1, 0)));
        }
    }

    /** Begins a linearizable read of the end offset that no member serves, and returns the check of its result. */
    public LongConsumer beginEndRead() {
        long floor = world.history.floor();
        return end -> world.history.endRead(floor, end);
    }

    /** Returns the offset after the last committed record. */
    public long endOffset() {
        return world.history.end();
    }

    /** Returns whether the voters on these brokers, without those that have lost their data, are a majority. */
    public boolean hasMajorityOn(IntPredicate usable) {
        return world.checks.possibleConfigurations().allMatch(configuration -> {
            long healthy = configuration.voters().stream()
                    .map(voter -> member(voter.value()))
                    .filter(voter -> usable.test(voter.id.value()) && voter.isHealthy())
                    .filter(voter -> configuration.incarnationOf(voter.id) == voter.incarnation())
                    .count();
            return 2 * healthy > configuration.members().size();
        });
    }

    // Final checks

    /** Returns whether the group has a leader and all members have applied identical logs. */
    public boolean hasConverged() {
        List<RunningReplica> group = world.group();
        return !group.isEmpty()
                && group.stream()
                        .allMatch(replica -> replica.core().isRecovered()
                                && replica.core().membership().members().size() == group.size())
                && world.checks.areEqual(group);
    }

    /** Appends one more batch through a client. */
    public void produce() {
        clients.produce();
    }

    public long acknowledgedCount() {
        return world.history.acknowledgedCount();
    }

    /** Continues reading all records on the serving leader, and returns whether the end was reached. */
    public boolean scanAll() {
        return world.replicas().stream()
                .filter(replica -> replica.partition().isServing())
                .anyMatch(replica -> replica.partition().scanAll());
    }
}
