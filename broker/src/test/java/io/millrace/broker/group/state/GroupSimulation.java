package io.millrace.broker.group.state;

import io.millrace.broker.group.state.SimulatedMembers.Broken;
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
final class GroupSimulation implements SimulatedMembers.Stage {
    private record Event(long at, long order, Runnable what) {}

    private final Random random;
    private final Flaw flaw;
    private final PriorityQueue<Event> events =
            new PriorityQueue<>(Comparator.comparingLong(Event::at).thenComparingLong(Event::order));
    private long now;
    private long order;

    /** The committed records, in order. The first {@code logStart} of them are truncated. */
    private final List<Fact> log = new ArrayList<>();

    /** The state after applying the whole log. */
    private final GroupTable whole = new GroupTable();

    private int cut;
    private SimulatedCoordinator coordinator;
    private Optional<SimulatedCoordinator> deposed = Optional.empty();
    /** The members on the deposed coordinator's side of a network partition. */
    private final Set<String> cutOff = new HashSet<>();

    final SimulatedMembers members;
    int failOvers;

    GroupSimulation(long seed, Flaw flaw) {
        this.random = new Random(seed);
        this.flaw = flaw;
        members = new SimulatedMembers(this, random, flaw);
        coordinator = nextCoordinator();
    }

    void run(int steps) {
        members.start();
        members.every(() -> 50 + random.nextInt(100), this::commit);
        members.every(() -> 200, () -> {
            coordinator.tick(members.topics());
            deposed.ifPresent(old -> old.tick(members.topics()));
        });
        members.every(() -> 2_000 + random.nextInt(32_000), this::mischief);
        for (int i = 0; i < steps; i++) {
            step();
        }
        members.heal();
        long healed = now + SimulatedMembers.SETTLE;
        while (now < healed) {
            step();
        }
        commit();
        members.unrest(coordinator.machine.table()).ifPresent(why -> {
            throw new Broken(why);
        });
    }

    private void step() {
        Event event = events.remove();
        now = event.at();
        event.what().run();
        members.checkOwners();
    }

    @Override
    public long now() {
        return now;
    }

    @Override
    public void after(long millis, Runnable what) {
        events.add(new Event(now + millis, order++, what));
    }

    @Override
    public void deliver(GroupCommand command, Consumer<GroupReply> replyTo) {
        if (command instanceof GroupCommand.Heartbeat heartbeat && cutOff.contains(heartbeat.memberId())) {
            deposed.ifPresent(old -> old.handle(command, replyTo));
        } else {
            deposed.filter(old -> random.nextInt(3) == 0).orElse(coordinator).handle(command, replyTo);
        }
    }

    private void mischief() {
        if (!members.isHostile()) {
            return;
        }
        if (random.nextInt(3) == 0) {
            checkpoint();
        } else {
            failOver();
        }
    }

    /** Creates the next coordinator, with a random clock offset. */
    private SimulatedCoordinator nextCoordinator() {
        long clockBegan = random.nextInt(1_000_000);
        int end = flaw == Flaw.READS_TOO_LITTLE ? Math.max(cut, log.size() - 3) : log.size();
        SimulatedCoordinator next = new SimulatedCoordinator(folded(cut, end), () -> now + clockBegan, flaw);
        next.tick(members.topics());
        return next;
    }

    private void failOver() {
        failOvers++;
        SimulatedCoordinator old = coordinator;
        deposed = Optional.of(old);
        coordinator = nextCoordinator();
        old.machine.table().group(SimulatedMembers.GROUP).stream()
                .flatMap(group -> group.members().keySet().stream())
                .filter(member -> random.nextInt(4) == 0)
                .forEach(member -> {
                    cutOff.add(member);
                    after(random.nextInt(3 * SimulatedMembers.SESSION), () -> cutOff.remove(member));
                });
        after(SimulatedCoordinator.DEPOSED_MILLIS_MAX, () -> deposed = deposed.filter(other -> other != old));
    }

    private void commit() {
        write(coordinator);
        deposed.filter(old -> flaw == Flaw.WRITES_WHEN_DEPOSED).ifPresent(this::write);
        if (flaw == Flaw.NONE && !coordinator.machine.table().equals(whole)) {
            throw new Broken("the coordinator's state differs from the log");
        }
    }

    private void write(SimulatedCoordinator writer) {
        while (!writer.pending.isEmpty()) {
            SimulatedCoordinator.Decided next = writer.pending.removeFirst();
            next.facts().forEach(this::append);
            next.facts().forEach(members::committed);
            next.answer().run();
        }
    }

    private void append(Fact fact) {
        log.add(fact);
        whole.apply(fact);
    }

    private void checkpoint() {
        commit();
        int from = log.size();
        for (Fact fact : coordinator.machine.table().facts()) {
            if (flaw != Flaw.FORGETS_OFFSETS_IN_CHECKPOINTS || !(fact instanceof Fact.OffsetIs)) {
                append(fact);
            }
        }
        // Only whole segments are deleted, so some records before the checkpoint remain.
        cut = from - random.nextInt(from - cut + 1);
        if (flaw == Flaw.NONE && !folded(cut, log.size()).equals(whole)) {
            throw new Broken("the log from " + cut + " on yields a different state than the whole log");
        }
    }

    private GroupTable folded(int from, int to) {
        GroupTable table = new GroupTable();
        log.subList(from, to).forEach(table::apply);
        return table;
    }
}
