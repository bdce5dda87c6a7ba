package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.errors.GroupError;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.GroupState;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * The simulated members of one group. They follow the rules in {@code groups.proto} and nothing more, or are
 * {@link SimulatedKafkaConsumer}s. Members are paused, are killed and leave, and their network delays, drops and
 * duplicates messages. The {@link Environment} provides the coordinators.
 *
 * <p>These invariants are checked:
 *
 * <ul>
 *   <li>No two members process a partition at the same time.
 *   <li>A committed offset never decreases, and never exceeds what was processed.
 *   <li>A new owner starts at or after the last commit that was acknowledged to a previous owner.
 *   <li>An offset is committed only by the member that holds the partition.
 * </ul>
 */
final class SimulatedMembers {
    /** The virtual clock, in milliseconds, and the coordinators. */
    interface Environment {
        long now();

        void after(long millis, Runnable what);

        /** Delivers a command to the presumed coordinator, if there is one. */
        void deliver(GroupCommand command, Consumer<GroupReply> replyTo);
    }

    static final class InvariantViolation extends AssertionError {
        InvariantViolation(String what) {
            super(what);
        }
    }

    enum Protocol {
        MILLRACE,
        KIP_848,
        /** Classic and KIP-848 members. */
        MIXED
    }

    static final String GROUP = "g";
    static final int SESSION = 6_000;
    static final int REBALANCE = 5_000;
    private static final int HEARTBEAT = SESSION / 3;
    /** The time within which the group must be stable after the faults end. */
    static final int SETTLE = 20 * (SESSION + REBALANCE);

    private final Environment environment;
    private final Random random;
    private final InjectedBug bug;
    private final Protocol protocol;
    private boolean injectingFaults = true;

    private TopicsSnapshot topics;
    final List<PartitionKey> partitions = new ArrayList<>();
    private long topicIndex = 1;

    private final Map<PartitionKey, Long> committed = new HashMap<>();
    /** The highest offsets whose commit was acknowledged. */
    private final Map<PartitionKey, Long> acknowledged = new HashMap<>();

    private final Map<PartitionKey, Long> processedOffsets = new HashMap<>();

    private final List<SimulatedConsumer> members = new ArrayList<>();
    /** The state in the committed log. */
    private final GroupTable logged = new GroupTable();
    /** The last epoch that each member had before it was removed. */
    private final Map<String, Long> removedEpochs = new HashMap<>();

    private int nextMemberId;
    int rebalances;
    int commits;

    SimulatedMembers(Environment environment, Random random, InjectedBug bug, Protocol protocol) {
        this.protocol = protocol;
        this.environment = environment;
        this.random = random;
        this.bug = bug;
        topics = new TopicsSnapshot(List.of(topic("t1", 4 + random.nextInt(6))), topicIndex);
    }

