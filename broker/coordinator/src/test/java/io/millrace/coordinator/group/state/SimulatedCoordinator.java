package io.millrace.coordinator.group.state;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredGroupRecord;
import io.millrace.coordinator.group.assign.AssignorRegistry;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.node.security.Authorizer;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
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
    record PendingDecision(List<KeyedRecord<StoredGroupRecord>> records, Runnable respond) {}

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
                new GroupStateMachine.Limits(100, 7 * 24 * 3_600_000L, DEPOSED_MILLIS_MAX),
                since,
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

    private void record(StateChange<KeyedRecord<StoredGroupRecord>, GroupReply> change) {
        decide(new Decision<>(change, GroupMessages.DONE, Optional.empty()), reply -> {});
    }

    private void decide(Decision<KeyedRecord<StoredGroupRecord>, GroupReply> decision, Consumer<GroupReply> replyTo) {
        boolean isHeld = decision.deferral().isPresent() && decision.reply().hasClassic();
        if (isHeld) {
            held.put(decision.deferral().get().waitKey(), replyTo);
        }
        Runnable respond = () -> {
            decision.change()
                    .completions()
                    .forEach(done ->
                            Optional.ofNullable(held.remove(done.waitKey())).ifPresent(to -> to.accept(done.reply())));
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
        GroupCommand.Builder changed = command.toBuilder();
        if (command.getConsumerHeartbeat().getEpoch() > 0) {
            var heartbeat = changed.getConsumerHeartbeatBuilder();
            if (bug == InjectedBug.IGNORES_EPOCHS) {
                heartbeat.setEpoch(epochOf(heartbeat.getGroup(), heartbeat.getMemberId(), heartbeat.getEpoch()));
            } else if (bug == InjectedBug.DOES_NOT_WAIT_FOR_OWNERS && !heartbeat.hasOwned()) {
                heartbeat.setOwned(GroupCommand.ConsumerHeartbeat.Owned.getDefaultInstance());
            }
        } else if (command.getHeartbeat().getEpoch() > 0) {
            var heartbeat = changed.getHeartbeatBuilder();
            if (bug == InjectedBug.IGNORES_EPOCHS) {
                machine.table()
                        .group(heartbeat.getGroup())
                        .flatMap(group -> group.member(heartbeat.getMemberId()))
                        .ifPresent(member -> heartbeat.setEpoch(member.epoch()));
            } else if (bug == InjectedBug.DOES_NOT_WAIT_FOR_OWNERS) {
                heartbeat.clearOwned();
            }
        } else if (command.hasCommit() && bug == InjectedBug.APPLIES_STALE_COMMITS) {
            var commit = changed.getCommitBuilder();
            commit.setEpoch(epochOf(commit.getGroup(), commit.getMemberId(), commit.getEpoch()))
                    .setAllowRewind(true);
        }
        return changed.build();
    }
}
