package io.millrace.coordinator.group.classic;

import com.google.protobuf.ByteString;
import io.millrace.coordinator.classic.ClassicCommand;
import io.millrace.coordinator.classic.ClassicCommand.Identity;
import io.millrace.coordinator.classic.ClassicError;
import io.millrace.coordinator.classic.ClassicFixtures;
import io.millrace.coordinator.classic.ClassicGroupMetadata;
import io.millrace.coordinator.classic.ClassicGroupMetadata.Phase;
import io.millrace.coordinator.classic.ClassicMessages;
import io.millrace.coordinator.classic.ClassicReply;
import io.millrace.node.capacity.Capacity;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Supplier;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A seeded simulation of one classic group in virtual time. Messages are lost, duplicated and delayed. Members start,
 * leave, crash and restart, and the coordinator fails over and loses uncommitted records. See docs/dev/simulation.md
 * for the properties that it checks.
 */
final class ClassicSimulation implements ClassicOutput {
    private static final String GROUP = "g";
    private static final long FAULTS_MILLIS = 40_000;
    private static final long SETTLE_MILLIS = 15_000;

    /** @param reply null for NOT_COORDINATOR */
    record Response(@Nullable ClassicReply reply, String offeredId) {}

    /** The assignments that a leader computed, by slot. */
    record Proposal(int generation, Map<String, ByteString> assignments) {}

    private record Event(long atMillis, long order, Runnable action) {}

    /** An entry of the coordinator's write queue. */
    private record Uncommitted(boolean isRecord, Runnable onCommit) {}

    private record Committer(int generation, String slot, List<String> memberIds) {}

    final Random random;
    final List<Proposal> proposals = new ArrayList<>();

