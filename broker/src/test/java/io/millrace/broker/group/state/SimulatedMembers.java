package io.millrace.broker.group.state;

import io.millrace.broker.Failure;
import io.millrace.broker.routing.PartitionKey;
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
import java.util.function.Consumer;
import java.util.function.IntSupplier;

/**
 * The simulated members of one group. They follow the rules in {@code groups.proto} and nothing more. Members are
 * paused, are killed and leave, and their network delays, drops and duplicates messages. The {@link Stage} provides the
 * coordinators.
 *
 * <p>These invariants are checked:
 *
 * <ul>
 *   <li>No two members process a partition at the same time.
 *   <li>A committed offset never decreases, and never exceeds what was processed.
 *   <li>A new owner starts at or after the last commit that was acknowledged to a previous owner.
 * </ul>
 */
final class SimulatedMembers {
    /** The virtual clock, in milliseconds, and the coordinators. */
    interface Stage {
        long now();

        void after(long millis, Runnable what);

        /** Delivers a command to the presumed coordinator, if there is one. */
        void deliver(GroupCommand command, Consumer<GroupReply> replyTo);
    }

    static final class Broken extends AssertionError {
        Broken(String what) {
            super(what);
        }
    }

    static final String GROUP = "g";
    static final int SESSION = 6_000;
    private static final int REBALANCE = 5_000;
    private static final int HEARTBEAT = SESSION / 3;
    /** The time within which the group must be stable after the faults end. */
    static final int SETTLE = 20 * (SESSION + REBALANCE);

    private final Stage stage;
    private final Random random;
    private final Flaw flaw;
    private boolean hostile = true;

    private Topics topics;
    private final List<PartitionKey> partitions = new ArrayList<>();
    private long topicIndex = 1;

    private final Map<PartitionKey, Long> committed = new HashMap<>();
    /** The highest offsets whose commit was acknowledged. */
    private final Map<PartitionKey, Long> promised = new HashMap<>();

    private final Map<PartitionKey, Long> handledTo = new HashMap<>();

    private final List<SimulatedMember> members = new ArrayList<>();
    private int membersEver;
    int rebalances;
    int commits;

    SimulatedMembers(Stage stage, Random random, Flaw flaw) {
        this.stage = stage;
        this.random = random;
        this.flaw = flaw;
        topics = new Topics(List.of(topic("t1", 4 + random.nextInt(6))), topicIndex);
    }

