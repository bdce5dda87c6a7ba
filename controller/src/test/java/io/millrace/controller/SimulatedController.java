package io.millrace.controller;

import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.balance.BalanceHistory;
import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.balance.LeaderBalancer;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.balance.LoadUpdate;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.BrokerDowntimeTracker;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.controller.reassignment.AutoReassignments;
import io.millrace.controller.reassignment.ReplicaBalanceManager;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.List;
import java.util.Set;

/**
 * A model of the {@link Controller} actor on virtual time, around the real decision logic. It claims an epoch, stays
 * active until it learns of a newer one, and proposes one command at a time. It stops with its broker at the latest.
 */
final class SimulatedController {

    private static final long PROPOSAL_TIMEOUT_MILLIS = 1_500;
    private static final long DEPOSED_MILLIS = 3_000;
    private static final long CYCLE_MILLIS = 2_000;
    private static final BalancerSettings LEADERS = new BalancerSettings(0.15, 3, 3_000, 10_000, 5_000);
    private static final int WAITING_MAX = 20;

    private enum Phase {
        CLAIMING,
        ACTIVE,
        FENCED
    }

    private final SimulatedBroker broker;
    private final String name;
    private final ControllerSettings settings;
    private final ControllerDecisions decisions;
    private final BrokerDowntimeTracker downtime = new BrokerDowntimeTracker();
    private final ReplicaBalanceManager balance;
    private final Deque<ControllerCommand.Request> waiting = new ArrayDeque<>();

    private final ClusterLoad loads = new ClusterLoad();
    private final AutoReassignments reassignments;
    private BalanceHistory balanceHistory = BalanceHistory.startedAt(0);
    private LiveBrokers lastSeen = LiveBrokers.NONE;

    private Phase phase = Phase.CLAIMING;
    private long epoch;
    /** The latest known epoch, which may belong to another controller. */
    private long currentEpoch;

    private long decidedIndex;
    /** The number of the pending proposal, or 0 if there is none. */
    private long proposal;

    private long proposedMillis;
    private long deposedMillis;
    private long lastCheckMillis;
    private long cycleMillis;

    /** @param incarnation distinguishes it from other controllers on the same broker */
    SimulatedController(SimulatedBroker broker, long incarnation, int quorumSize) {
        this.settings = ControllerSettings.DEFAULT.withReassignments(new ControllerSettings.ReassignmentSettings(
                Duration.ofMillis(500), 3, 0, Duration.ofSeconds(8), false, quorumSize));
        this.decisions = new ControllerDecisions(100, () -> Samples.TOPIC_UUID, Samples.configuration(() -> settings));
        this.balance = new ReplicaBalanceManager(settings::reassignments);
        this.reassignments = new AutoReassignments(balance, loads);
        this.broker = broker;
        this.name = "controller " + broker.id() + "." + incarnation;
    }

    /** Queues a request, or drops it if the controller is deposed or its queue is full. */
    void handleRequest(ControllerCommand.Request request) {
        if (phase != Phase.FENCED && waiting.size() < WAITING_MAX) {
            waiting.add(request);
        }
    }

    void onLoadReport(BrokerLoad load) {
        loads.apply(new LoadUpdate(0, true, load, List.of()), broker.nowMillis());
    }

    void tick() {
        ClusterMetadata metadata = broker.metadata();
        long now = broker.nowMillis();
        if (proposal != 0 && now - proposedMillis >= PROPOSAL_TIMEOUT_MILLIS) {
            proposal = 0; // timed out; the metadata will show the outcome
        }
        if (phase == Phase.FENCED && now - deposedMillis >= DEPOSED_MILLIS) {
            phase = Phase.CLAIMING;
        }
        if (phase == Phase.CLAIMING && proposal == 0) {
            currentEpoch = Math.max(currentEpoch, metadata.controllerEpoch());
            propose(new MetadataCommand.ClaimController(currentEpoch, broker.id(), "c"));
        } else if (phase == Phase.ACTIVE && metadata.controllerEpoch() > epoch) {
            depose();
        } else if (phase == Phase.ACTIVE) {
            runActive(metadata, now);
        }
    }

    private void runActive(ClusterMetadata metadata, long now) {
        LiveBrokers live = broker.live();
        boolean isCheckTime = now - lastCheckMillis
                >= settings.reassignments().checkInterval().toMillis();
        if (isCheckTime) {
            lastCheckMillis = now;
            downtime.update(metadata.knownBrokers(), live.ids(), now);
        }
        if (now - cycleMillis >= CYCLE_MILLIS && metadata.controllerEpoch() == epoch) {
            cycleMillis = now;
            balance.cycle(metadata, live, weights(metadata, live));
            balanceLeaders(metadata, live);
        }
        if (proposal != 0 || metadata.appliedIndex() < decidedIndex || metadata.controllerEpoch() != epoch) {
            return;
        }
        ControllerCommand.Request request = waiting.poll();
        if (request != null) {
            ControllerResult decision = request instanceof ControllerCommand.RebalanceReplicas rebalance
                    ? balance.decide(rebalance.mode(), metadata, live, weights(metadata, live))
                    : decisions.decide(request, metadata, live, () -> weights(metadata, live));
            if (decision instanceof ControllerResult.Submit submit) {
                propose(submit.command());
            }
        } else if (isCheckTime) {
            Set<Integer> lost = downtime.downForAtLeast(
                    settings.reassignments().replacementDelay().toMillis());
            reassignments
                    .next(metadata, live, lost, settings.reassignments())
                    .ifPresent(step -> propose(step.command()));
        }
    }

    private BalancerInput balancerInput(ClusterMetadata metadata, LiveBrokers live) {
        return new BalancerInput(metadata, live.ids(), metadata.draining(), loads.reports(), broker.nowMillis());
    }

    private ReplicaWeights weights(ClusterMetadata metadata, LiveBrokers live) {
        return ReplicaWeights.of(balancerInput(metadata, live));
    }

    private void balanceLeaders(ClusterMetadata metadata, LiveBrokers live) {
        if (!live.equals(lastSeen)) {
            lastSeen = live;
            balanceHistory = balanceHistory.withBrokersChanged(broker.nowMillis());
        }
        LeaderBalancer.Plan plan = LeaderBalancer.plan(balancerInput(metadata, live), balanceHistory, LEADERS);
        balanceHistory = plan.history();
        for (LeaderMove move : plan.moves()) {
            balanceHistory = balanceHistory.withMoved(Set.of(move.id()), broker.nowMillis());
            broker.transferLeadership(move);
        }
    }

    private void propose(MetadataCommand command) {
        proposedMillis = broker.nowMillis();
        proposal = broker.propose(this, command);
    }

    /** Handles the outcome of one of its commands, as applied on the metadata leader. */
    void onOutcome(long number, CommandHistory.Outcome outcome) {
        if (number != proposal) {
            return; // the proposal has already timed out
        }
        proposal = 0;
        if (outcome.result() instanceof MetadataResult.Claimed claimed) {
            phase = Phase.ACTIVE;
            epoch = claimed.epoch();
            downtime.reset();
        } else if (outcome.result() instanceof MetadataResult.StaleController stale) {
            currentEpoch = stale.currentEpoch();
            if (phase == Phase.ACTIVE) {
                depose();
            }
        }
        decidedIndex = Math.max(decidedIndex, outcome.index());
    }

    private void depose() {
        phase = Phase.FENCED;
        deposedMillis = broker.nowMillis();
        waiting.clear();
        proposal = 0;
        balance.reset();
    }

    @Override
    public String toString() {
        return name;
    }
}
