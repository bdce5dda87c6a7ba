package io.millrace.controller;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.CommitTracker;
import io.millrace.controller.quorum.MetadataCodec;
import io.millrace.controller.quorum.MetadataStateMachine;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.Payload;
import io.millrace.raft.runtime.RaftEvent;
import io.millrace.raft.sim.SimulatedBrokers;
import io.millrace.raft.sim.SimulatedGroup;
import io.millrace.raft.sim.model.ObservableStateMachine;
import io.millrace.raft.sim.model.Property;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/**
 * A global record of all proposed commands and the results of the committed ones. Entries in the simulated log hold
 * only a command's number.
 */
final class CommandHistory {
    private record Proposed(SimulatedController proposer, MetadataCommand command) {}

    /** @param index the index of the command's entry */
    record Outcome(long index, MetadataResult result) {}

    private final SimulatedBrokers<SimulatedBroker> brokers;
    private final Set<Integer> initialVoters;
    private final Consumer<ClusterMetadata> changes;
    private final Map<Long, Proposed> proposed = new HashMap<>();
    private final Map<Long, Outcome> outcomes = new HashMap<>();
    private ClusterMetadata latest = ClusterMetadata.EMPTY;
    private @Nullable SimulatedController activeController;
    private int stale;
    private int voterChanges;

    /** @param changes receives each new state once */
    CommandHistory(
            SimulatedBrokers<SimulatedBroker> brokers, Set<Integer> initialVoters, Consumer<ClusterMetadata> changes) {
        this.initialVoters = initialVoters;
        this.brokers = brokers;
        this.changes = changes;
    }

    void propose(long number, SimulatedController proposer, MetadataCommand command) {
        proposed.put(number, new Proposed(proposer, command));
    }

    /** Returns a command's outcome, or empty if no replica has applied it. */
    Optional<Outcome> outcomeOf(long number) {
        return Optional.ofNullable(outcomes.get(number));
    }

    /** Returns the most recent metadata on any broker. */
    ClusterMetadata latest() {
        return latest;
    }

    int count() {
        return outcomes.size();
    }

    /** Returns the number of commands from superseded controllers. */
    int stale() {
        return stale;
    }

    private void applied(long number, long index, MetadataResult result, ClusterMetadata now) {
        if (index <= latest.appliedIndex()) {
            return; // another replica already applied it; the simulator checks separately that replicas agree
        }
        SimulatedController proposer = proposed(number).proposer();
        outcomes.put(number, new Outcome(index, result));
        boolean isStale = result instanceof MetadataResult.StaleController;
        if (result instanceof MetadataResult.Claimed) {
            activeController = proposer;
        } else {
            brokers.check(
                    isStale || proposer == activeController,
                    Property.CONTROLLER_FENCING,
                    "result %s for command %s from %s, but the active controller is %s",
                    result,
                    proposed(number).command(),
                    proposer,
                    String.valueOf(activeController));
        }
        stale += isStale ? 1 : 0;
        latest = now;
        now.topics().values().forEach(this::checkDistinctReplicas);
        brokers.note(proposer + ": " + proposed(number).command() + " ⇒ " + result);
        changes.accept(now);
    }

    private void configurationApplied(ClusterMetadata now) {
        if (now.appliedIndex() > latest.appliedIndex()) {
            voterChanges += latest.appliedIndex() == 0
                            || now.quorum().voters().equals(latest.quorum().voters())
                    ? 0
                    : 1;
            latest = now;
        }
    }

    /** Returns the number of promotions and demotions in the metadata group. */
    int voterChanges() {
        return voterChanges;
    }

    private Proposed proposed(long number) {
        return Optional.ofNullable(proposed.get(number)).orElseThrow();
    }

    private void checkDistinctReplicas(TopicMetadata topic) {
        for (int partition = 0; partition < topic.partitionCount(); partition++) {
            for (List<Integer> replicas : List.of(topic.replicas(partition), topic.targetReplicas(partition))) {
                brokers.check(
                        new HashSet<>(replicas).size() == replicas.size() && !replicas.isEmpty(),
                        Property.DISTINCT_REPLICA_BROKERS,
                        "%s-%s is on %s",
                        topic.name(),
                        partition,
                        replicas);
            }
        }
    }

    /** Adapts the real metadata state machine to the simulated log. */
    final class Machine implements ObservableStateMachine {
        private final MetadataStateMachine state = new MetadataStateMachine(initialVoters);

        private final CommitTracker commitTracker = new CommitTracker();

        ClusterMetadata metadata() {
            return state.metadata();
        }

        boolean isCaughtUp() {
            return commitTracker.isCaughtUp(appliedIndex());
        }

        @Override
        public void onEvent(RaftEvent event) {
            commitTracker.onEvent(event);
        }

        @Override
        public void apply(Entry entry) {
            if (entry.type() != EntryType.DATA) {
                state.apply(entry);
                configurationApplied(state.metadata());
                return;
            }
            long number = SimulatedGroup.valueOf(entry);
            Payload command = MetadataCodec.encode(proposed(number).command());
            MetadataResult result = state.applyEntry(new Entry(entry.index(), entry.term(), entry.type(), command))
                    .orElseThrow();
            applied(number, entry.index(), result, state.metadata());
        }

        @Override
        public Payload snapshot() {
            return state.snapshot();
        }

        @Override
        public void restore(Payload snapshot) {
            state.restore(snapshot);
        }

        @Override
        public long appliedIndex() {
            return state.metadata().appliedIndex();
        }

        @Override
        public long hash() {
            return state.metadata().hashCode();
        }
    }
}