    private final ClassicBug bug;
    private final boolean cooperative;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::atMillis).thenComparingLong(Event::order));
    private final List<SimulatedClassicMember> members = new ArrayList<>();
    private long nowMillis;
    private long lastId;
    private boolean faults = true;

    private ClassicGroups coordinator = new ClassicGroups(100, 200, new Capacity("bytes", Long.MAX_VALUE));
    private ClassicGroupMetadata written = ClassicGroupMetadata.getDefaultInstance();
    private ClassicGroupMetadata committed = written;
    private final ArrayDeque<Uncommitted> writeQueue = new ArrayDeque<>();
    private final List<Uncommitted> decidedResponses = new ArrayList<>();
    private final Map<Long, Consumer<Response>> unanswered = new TreeMap<>();
    private final Map<Long, ClassicCommand> undecided = new HashMap<>();

    private final Map<Integer, List<String>> slotsByGeneration = new HashMap<>();
    private final Map<Integer, Integer> proposalByGeneration = new HashMap<>();
    private final Map<Integer, Committer> lastCommitters = new HashMap<>();

    ClassicSimulation(long seed, ClassicBug bug) {
        this.random = new Random(seed);
        this.bug = bug;
        this.cooperative = seed % 2 == 0;
    }

    /** Runs the simulation, and returns the number of generations in which members received an assignment. */
    int run() {
        tick();
        while (nowMillis < FAULTS_MILLIS) {
            disturb();
            runFor(random.nextInt(random.nextBoolean() ? 100 : 2_000));
        }
        faults = false;
        runFor(SETTLE_MILLIS);
        boolean oldClient = random.nextBoolean();
        start("last", oldClient);
        int generation = requireConverged();
        failOver();
        check(requireConverged() == generation, () -> "a failover rebalanced a stable group");
        members.get(members.size() - 1).running = false;
        start("last", oldClient);
        runFor(500);
        failOver();
        check(requireConverged() == generation, () -> "the restart of a static member rebalanced the group");
        members.forEach(member -> member.running = false);
        runFor(SETTLE_MILLIS);
        check(committed.getPhase() == Phase.EMPTY, () -> "crashed members did not expire");
        check(unanswered.isEmpty(), () -> "requests without a response: " + undecided);
        return proposalByGeneration.size();
    }

    private void disturb() {
        members.removeIf(member -> !member.running);
        int choice = random.nextInt(10);
        if (choice < 2) {
            failOver();
        } else if (choice < 5 && members.size() < 5) {
            start("", random.nextBoolean());
        } else if (choice < 7) {
            // The previous incarnation may still be running.
            start("instance-" + random.nextInt(2), random.nextBoolean());
        } else if (!members.isEmpty() && choice < 9) {
            members.get(random.nextInt(members.size())).running = false;
        } else if (!members.isEmpty()) {
            members.get(random.nextInt(members.size())).leave();
        }
    }

    private void start(String instanceId, boolean oldClient) {
        members.add(new SimulatedClassicMember(this, instanceId, cooperative, oldClient));
    }

    private int requireConverged() {
        runFor(SETTLE_MILLIS);
        List<SimulatedClassicMember> running =
                members.stream().filter(member -> member.running).toList();
        check(
                committed.getPhase() == Phase.STABLE
                        && committed.getMembersList().size() == running.size()
                        && running.stream()
                                .allMatch(member -> member.stable && member.generation == committed.getGeneration()),
                () -> "the group did not become stable");
        List<Integer> owned = running.stream()
                .flatMap(member -> member.owned.stream())
                .sorted()
                .toList();
        check(
                owned.equals(IntStream.range(0, SimulatedClassicMember.PARTITIONS)
                        .boxed()
                        .toList()),
                () -> "the members own " + owned);
        return committed.getGeneration();
    }

    // Time and network.

    void after(long delayMillis, Runnable action) {
        events.add(new Event(nowMillis + delayMillis, ++lastId, action));
    }

    private void runFor(long millis) {
        long end = nowMillis + millis;
        while (events.element().atMillis() <= end) {
            Event event = events.remove();
            nowMillis = event.atMillis();
            event.action().run();
        }
        nowMillis = end;
    }

    void send(Consumer<Long> request, Consumer<Response> onResponse) {
        transmit(() -> {
            long id = ++lastId;
            unanswered.put(id, response -> transmit(() -> onResponse.accept(response)));
            request.accept(id);
        });
    }

    private void transmit(Runnable delivery) {
        int fate = faults ? random.nextInt(40) : -1;
        if (fate != 0 && fate != 1) {
            after(1 + random.nextInt(20), delivery);
        }
        if (fate == 1 || fate == 2) {
            after(random.nextInt(3_000), delivery);
        }
    }

    // The coordinator.

    private void tick() {
        after(25, this::tick);
        if (coordinator.nextDeadlineMillis().orElse(Long.MAX_VALUE) <= nowMillis
                && !(bug == ClassicBug.NO_TIMEOUTS && written.getGeneration() > 0)) {
            coordinator.expire(nowMillis, this);
            endDecision();
        }
        if (!faults || random.nextInt(3) == 0) {
            while (!writeQueue.isEmpty()) {
                writeQueue.remove().onCommit().run();
            }
            checkReplay();
        }
    }

    void handle(long id, ClassicCommand sent) {
        ClassicCommand.Sync sync = sent.getSync();
        ClassicCommand command = bug == ClassicBug.SYNC_IGNORES_GENERATION && sent.hasSync()
                ? ClassicFixtures.sync(sync.getSender(), written.getGeneration(), "", "", sync.getAssignmentsMap())
                : sent;
        undecided.put(id, command);
        coordinator.handle(GROUP, written.getGeneration(), id, command, nowMillis, this);
        endDecision();
    }

    void commit(long id, Identity sender, int generation, List<Integer> partitions) {
        undecided.put(id, ClassicFixtures.heartbeat(sender, generation));
        int checked = bug == ClassicBug.COMMIT_IGNORES_GENERATION ? written.getGeneration() : generation;
        ClassicError error = coordinator.checkCommit(GROUP, sender, checked, nowMillis);
        if (error == ClassicError.NONE
                || (bug == ClassicBug.COMMIT_IGNORES_FENCING && error == ClassicError.FENCED_INSTANCE_ID)) {
            writeQueue.add(new Uncommitted(
                    true, () -> partitions.forEach(partition -> checkCommitter(partition, sender, generation))));
        }
        respond(id, ClassicMessages.status(error));
        endDecision();
    }

    @Override
    public void store(String group, ClassicGroupMetadata metadata) {
        boolean stable = metadata.getPhase() == Phase.STABLE;
        boolean skipped = switch (bug) {
            case GENERATION_NOT_STORED -> !stable && metadata.getPhase() != Phase.EMPTY;
            case ASSIGNMENT_NOT_STORED -> stable;
            case REPLACEMENT_NOT_STORED -> stable && written.getPhase() == Phase.STABLE;
            default -> false;
        };
        written = metadata;
        if (!skipped) {
            writeQueue.add(new Uncommitted(true, () -> committed = metadata));
        }
    }

    @Override
    public void respond(long id, ClassicReply reply) {
        ClassicCommand command = Objects.requireNonNull(undecided.remove(id), "a second response");
        decidedResponses.add(new Uncommitted(false, () -> {
            checkReply(command, reply);
            String offeredId = command.getJoin().getMember().getId();
            Objects.requireNonNull(unanswered.remove(id)).accept(new Response(reply, offeredId));
        }));
    }

    private void endDecision() {
        if (writeQueue.isEmpty() || bug == ClassicBug.RESPONDS_BEFORE_COMMIT) {
            decidedResponses.forEach(response -> response.onCommit().run());
        } else {
            writeQueue.addAll(decidedResponses);
        }
        decidedResponses.clear();
    }

    /** Starts a new coordinator. Only a prefix of the uncommitted records survives. */
    private void failOver() {
        writeQueue.stream()
                .limit(random.nextInt(writeQueue.size() + 1))
                .filter(Uncommitted::isRecord)
                .forEach(record -> record.onCommit().run());
        writeQueue.clear();
        unanswered.values().forEach(client -> client.accept(new Response(null, "")));
        unanswered.clear();
        undecided.clear();
        written = committed;
        coordinator = new ClassicGroups(100, 200, new Capacity("bytes", Long.MAX_VALUE));
        coordinator.load(GROUP, committed, nowMillis);
    }

    // Safety.

    /** Skipped for planted bugs, which must be caught by what clients observe. */
    private void checkReplay() {
        ClassicGroupMetadata live = coordinator.describe(GROUP).orElse(null);
        check(
                bug != ClassicBug.NONE
                        || (live == null
                                ? committed.getPhase() == Phase.EMPTY
                                : live.getPhase() == Phase.PREPARING_REBALANCE
                                        ? committed.getPhase() == live.getPhase()
                                                && committed.getGeneration() == live.getGeneration()
                                        : committed.equals(live)),
                () -> "the log differs from the live state " + live);
    }

    private void checkReply(ClassicCommand command, ClassicReply reply) {
        if (reply.hasJoined() && !reply.getJoined().getMembersList().isEmpty()) {
            List<String> slots = reply.getJoined().getMembersList().stream()
                    .map(member -> SimulatedClassicMember.slot(member.getMemberId(), member.getInstanceId()))
                    .sorted()
                    .toList();
            check(
                    slots.equals(
                            slotsByGeneration.computeIfAbsent(reply.getJoined().getGeneration(), generation -> slots)),
                    () -> "generation " + reply.getJoined().getGeneration() + " has two sets of members");
        } else if (reply.hasSynced() && command.hasSync()) {
            check(
                    !reply.getSynced().getAssignment().isEmpty(),
                    () -> command.getSync().getSender() + " lost its assignment");
            Integer number = SimulatedClassicMember.numbers(reply.getSynced().getAssignment())
                    .get(0);
            Proposal proposal = proposals.get(number);
            String slot = SimulatedClassicMember.slot(
                    command.getSync().getSender().getMemberId(),
                    command.getSync().getSender().getInstanceId());
            check(
                    proposal.generation() == command.getSync().getGeneration()
                            && Objects.equals(
                                    reply.getSynced().getAssignment(),
                                    proposal.assignments().get(slot)),
                    () -> command.getSync().getSender() + " received an assignment that was not meant for it");
            check(
                    number.equals(proposalByGeneration.computeIfAbsent(
                            command.getSync().getGeneration(), generation -> number)),
                    () -> "generation " + command.getSync().getGeneration() + " has two assignments");
        }
    }

    /** In log order, a partition's committers never go back to an earlier generation or a replaced incarnation. */
    private void checkCommitter(int partition, Identity sender, int generation) {
        String slot = SimulatedClassicMember.slot(sender.getMemberId(), sender.getInstanceId());
        Committer last = lastCommitters.get(partition);
        if (last == null || last.generation() < generation) {
            last = new Committer(generation, slot, new ArrayList<>());
            lastCommitters.put(partition, last);
        }
        List<String> ids = last.memberIds();
        if (!ids.contains(sender.getMemberId())) {
            ids.add(sender.getMemberId());
        }
        check(
                last.generation() == generation
                        && last.slot().equals(slot)
                        && ids.get(ids.size() - 1).equals(sender.getMemberId()),
                () -> sender + " committed partition " + partition + " after its successor");
    }

    private void check(boolean condition, Supplier<String> violation) {
        if (!condition) {
            throw new AssertionError(violation.get() + " at " + nowMillis + " ms; the log has " + committed);
        }
    }
}
