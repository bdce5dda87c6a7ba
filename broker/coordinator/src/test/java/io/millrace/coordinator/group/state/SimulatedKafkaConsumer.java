package io.millrace.coordinator.group.state;

import static io.millrace.coordinator.group.state.SimulatedMembers.GROUP;

import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.errors.GroupError;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeSet;

/**
 * A member that follows KIP-848. It has one heartbeat in flight and omits what has not changed. It keeps its id when it
 * is fenced, and it keeps processing and committing until it learns that it was removed.
 */
final class SimulatedKafkaConsumer extends SimulatedConsumer {
    private static final int HEARTBEAT_INTERVAL = 700;
    private static final int REQUEST_TIMEOUT = 1_500;

    private final SimulatedMembers group;
    private final Random random;
    private final String instanceId;

    private final Set<PartitionKey> owned = new TreeSet<>();
    private Set<PartitionKey> target = Set.of();
    private long epoch;
    private long revokeAtMillis;
    private boolean mustReportOwned;
    private int lastRequest;
    private boolean awaitsResponse;
    private long nextHeartbeatMillis;

    SimulatedKafkaConsumer(SimulatedMembers group, Random random, String id, String instanceId) {
        this.group = group;
        this.random = random;
        this.id = id;
        this.instanceId = instanceId;
    }

    @Override
    void begin() {
        group.every(() -> 100 + random.nextInt(100), this::tick);
    }

    private boolean isRunning() {
        return alive && group.now() >= pausedUntil;
    }

    @Override
    boolean isProcessing(PartitionKey partition) {
        return isRunning() && owned.contains(partition) && !group.wasRemoved(id, epoch);
    }

    private void tick() {
        if (!isRunning()) {
            return;
        }
        for (PartitionKey partition : owned) {
            if (!positions.containsKey(partition)) {
                fetchPosition(partition);
            } else if (random.nextInt(6) == 0) {
                long position = positions.merge(partition, 1L + random.nextInt(5), Long::sum);
                group.processed(partition, position);
                group.commit(id, epoch, partition, position);
            }
        }
        if (group.now() >= revokeAtMillis && owned.retainAll(target)) {
            positions.keySet().retainAll(target);
            mustReportOwned = true;
        }
        if (group.now() >= nextHeartbeatMillis || (mustReportOwned && !awaitsResponse)) {
            heartbeat();
        }
    }

    private void fetchPosition(PartitionKey partition) {
        if (random.nextInt(3) != 0) {
            return;
        }
        long requestEpoch = epoch;
        group.send(GroupFixtures.fetchOffsets(GROUP, id, epoch), reply -> {
            if (reply.hasOffsets() && epoch == requestEpoch && owned.contains(partition)) {
                positions.putIfAbsent(partition, SimulatedMembers.offsetOf(reply.getOffsets(), partition));
            }
        });
    }

    private void heartbeat() {
        boolean full = epoch == 0 || awaitsResponse; // after a timeout, the coordinator may have missed a change
        var changes = GroupFixtures.settingsChanges(
                instanceId,
                Optional.of((long) SimulatedMembers.REBALANCE).filter(value -> full),
                Optional.empty(),
                Optional.of("t.*").filter(value -> full));
        Optional<Set<PartitionKey>> reported =
                full || mustReportOwned ? Optional.of(new TreeSet<>(owned)) : Optional.empty();
        int request = ++lastRequest;
        mustReportOwned = false;
        awaitsResponse = true;
        nextHeartbeatMillis = group.now() + REQUEST_TIMEOUT;
        var client = new MemberSettings.Subscriber("user", "host");
        group.send(
                GroupFixtures.consumerHeartbeat(
                        GROUP, id, epoch, "client", client, SimulatedMembers.SESSION, changes, reported),
                reply -> {
                    if (request == lastRequest && awaitsResponse && isRunning()) {
                        onResponse(reply);
                    }
                });
    }

    private void onResponse(GroupReply reply) {
        if (reply.hasConsumerAssigned()) {
            awaitsResponse = false;
            nextHeartbeatMillis = group.now() + HEARTBEAT_INTERVAL;
            mustReportOwned |= epoch != reply.getConsumerAssigned().getCurrent().getMemberEpoch();
            epoch = reply.getConsumerAssigned().getCurrent().getMemberEpoch();
            Set<PartitionKey> assignment = new TreeSet<>(
                    GroupFixtures.assignment(reply.getConsumerAssigned().getCurrent()));
            if (reply.getConsumerAssigned().getMustBeSent() && !assignment.equals(target)) {
                group.rebalances++;
                target = assignment;
                owned.addAll(target);
                revokeAtMillis =
                        group.now() + random.nextInt(group.chance(10) ? 2 * SimulatedMembers.REBALANCE : 1_500);
            }
        } else if (reply.hasRejected()) {
            if (CommonMessages.decode(reply.getRejected()) instanceof GroupError.InstanceIdInUse && epoch > 0) {
                alive = false;
            } else if (List.of(GroupError.UnknownMember.class, GroupError.FencedMemberEpoch.class)
                    .contains(CommonMessages.decode(reply.getRejected()).getClass())) {
                epoch = 0;
                target = Set.of();
                owned.clear();
                positions.clear();
                nextHeartbeatMillis = group.now();
            }
        }
    }

    @Override
    void leave() {
        if (isRunning()) {
            alive = false;
            group.send(GroupFixtures.leave(GROUP, id, !instanceId.isEmpty()), reply -> {});
        }
    }
}