    private Topics.Topic topic(String name, int count) {
        long id = topicIndex++;
        List<Set<String>> racks = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            racks.add(Set.of());
            partitions.add(new PartitionKey(id, i));
        }
        return new Topics.Topic(name, id, racks);
    }

    /** Returns the current topics. */
    Topics topics() {
        return topics;
    }

    /** Adds the first members and starts injecting faults. */
    void start() {
        for (int i = 0; i < 1 + random.nextInt(4); i++) {
            arrive();
        }
        every(() -> 3_000 + random.nextInt(12_000), this::mischief);
    }

    /** Stops injecting member and network faults. */
    void heal() {
        hostile = false;
        members.forEach(member -> member.pausedUntil = Math.min(member.pausedUntil, now()));
        if (members.stream().noneMatch(member -> member.alive)) {
            arrive();
        }
    }

    boolean isHostile() {
        return hostile;
    }

    private long now() {
        return stage.now();
    }

    void every(IntSupplier delayMillis, Runnable what) {
        stage.after(delayMillis.getAsInt(), () -> {
            what.run();
            every(delayMillis, what);
        });
    }

    private boolean chance(int inHundred) {
        return hostile && random.nextInt(100) < inHundred;
    }

    // Fault injection.

    private void arrive() {
        SimulatedMember member = new SimulatedMember();
        members.add(member);
        member.begin();
    }

    private void mischief() {
        if (!hostile) {
            return;
        }
        List<SimulatedMember> alive =
                members.stream().filter(member -> member.alive).toList();
        switch (random.nextInt(6)) {
            case 0 -> anyOf(alive, 1).ifPresent(member -> member.alive = false);
            case 1, 2 -> anyOf(alive, 1).ifPresent(member -> member.pausedUntil = now() + random.nextInt(3 * SESSION));
            case 3 -> anyOf(alive, 2).ifPresent(SimulatedMember::leave);
            case 4 -> {
                if (topics.all().size() < 3) {
                    List<Topics.Topic> more = new ArrayList<>(topics.all());
                    more.add(topic("t" + (more.size() + 1), 1 + random.nextInt(4)));
                    topics = new Topics(more, topicIndex);
                }
            }
            default -> {
                if (alive.size() < 6) {
                    arrive();
                }
            }
        }
    }

    private Optional<SimulatedMember> anyOf(List<SimulatedMember> some, int atLeast) {
        return some.size() < atLeast ? Optional.empty() : Optional.of(some.get(random.nextInt(some.size())));
    }

    // Network.

    /** Sends a command and delivers the response. Either may be dropped, delayed or duplicated. */
    private void send(GroupCommand command, Consumer<GroupReply> answer) {
        int times = chance(5) ? 2 : 1;
        for (int i = 0; i < times; i++) {
            if (!chance(5)) {
                stage.after(
                        delay(),
                        () -> stage.deliver(command, reply -> {
                            if (!chance(5)) {
                                stage.after(delay(), () -> answer.accept(reply));
                            }
                        }));
            }
        }
    }

    private int delay() {
        if (chance(2)) {
            return random.nextInt(3 * SESSION);
        }
        return 1 + random.nextInt(hostile ? 300 : 20);
    }

    // Members.

    private final class SimulatedMember {
        private static final long NOT_YET = -1;

        final Set<PartitionKey> assigned = new TreeSet<>();
        /** The partitions being revoked, each with its deadline. */
        final Map<PartitionKey, Long> lettingGo = new HashMap<>();
        /** The position in each partition, or UNKNOWN while the committed offset is being fetched. */
        final Map<PartitionKey, Long> positions = new HashMap<>();

        boolean alive = true;
        long pausedUntil;
        String id = "";
        long epoch;
        boolean joined;
        /** The send time of the last heartbeat that got a response. */
        long heardOf;

        long lastSent;
        int lastHeartbeat;

        void begin() {
            join();
            every(() -> 100 + random.nextInt(100), this::live);
        }

        private void join() {
            joined = false;
            epoch = 0;
            assigned.clear();
            lettingGo.clear();
            positions.clear();
            id = "m" + membersEver++;
            heartbeat();
        }

        boolean runs() {
            return alive && now() >= pausedUntil;
        }

        /** Implements rule 3 of {@code groups.proto}. */
        boolean isHeard() {
            return flaw == Flaw.MEMBER_NEVER_STOPS || now() < heardOf + SESSION;
        }

        private long positionIn(PartitionKey partition) {
            return positions.getOrDefault(partition, NOT_YET);
        }

        boolean actsOn(PartitionKey partition) {
            return runs()
                    && joined
                    && isHeard()
                    && positions.getOrDefault(partition, NOT_YET) != NOT_YET
                    && (assigned.contains(partition) || now() < lettingGo.getOrDefault(partition, 0L));
        }

        private void live() {
            if (!runs()) {
                return;
            }
            if (now() >= lastSent + HEARTBEAT / (joined ? 1 : 2)) {
                heartbeat();
            }
            for (PartitionKey partition : List.copyOf(positions.keySet())) {
                if (actsOn(partition)) {
                    work(partition);
                }
            }
            boolean letGo = false;
            for (PartitionKey partition : List.copyOf(lettingGo.keySet())) {
                if (random.nextInt(6) == 0 || now() >= lettingGo.getOrDefault(partition, 0L)) {
                    if (actsOn(partition)) {
                        commit(partition);
                    }
                    if (!chance(30)) { // otherwise the member is slow to revoke
                        lettingGo.remove(partition);
                        positions.remove(partition);
                        letGo = true;
                    }
                }
            }
            if (letGo) {
                heartbeat();
            }
        }

        private void work(PartitionKey partition) {
            if (random.nextInt(3) == 0) {
                long position = positionIn(partition) + 1 + random.nextInt(5);
                positions.put(partition, position);
                handledTo.merge(partition, position, Math::max);
            }
            if (random.nextInt(6) == 0) {
                commit(partition);
            }
        }

        private void commit(PartitionKey partition) {
            long offset = positionIn(partition);
            send(
                    new GroupCommand.Commit(
                            GROUP,
                            id,
                            epoch,
                            List.of(new GroupCommand.PartitionOffset(partition, "t", new Committed(offset, ""))),
                            false),
                    reply -> {
                        if (reply instanceof GroupReply.OffsetsCommitted done
                                && done.outcomes().get(0).offset().isPresent()) {
                            promised.merge(partition, offset, Math::max);
                        }
                    });
        }

        private void heartbeat() {
            int number = ++lastHeartbeat;
            long sent = now();
            lastSent = now();
            String as = id;
            Set<PartitionKey> owned = new TreeSet<>(assigned);
            owned.addAll(lettingGo.keySet());
            Optional<Membership> membership = joined
                    ? Optional.empty()
                    : Optional.of(new Membership(Collections.emptySortedSet(), "t.*", "", "", "", SESSION, REBALANCE));
            send(new GroupCommand.Heartbeat(GROUP, as, epoch, membership, owned), reply -> {
                if (as.equals(id) && alive) {
                    whenItRuns(() -> answered(as, number, sent, reply));
                }
            });
        }

        private void whenItRuns(Runnable what) {
            if (runs()) {
                what.run();
            } else if (alive) {
                stage.after(pausedUntil - now(), () -> whenItRuns(what));
            }
        }

        private void answered(String as, int number, long sent, GroupReply reply) {
            if (!as.equals(id)) {
                return;
            }
            if (reply instanceof GroupReply.Assigned assignment) {
                boolean isNews = assignment.memberEpoch() > epoch;
                if (isNews && number != lastHeartbeat) {
                    return;
                }
                boolean hadStopped = !isHeard();
                heardOf = Math.max(heardOf, sent);
                joined = true;
                if (isNews) {
                    rebalances++;
                    epoch = assignment.memberEpoch();
                    take(new TreeSet<>(assignment.assignment()), sent); // sorted, so that runs are deterministic
                }
                if (hadStopped) {
                    lettingGo.keySet().forEach(positions::remove);
                    lettingGo.clear();
                }
                if (isNews) {
                    heartbeat();
                }
            } else if (reply instanceof GroupReply.Refused refused && number == lastHeartbeat) {
                if (refused.failure() instanceof Failure.UnknownMember
                        || refused.failure() instanceof Failure.FencedMemberEpoch) {
                    join();
                }
            }
        }

        private void take(Set<PartitionKey> assignment, long sent) {
            for (PartitionKey partition : List.copyOf(assigned)) {
                if (!assignment.contains(partition)) {
                    assigned.remove(partition);
                    if (positions.getOrDefault(partition, NOT_YET) == NOT_YET) {
                        positions.remove(partition);
                    } else {
                        lettingGo.put(partition, sent + REBALANCE);
                    }
                }
            }
            for (PartitionKey partition : assignment) {
                if (assigned.add(partition)) {
                    // The partition may still be in revocation. That ends here, and the member fetches its position
                    // again.
                    lettingGo.remove(partition);
                    positions.put(partition, NOT_YET);
                    askWhereToBegin(partition, id, epoch);
                }
            }
        }

        private void askWhereToBegin(PartitionKey partition, String as, long asOf) {
            if (!as.equals(id) || !assigned.contains(partition) || epoch < asOf || positionIn(partition) != NOT_YET) {
                return;
            }
            long before = promised.getOrDefault(partition, 0L);
            send(new GroupCommand.FetchOffsets(GROUP, id, epoch), reply -> {
                boolean still = as.equals(id)
                        && runs()
                        && assigned.contains(partition)
                        && positions.getOrDefault(partition, 0L) == NOT_YET;
                if (still && reply instanceof GroupReply.Offsets offsets) {
                    long offset = offsets.offsets().stream()
                            .filter(one -> one.partition().equals(partition))
                            .mapToLong(one -> one.committed().offset())
                            .findFirst()
                            .orElse(0);
                    if (offset < before) {
                        throw new Broken(
                                id + " starts " + partition + " at " + offset + ", but " + before + " was committed");
                    }
                    positions.put(partition, offset);
                    handledTo.merge(partition, offset, Math::max);
                }
            });
            stage.after(1_000, () -> askWhereToBegin(partition, as, asOf));
        }

        void leave() {
            if (!runs()) {
                return;
            }
            alive = false;
            send(new GroupCommand.Leave(GROUP, id, false), reply -> {});
        }
    }

    // Invariant checks.

    /** Checks a committed record. Must be called once for each record, in log order. */
    void committed(Fact fact) {
        if (fact instanceof Fact.OffsetIs is) {
            commits++;
            long offset = is.committed().offset();
            if (offset < committed.getOrDefault(is.partition(), 0L)) {
                throw new Broken("the committed offset of " + is.partition() + " decreased to " + offset);
            } else if (offset > handledTo.getOrDefault(is.partition(), 0L)) {
                throw new Broken(is.partition() + " is committed at " + offset + ", which no member has processed");
            }
            committed.put(is.partition(), offset);
        }
    }

    /** Checks that no partition has two active owners. Must be called after each event. */
    void checkOwners() {
        Map<PartitionKey, String> acting = new HashMap<>();
        for (SimulatedMember member : members) {
            if (member.runs() && member.joined) {
                for (PartitionKey partition : member.positions.keySet()) {
                    if (member.actsOn(partition)) {
                        String other = acting.put(partition, member.id);
                        if (other != null) {
                            throw new Broken(
                                    "at " + now() + ", " + partition + " is processed by both " + other + " and " + member.id);
                        }
                    }
                }
            }
        }
    }

    /** Returns why the group is not yet stable with every partition being read, or empty if it is. */
    Optional<String> unrest(GroupTable table) {
        Optional<Group> group = table.group(GROUP);
        if (group.filter(known -> known.state() == GroupReply.State.STABLE).isEmpty()) {
            return Optional.of("not stable: " + group);
        }
        SortedMap<PartitionKey, String> acting = new TreeMap<>();
        for (SimulatedMember member : members) {
            partitions.stream().filter(member::actsOn).forEach(partition -> acting.put(partition, member.id));
        }
        return acting.keySet().equals(new HashSet<>(partitions))
                ? Optional.empty()
                : Optional.of("only " + acting + " of " + partitions + " are being read; " + group);
    }
}
