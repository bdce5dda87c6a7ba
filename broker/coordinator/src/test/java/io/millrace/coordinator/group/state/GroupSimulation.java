package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.group.state.SimulatedMembers.InvariantViolation;
import io.millrace.coordinator.runtime.KeyedRecord;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.Set;
import java.util.function.Consumer;

/**
 * A deterministic simulation of {@link SimulatedMembers} and their coordinators in virtual time. The log is a plain
 * list, so the simulation is fast and can fail over at the worst moments. Coordinators fail between a decision and its
 * commit, and keep running for seconds after they are deposed. Each has its own clock. The log's prefix is truncated
 * after checkpoints.
 */
final class GroupSimulation implements SimulatedMembers.Environment {
    private record Event(long at, long order, Runnable action) {}

    private final Random random;
    private final InjectedBug bug;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::order));
    private long now;
    private long order;

    /** The committed records, in order. The first {@code logStart} of them are truncated. */
    private final List<KeyedRecord<StoredGroupRecord>> log = new ArrayList<>();

    /** The state after applying the whole log. */
    private final GroupTable fullState = new GroupTable();

    private int logStart;
    private SimulatedCoordinator coordinator;
    private Optional<SimulatedCoordinator> deposed = Optional.empty();
    /** The members on the deposed coordinator's side of a network partition. */
    private final Set<String> isolatedMembers = new HashSet<>();

    final SimulatedMembers members;
    int failovers;

    GroupSimulation(long seed, InjectedBug bug, SimulatedMembers.Protocol protocol) {
        this.random = new Random(seed);
        this.bug = bug;
        members = new SimulatedMembers(this, random, bug, protocol);
        coordinator = nextCoordinator();
    }

    void run(int steps) {
        members.start();
        members.every(() -> 50 + random.nextInt(100), this::commit);
        members.every(() -> 200, () -> {
            coordinator.tick(members.topics());
            deposed.ifPresent(old -> old.tick(members.topics()));
        });
        members.every(() -> 2_000 + random.nextInt(32_000), this::injectFault);
        for (int i = 0; i < steps; i++) {
            step();
        }
        members.heal();
        long healed = now + SimulatedMembers.SETTLE;
        while (now < healed) {
            step();
        }
        commit();
        members.instability(coordinator.machine.table()).ifPresent(reason -> {
            throw new InvariantViolation(reason);
        });
    }

    private void step() {
        Event event = events.remove();
        now = event.at();
        event.action().run();
        members.checkIdentitys();
    }

    @Override
    public long now() {
        return now;
    }

    @Override
    public void after(long millis, Runnable action) {
        events.add(new Event(now + millis, order++, action));
    }

    @Override
    public void deliver(GroupCommand command, Consumer<GroupReply> replyTo) {
        if ((command.hasHeartbeat()
                        && isolatedMembers.contains(command.getHeartbeat().getMemberId()))
                || (command.hasConsumerHeartbeat()
                        && isolatedMembers.contains(
                                command.getConsumerHeartbeat().getMemberId()))) {
            deposed.ifPresent(old -> old.handle(command, replyTo));
        } else {
            deposed.filter(old -> random.nextInt(3) == 0).orElse(coordinator).handle(command, replyTo);
        }
    }

    private void injectFault() {
        if (!members.isInjectingFaults()) {
            return;
        }
        if (random.nextInt(3) == 0) {
            checkpoint();
        } else {
            failover();
        }
    }

    /** Creates the next coordinator, with a random clock offset. */
    private SimulatedCoordinator nextCoordinator() {
        long clockOffset = random.nextInt(1_000_000);
        int end = bug == InjectedBug.LOADS_INCOMPLETE_LOG ? Math.max(logStart, log.size() - 3) : log.size();
        SimulatedCoordinator next = new SimulatedCoordinator(replay(logStart, end), () -> now + clockOffset, bug);
        next.tick(members.topics());
        return next;
    }

    private void failover() {
        failovers++;
        SimulatedCoordinator old = coordinator;
        deposed = Optional.of(old);
        coordinator = nextCoordinator();
        old.machine.table().group(SimulatedMembers.GROUP).stream()
                .flatMap(group -> group.members().keySet().stream())
                .filter(member -> random.nextInt(4) == 0)
                .forEach(member -> {
                    isolatedMembers.add(member);
                    after(random.nextInt(3 * SimulatedMembers.SESSION), () -> isolatedMembers.remove(member));
                });
        after(SimulatedCoordinator.DEPOSED_MILLIS_MAX, () -> deposed = deposed.filter(other -> other != old));
    }

    private void commit() {
        write(coordinator);
        deposed.filter(old -> bug == InjectedBug.WRITES_WHEN_DEPOSED).ifPresent(this::write);
        if (bug == InjectedBug.NONE && !coordinator.machine.table().equals(fullState)) {
            throw new InvariantViolation("the coordinator's state differs from the log");
        }
    }

    private void write(SimulatedCoordinator writer) {
        while (!writer.pending.isEmpty()) {
            SimulatedCoordinator.PendingDecision next = writer.pending.removeFirst();
            next.records().forEach(this::append);
            next.records().forEach(members::committed);
            next.respond().run();
        }
    }

    private void append(KeyedRecord<StoredGroupRecord> record) {
        log.add(record);
        fullState.apply(record);
    }

    private void checkpoint() {
        commit();
        int from = log.size();
        for (KeyedRecord<StoredGroupRecord> record : coordinator.machine.table().records()) {
            if (bug != InjectedBug.FORGETS_OFFSETS_IN_CHECKPOINTS
                    || !record.value().hasOffset()) {
                append(record);
            }
        }
        // Only whole segments are deleted, so some records before the checkpoint remain.
        logStart = from - random.nextInt(from - logStart + 1);
        if (bug == InjectedBug.NONE && !replay(logStart, log.size()).equals(fullState)) {
            throw new InvariantViolation(
                    "the log from " + logStart + " on yields a different state than the whole log");
        }
    }

    private GroupTable replay(int from, int to) {
        GroupTable table = new GroupTable();
        log.subList(from, to).forEach(table::apply);
        return table;
    }
}
