package io.millrace.raft.sim;

import io.millrace.raft.sim.environment.Fault;
import io.millrace.raft.sim.environment.FaultProfile;
import java.util.List;
import java.util.Objects;
import java.util.SplittableRandom;

/** Injects faults into whole brokers, affecting all members on them. */
final class BrokerChaos extends FaultInjector {
    private final SimulatedBrokers<?> brokers;

    BrokerChaos(SimulatedBrokers<?> brokers, Environment environment, FaultProfile faults, SplittableRandom random) {
        super(
                environment,
                faults,
                brokers.all().stream().map(broker -> broker.id).toList(),
                random);
        this.brokers = brokers;
    }

    @Override
    boolean inject(Fault fault) {
        Broker<?> broker = anyOf(brokers.all());
        switch (fault) {
            case NETWORK_HEALED -> healNetwork();
            case NETWORK_PARTITION -> partitionNetwork();
            case ONE_WAY_PARTITION -> partitionOneWay();
            case PAUSE, SUSPENSION ->
                broker.pause(random.nextLong(random.nextBoolean() ? 500_000 : 5_000_000), fault == Fault.SUSPENSION);
            case KILL -> broker.crashProcess(false);
            case POWER_FAILURE -> broker.crashProcess(true);
            case POWER_FAILURE_OF_ALL -> brokers.all().forEach(each -> each.crashProcess(true));
            case POWER_FAILURE_IN_DISK_OPERATION -> {
                anyOf(brokers.membersOn(broker.id)).disk.storage().haltAfter(random.nextInt(12));
                broker.disk.anySharedDirectory().haltAfter(random.nextInt(48));
            }
            case SLOW_DISK -> broker.disk.setLatencyMicrosMax(random.nextInt(3) == 0 ? 1_500_000 : 4_000);
            case LOST_DISK -> {
                return loseDisk(broker);
            }
            case TRANSFER_REQUESTED -> leaders().forEach(leader -> leader.transferLeadership(anyNode()));
            case PREFIX_TRUNCATION_REQUESTED ->
                running().forEach(member -> member.partition().truncatePrefix());
            default -> throw new IllegalArgumentException(fault + " cannot be injected into a broker");
        }
        return true;
    }

    private List<RunningReplica> running() {
        return brokers.worlds().stream()
                .flatMap(group -> group.replicas().stream())
                .toList();
    }

    private List<RunningReplica> leaders() {
        return running().stream().filter(RunningReplica::considersItselfLeader).toList();
    }

    /** Wipes the broker's disk, but only if every group can tolerate the loss. */
    private boolean loseDisk(Broker<?> broker) {
        boolean mayBeLost = brokers.worlds().stream()
                .allMatch(group ->
                        group.membershipChanges.mayLoseDataOf(Objects.requireNonNull(group.members.get(broker.id))));
        if (mayBeLost) {
            broker.loseDisk();
        }
        return mayBeLost;
    }
}