    private TopicsSnapshot.Topic topic(String name, int count) {
        long id = topicIndex++;
        List<Set<String>> racks = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            racks.add(Set.of());
            partitions.add(new PartitionKey(id, i));
        }
        return new TopicsSnapshot.Topic(name, id, racks);
    }

    /** Returns the current topics. */
    TopicsSnapshot topics() {
        return topics;
    }

    /** Adds the first members and starts injecting faults. */
    void start() {
        for (int i = 0; i < 1 + random.nextInt(4); i++) {
            addMember();
        }
        every(() -> 3_000 + random.nextInt(12_000), this::injectFault);
    }

    /** Stops injecting member and network faults. */
    void heal() {
        injectingFaults = false;
        members.forEach(member -> member.pausedUntil = Math.min(member.pausedUntil, now()));
        if (members.stream().noneMatch(member -> member.alive)) {
            addMember();
        }
    }

    boolean isInjectingFaults() {
        return injectingFaults;
    }

    long now() {
        return environment.now();
    }

    void every(IntSupplier delayMillis, Runnable what) {
        environment.after(delayMillis.getAsInt(), () -> {
            what.run();
            every(delayMillis, what);
        });
    }

    boolean chance(int percent) {
        return injectingFaults && random.nextInt(100) < percent;
    }

    // Fault injection.

    private void addMember() {
        SimulatedConsumer member = protocol == Protocol.MILLRACE
                ? new SimulatedMember()
                : protocol == Protocol.MIXED && random.nextBoolean()
                        ? new SimulatedClassicConsumer(this, random, "c" + nextMemberId++)
                        : new SimulatedKafkaConsumer(
                                this,
                                random,
                                "m" + nextMemberId++,
                                random.nextBoolean() ? "" : "i" + random.nextInt(3));
        members.add(member);
        member.begin();
    }

    private void injectFault() {
        if (!injectingFaults) {
            return;
        }
        List<SimulatedConsumer> alive =
                members.stream().filter(member -> member.alive).toList();
        switch (random.nextInt(6)) {
            case 0 -> anyOf(alive, 1).ifPresent(member -> member.alive = false);
            case 1, 2 -> anyOf(alive, 1).ifPresent(member -> member.pausedUntil = now() + random.nextInt(3 * SESSION));
            case 3 -> anyOf(alive, 2).ifPresent(SimulatedConsumer::leave);
            case 4 -> {
                if (topics.all().size() < 3) {
                    List<TopicsSnapshot.Topic> more = new ArrayList<>(topics.all());
                    more.add(topic("t" + (more.size() + 1), 1 + random.nextInt(4)));
                    topics = new TopicsSnapshot(more, topicIndex);
                }
            }
            default -> {
                if (alive.size() < 6) {
                    addMember();
                }
            }
        }
    }

    private Optional<SimulatedConsumer> anyOf(List<SimulatedConsumer> some, int atLeast) {
        return some.size() < atLeast ? Optional.empty() : Optional.of(some.get(random.nextInt(some.size())));
    }

    // Network.

    /** Sends a command and delivers the response. Either may be dropped, delayed or duplicated. */
    void send(GroupCommand command, Consumer<GroupReply> onResponse) {
        send(command, () -> true, onResponse);
    }

    void send(GroupCommand command, BooleanSupplier deliverable, Consumer<GroupReply> onResponse) {
        int times = chance(5) ? 2 : 1;
        for (int i = 0; i < times; i++) {
            if (!chance(5)) {
                environment.after(delay(), () -> {
                    if (deliverable.getAsBoolean()) {
                        environment.deliver(command, reply -> {
                            if (!chance(5)) {
                                environment.after(delay(), () -> onResponse.accept(reply));
                            }
                        });
                    }
                });
            }
        }
    }

    private int delay() {
        if (chance(2)) {
            return random.nextInt(3 * SESSION);
        }
        return 1 + random.nextInt(injectingFaults ? 300 : 20);
    }

    // Members.

    void commit(String id, long epoch, PartitionKey partition, long offset) {
        send(
                GroupFixtures.commit(
                        GROUP,
                        id,
                        epoch,
                        List.of(GroupMessages.partitionOffset(partition, "t", new OffsetAndMetadata(offset, id))),
                        false),
                reply -> {
                    if (reply.hasOffsetsCommitted()
                            && GroupFixtures.offsetOf(reply.getOffsetsCommitted()
                                            .getOutcomesList()
                                            .get(0))
                                    .isPresent()) {
                        acknowledged.merge(partition, offset, Math::max);
                    }
                });
    }

    static long offsetOf(GroupReply.Offsets offsets, PartitionKey partition) {
        return offsets.getOffsetsList().stream()
                .filter(one -> GroupMessages.partitionOf(one).equals(partition))
                .mapToLong(one -> OffsetAndMetadata.of(one).offset())
                .findFirst()
                .orElse(0);
    }

    void processed(PartitionKey partition, long position) {
        processedOffsets.merge(partition, position, Math::max);
    }

    /** Returns whether the log has removed the member since it got this epoch. */
    boolean wasRemoved(String id, long epoch) {
        return epoch <= removedEpochs.getOrDefault(id, 0L);
    }

    boolean isClassicMember(String id) {
        return logged.group(GROUP).flatMap(ConsumerGroup::classic).stream()
                .flatMap(classic -> classic.getMembersList().stream())
                .anyMatch(member -> member.getId().equals(id));
    }

    private Optional<Member> loggedMember(String id) {
        return logged.group(GROUP).flatMap(group -> group.member(id));
    }

    private final class SimulatedMember extends SimulatedConsumer {
        /** The position while the committed offset is being fetched. */
        private static final long UNKNOWN = -1;

        final Set<PartitionKey> assigned = new TreeSet<>();
        /** The partitions being revoked, each with its deadline. */
        final Map<PartitionKey, Long> revoking = new HashMap<>();

        long epoch;
        boolean joined;
        /** The send time of the last heartbeat that got a response. */
        long lastAckedHeartbeatMillis;

        long lastSent;
        int lastHeartbeat;

        @Override
        void begin() {
            join();
            every(() -> 100 + random.nextInt(100), this::tick);
        }

        private void join() {
            joined = false;
            epoch = 0;
            assigned.clear();
            revoking.clear();
            positions.clear();
            id = "m" + nextMemberId++;
            heartbeat();
        }

        boolean isRunning() {
            return alive && now() >= pausedUntil;
        }

        /** Implements rule 3 of {@code groups.proto}. */
        boolean hasValidSession() {
            return bug == InjectedBug.MEMBER_NEVER_STOPS || now() < lastAckedHeartbeatMillis + SESSION;
        }

        private long positionIn(PartitionKey partition) {
            return positions.getOrDefault(partition, UNKNOWN);
        }

        @Override
        boolean isProcessing(PartitionKey partition) {
            return isRunning()
                    && joined
                    && hasValidSession()
                    && positions.getOrDefault(partition, UNKNOWN) != UNKNOWN
                    && (assigned.contains(partition) || now() < revoking.getOrDefault(partition, 0L));
        }

        private void tick() {
            if (!isRunning()) {
                return;
            }
            if (now() >= lastSent + HEARTBEAT / (joined ? 1 : 2)) {
                heartbeat();
            }
            for (PartitionKey partition : List.copyOf(positions.keySet())) {
                if (isProcessing(partition)) {
                    process(partition);
                }
            }
            boolean revoked = false;
            for (PartitionKey partition : List.copyOf(revoking.keySet())) {
                if (random.nextInt(6) == 0 || now() >= revoking.getOrDefault(partition, 0L)) {
                    if (isProcessing(partition)) {
                        commit(partition);
                    }
                    if (!chance(30)) { // otherwise the member is slow to revoke
                        revoking.remove(partition);
                        positions.remove(partition);
                        revoked = true;
                    }
                }
            }
            if (revoked) {
                heartbeat();
            }
        }

        private void process(PartitionKey partition) {
            if (random.nextInt(3) == 0) {
                long position = positionIn(partition) + 1 + random.nextInt(5);
                positions.put(partition, position);
                processedOffsets.merge(partition, position, Math::max);
            }
            if (random.nextInt(6) == 0) {
                commit(partition);
            }
        }

        private void commit(PartitionKey partition) {
            SimulatedMembers.this.commit(id, epoch, partition, positionIn(partition));
        }

        private void heartbeat() {
            int number = ++lastHeartbeat;
            long sent = now();
            lastSent = now();
            String memberId = id;
            Set<PartitionKey> owned = new TreeSet<>(assigned);
            owned.addAll(revoking.keySet());
            Optional<MemberSettings> membership = joined
                    ? Optional.empty()
                    : Optional.of(new MemberSettings(
                            Collections.emptySortedSet(), "t.*", "", "", "", SESSION, REBALANCE, Optional.empty()));
            send(GroupFixtures.heartbeat(GROUP, memberId, epoch, membership, owned), reply -> {
                if (memberId.equals(id) && alive) {
                    whenRunning(() -> onHeartbeatResponse(memberId, number, sent, reply));
                }
            });
        }

        private void whenRunning(Runnable what) {
            if (isRunning()) {
                what.run();
            } else if (alive) {
                environment.after(pausedUntil - now(), () -> whenRunning(what));
            }
        }

        private void onHeartbeatResponse(String memberId, int number, long sent, GroupReply reply) {
            if (!memberId.equals(id)) {
                return;
            }
            if (reply.hasAssigned()) {
                boolean isNewEpoch = reply.getAssigned().getMemberEpoch() > epoch;
                if (isNewEpoch && number != lastHeartbeat) {
                    return;
                }
                boolean hadStopped = !hasValidSession();
                lastAckedHeartbeatMillis = Math.max(lastAckedHeartbeatMillis, sent);
                joined = true;
                if (isNewEpoch) {
                    rebalances++;
                    epoch = reply.getAssigned().getMemberEpoch();
                    applyAssignment(
                            new TreeSet<>(GroupFixtures.assignment(reply.getAssigned())),
                            sent); // sorted, so that runs are deterministic
                }
                if (hadStopped) {
                    revoking.keySet().forEach(positions::remove);
                    revoking.clear();
                }
                if (isNewEpoch) {
                    heartbeat();
                }
            } else if (reply.hasRejected() && number == lastHeartbeat) {
                if (CommonMessages.decode(reply.getRejected()) instanceof GroupError.UnknownMember
                        || CommonMessages.decode(reply.getRejected()) instanceof GroupError.FencedMemberEpoch) {
                    join();
                }
            }
        }

        private void applyAssignment(Set<PartitionKey> assignment, long sent) {
            for (PartitionKey partition : List.copyOf(assigned)) {
                if (!assignment.contains(partition)) {
                    assigned.remove(partition);
                    if (positions.getOrDefault(partition, UNKNOWN) == UNKNOWN) {
                        positions.remove(partition);
                    } else {
                        revoking.put(partition, sent + REBALANCE);
                    }
                }
            }
            for (PartitionKey partition : assignment) {
                if (assigned.add(partition)) {
                    // The partition may still be in revocation. That ends here, and the member fetches its position
                    // again.
                    revoking.remove(partition);
                    positions.put(partition, UNKNOWN);
                    fetchPosition(partition, id, epoch);
                }
            }
        }

        private void fetchPosition(PartitionKey partition, String memberId, long grantEpoch) {
            if (!memberId.equals(id)
                    || !assigned.contains(partition)
                    || epoch < grantEpoch
                    || positionIn(partition) != UNKNOWN) {
                return;
            }
            long before = acknowledged.getOrDefault(partition, 0L);
            send(GroupFixtures.fetchOffsets(GROUP, id, epoch), reply -> {
                boolean still = memberId.equals(id)
                        && isRunning()
                        && assigned.contains(partition)
                        && positions.getOrDefault(partition, 0L) == UNKNOWN;
                if (still && reply.hasOffsets()) {
                    long offset = offsetOf(reply.getOffsets(), partition);
                    if (offset < before) {
                        throw new InvariantViolation(
                                id + " starts " + partition + " at " + offset + ", but " + before + " was committed");
                    }
                    positions.put(partition, offset);
                    processedOffsets.merge(partition, offset, Math::max);
                }
            });
            environment.after(1_000, () -> fetchPosition(partition, memberId, grantEpoch));
        }

        @Override
        void leave() {
            if (!isRunning()) {
                return;
            }
            alive = false;
            send(GroupFixtures.leave(GROUP, id, false), reply -> {});
        }
    }

    // Invariant checks.

    /** Checks a committed record. Must be called once for each record, in log order. */
    void committed(KeyedRecord<StoredGroupRecord> record) {
        if (record.value().hasMemberTombstone()) {
            String id = record.value().getMemberTombstone();
            loggedMember(id).ifPresent(member -> removedEpochs.put(id, member.epoch()));
        }
        logged.apply(record);
        if (record.value().hasOffset()) {
            StoredOffset stored = record.value().getOffset();
            PartitionKey partition = GroupMessages.partitionOf(stored);
            String committer = stored.getMetadata();
            if (isClassicMember(committer)
                    ? logged.group(GROUP).orElseThrow().owners().containsKey(partition)
                    : loggedMember(committer)
                            .filter(member -> member.heldSince().containsKey(partition))
                            .isEmpty()) {
                throw new InvariantViolation(committer + " committed " + partition + " without holding it");
            }
            commits++;
            long offset = stored.getOffset();
            if (offset < committed.getOrDefault(partition, 0L)) {
                throw new InvariantViolation("the committed offset of " + partition + " decreased to " + offset);
            } else if (offset > processedOffsets.getOrDefault(partition, 0L)) {
                throw new InvariantViolation(
                        partition + " is committed at " + offset + ", which no member has processed");
            }
            committed.put(partition, offset);
        }
    }

    /** Checks that no partition has two active owners. Must be called after each event. */
    void checkIdentitys() {
        Map<PartitionKey, String> processing = new HashMap<>();
        for (SimulatedConsumer member : members) {
            for (PartitionKey partition : member.positions.keySet()) {
                if (member.isProcessing(partition)) {
                    String other = processing.put(partition, member.id);
                    if (other != null) {
                        throw new InvariantViolation("at " + now() + ", " + partition + " is processed by both " + other
                                + " and " + member.id);
                    }
                }
            }
        }
    }

    /** Returns why the group is not yet stable with every partition being read, or empty if it is. */
    Optional<String> instability(GroupTable table) {
        Optional<ConsumerGroup> group = table.group(GROUP);
        if (group.filter(known -> known.state() == GroupState.GROUP_STATE_STABLE)
                .isEmpty()) {
            return Optional.of("not stable: " + group);
        }
        SortedMap<PartitionKey, String> processing = new TreeMap<>();
        for (SimulatedConsumer member : members) {
            partitions.stream().filter(member::isProcessing).forEach(partition -> processing.put(partition, member.id));
        }
        return processing.keySet().equals(new HashSet<>(partitions))
                ? Optional.empty()
                : Optional.of("only " + processing + " of " + partitions + " are being read; " + group);
    }
}
