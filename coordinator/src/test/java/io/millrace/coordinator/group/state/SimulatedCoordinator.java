package io.millrace.coordinator.group.state;

import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.security.Authorizer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import java.util.function.LongSupplier;

/**
 * A model of {@code CoordinatorActor} around the real {@link GroupStateMachine}. It responds only after a decision is
 * committed. The owning simulation writes the pending records.
 */
final class SimulatedCoordinator {
    /**
     * A decision that waits for its commit.
     *
     * @param respond run when these and all earlier records are committed
     */
    record PendingDecision(List<CoordinatorRecord> records, Runnable respond) {}

    /** The time after which a deposed coordinator has noticed it, with the default Raft settings. */
    static final int DEPOSED_MILLIS_MAX = 4_500;

    final GroupStateMachine machine;
    /** The uncommitted decisions, in order. */
    final ArrayDeque<PendingDecision> pending = new ArrayDeque<>();

    /** The deferred requests of classic members. */
    private final Map<Object, Consumer<GroupReply>> held = new HashMap<>();

    private final InjectedBug bug;
    private final LongSupplier clock;
    private TopicsSnapshot topics = TopicsSnapshot.NONE;

    /**
     * Creates a coordinator.
     *
     * @param table the state loaded from the log; this coordinator takes ownership of it
     */
    SimulatedCoordinator(GroupTable table, LongSupplier clock, InjectedBug bug) {
        this.bug = bug;
        this.clock = clock;
        long since = clock.getAsLong() - (bug == InjectedBug.FORGETS_SESSIONS ? SimulatedMembers.SESSION : 0);
        machine = new GroupStateMachine(
                table,
                AssignorRegistry.builtIn(),
                Authorizer.ALLOW_ALL,
                new GroupStateMachine.Limits(100, 100, 7 * 24 * 3_600_000L, DEPOSED_MILLIS_MAX),
                since);
    }

    /** Handles the passage of time and the current topics. */
    void tick(TopicsSnapshot now) {
        if (!now.hasSameTopics(topics)) {
            topics = now;
            record(machine.topicsChanged(now, clock.getAsLong()));
        }
        if (machine.nextDeadlineMillis().orElse(Long.MAX_VALUE) <= clock.getAsLong()) {
            record(machine.expire(clock.getAsLong()));
        }
    }

    void handle(GroupCommand command, Consumer<GroupReply> replyTo) {
        decide(machine.handle(withBug(command), clock.getAsLong()), replyTo);
    }

    private void record(StateChange<CoordinatorRecord, GroupReply> change) {
        decide(new Decision<>(change, new GroupReply.Done(), Optional.empty()), reply -> {});
    }

    private void decide(Decision<CoordinatorRecord, GroupReply> decision, Consumer<GroupReply> replyTo) {
        boolean isHeld = decision.deferral().isPresent() && decision.reply() instanceof GroupReply.Classic;
        if (isHeld) {
            held.put(decision.deferral().get().waitKey(), replyTo);
        }
        Runnable respond = () -> {
            decision.change().completions().forEach(done -> Optional.ofNullable(held.remove(done.waitKey()))
                    .ifPresent(to -> to.accept(done.reply())));
            if (!isHeld) {
                replyTo.accept(decision.reply());
            }
        };
        if (bug == InjectedBug.RESPONDS_BEFORE_COMMIT) {
            respond.run();
            pending.add(new PendingDecision(decision.records(), () -> {}));
        } else if (decision.records().isEmpty() && pending.isEmpty()) {
            respond.run();
        } else {
            pending.add(new PendingDecision(decision.records(), respond));
        }
    }

    private long epochOf(String group, String memberId, long sent) {
        return machine.table()
                .group(group)
                .flatMap(known -> known.member(memberId))
                .filter(Member::isKafkaConsumer)
                .map(Member::epoch)
                .orElse(sent);
    }

    private GroupCommand withBug(GroupCommand command) {
        if (command instanceof GroupCommand.ConsumerHeartbeat h && h.epoch() > 0) {
            return new GroupCommand.ConsumerHeartbeat(
                    h.group(),
                    h.memberId(),
                    bug == InjectedBug.IGNORES_EPOCHS ? epochOf(h.group(), h.memberId(), h.epoch()) : h.epoch(),
                    h.clientId(),
                    h.client(),
                    h.sessionTimeoutMillis(),
                    h.changes(),
                    bug == InjectedBug.DOES_NOT_WAIT_FOR_OWNERS
                            ? Optional.of(h.owned().orElse(Set.of()))
                            : h.owned());
        }
        Optional<Member> member = command instanceof GroupCommand.Heartbeat heartbeat
                ? machine.table().group(heartbeat.group()).flatMap(group -> group.member(heartbeat.memberId()))
                : Optional.empty();
        if (command instanceof GroupCommand.Heartbeat h && member.isPresent() && h.epoch() > 0) {
            return new GroupCommand.Heartbeat(
                    h.group(),
                    h.memberId(),
                    bug == InjectedBug.IGNORES_EPOCHS ? member.get().epoch() : h.epoch(),
                    h.settings(),
                    bug == InjectedBug.DOES_NOT_WAIT_FOR_OWNERS ? Set.of() : h.owned());
        } else if (command instanceof GroupCommand.Commit c && bug == InjectedBug.APPLIES_STALE_COMMITS) {
            return new GroupCommand.Commit(
                    c.group(), c.memberId(), epochOf(c.group(), c.memberId(), c.epoch()), c.offsets(), true);
        }
        return command;
    }
}
