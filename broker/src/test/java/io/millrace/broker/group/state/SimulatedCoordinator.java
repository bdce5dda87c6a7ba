package io.millrace.broker.group.state;

import io.millrace.broker.group.assign.Assignors;
import java.util.ArrayDeque;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * A model of {@code GroupCoordinator} around the real {@link GroupMachine}. It responds only after a decision is
 * committed. The owning simulation writes the pending records.
 */
final class SimulatedCoordinator {
    /**
     * A decision that waits for its commit.
     *
     * @param respond run when these and all earlier records are committed
     */
    record Decided(List<Fact> facts, Runnable answer) {}

    /** The time after which a deposed coordinator has noticed it, with the default Raft settings. */
    static final int DEPOSED_MILLIS_MAX = 4_500;

    final GroupMachine machine;
    /** The uncommitted decisions, in order. */
    final ArrayDeque<Decided> pending = new ArrayDeque<>();

    private final Flaw flaw;
    private final LongSupplier clock;
    private Topics topics = Topics.NONE;

    /**
     * Creates a coordinator.
     *
     * @param table the state loaded from the log; this coordinator takes ownership of it
     */
    SimulatedCoordinator(GroupTable table, LongSupplier clock, Flaw flaw) {
        this.flaw = flaw;
        this.clock = clock;
        long since = clock.getAsLong() - (flaw == Flaw.FORGETS_SESSIONS ? SimulatedMembers.SESSION : 0);
        machine = new GroupMachine(
                table,
                Assignors.builtIn(),
                new GroupMachine.Limits(100, 100, 7 * 24 * 3_600_000L, DEPOSED_MILLIS_MAX),
                since);
    }

    /** Handles the passage of time and the current topics. */
    void tick(Topics now) {
        if (!now.hasSameAs(topics)) {
            topics = now;
            decide(machine.topicsChanged(now, clock.getAsLong()), reply -> {});
        }
        if (machine.nextMillis().orElse(Long.MAX_VALUE) <= clock.getAsLong()) {
            decide(machine.expire(clock.getAsLong()), reply -> {});
        }
    }

    void handle(GroupCommand command, Consumer<GroupReply> replyTo) {
        decide(machine.handle(broken(command), clock.getAsLong()), replyTo);
    }

    private void decide(GroupMachine.Decision decision, Consumer<GroupReply> replyTo) {
        Runnable answer = () -> replyTo.accept(decision.reply());
        if (flaw == Flaw.ANSWERS_BEFORE_COMMIT) {
            answer.run();
            pending.add(new Decided(decision.facts(), () -> {}));
        } else if (decision.facts().isEmpty() && pending.isEmpty()) {
            answer.run();
        } else {
            pending.add(new Decided(decision.facts(), answer));
        }
    }

    private GroupCommand broken(GroupCommand command) {
        Optional<Member> member = command instanceof GroupCommand.Heartbeat heartbeat
                ? machine.table().group(heartbeat.group()).flatMap(group -> group.member(heartbeat.memberId()))
                : Optional.empty();
        if (command instanceof GroupCommand.Heartbeat h && member.isPresent() && h.epoch() > 0) {
            return new GroupCommand.Heartbeat(
                    h.group(),
                    h.memberId(),
                    flaw == Flaw.IGNORES_EPOCHS ? member.get().epoch() : h.epoch(),
                    h.membership(),
                    flaw == Flaw.DOES_NOT_WAIT_FOR_OWNERS ? Set.of() : h.owned());
        } else if (command instanceof GroupCommand.Commit c && flaw == Flaw.LETS_OFFSETS_GO_BACK) {
            return new GroupCommand.Commit(c.group(), c.memberId(), c.epoch(), c.offsets(), true);
        }
        return command;
    }
}
