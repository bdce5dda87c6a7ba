package io.millrace.controller.leaders;

import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.ActorContext;
import io.millrace.controller.Controller;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.balance.BalanceHistory;
import io.millrace.controller.balance.BalancerInput;
import io.millrace.controller.balance.BalancerSettings;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.controller.balance.LeaderBalancer;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.balance.LoadReport;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.protocol.PartitionKey;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The part of the {@link Controller} actor that balances leadership. It stores the brokers' load reports, runs the
 * {@link LeaderBalancer}, and executes a limited number of leadership transfers at a time.
 */
public final class LeaderBalanceManager {
    private static final int PARALLELISM = 8;
    private static final int QUEUED_TRANSFERS_MAX = 100;
    private static final Duration TRANSFER_TIMEOUT = Duration.ofSeconds(10);

    /** A queued or running leadership transfer. */
    private record Transfer(TopicMetadata topic, LeaderMove move, ActorRef<ControllerReply> replyTo) {}

    /** Receives the outcome of every transfer, whether automatic or requested. */
    @FunctionalInterface
    public interface OutcomeLog {
        void add(String request, String outcome);
    }

    private final ActorContext<ControllerCommand> actor;
    private final PeerRouter replicas;
    private final Supplier<Optional<BalancerSettings>> automatic;
    private final LongSupplier nowMillis;
    private final OutcomeLog outcomeLog;
    private final ActorRef<LeaderTransferActor.Result> resultReceiver;

    private final NavigableMap<Integer, LoadReport> reports = new TreeMap<>();
    private LiveBrokers lastSeen = LiveBrokers.NONE;
    private BalanceHistory history;
    private String status = "";

    private final Deque<Transfer> queued = new ArrayDeque<>();
    private final Map<Long, Transfer> inProgress = new HashMap<>();
    private long lastId;

    /**
     * Creates the manager.
     *
     * @param automatic the settings for automatic balancing, read on every use; empty to transfer leadership only on
     *     request
     * @param nowMillis a monotonic clock
     * @param resultReceiver receives transfer results and must pass them to {@link #onTransferResult}
     */
    public LeaderBalanceManager(
            ActorContext<ControllerCommand> actor,
            PeerRouter replicas,
            Supplier<Optional<BalancerSettings>> automatic,
            LongSupplier nowMillis,
            OutcomeLog outcomeLog,
            ActorRef<LeaderTransferActor.Result> resultReceiver) {
        this.actor = actor;
        this.replicas = replicas;
        this.automatic = automatic;
        this.nowMillis = nowMillis;
        this.outcomeLog = outcomeLog;
        this.resultReceiver = resultReceiver;
        this.history = BalanceHistory.startedAt(nowMillis.getAsLong());
    }

    /** Drops all queued transfers, stops tracking the running ones, and resets the history. */
    public void stop() {
        queued.clear();
        inProgress.clear();
        history = BalanceHistory.startedAt(nowMillis.getAsLong());
    }

    public void onLoadReport(BrokerLoad load) {
        reports.put(load.brokerId(), new LoadReport(load, nowMillis.getAsLong()));
    }

    /** Returns a human-readable status. */
    public String status() {
        return automatic.get().isEmpty() ? "off" : status;
    }

    /** Runs one balancing cycle, unless transfers from the previous one are still in progress. */
    public void balance(ClusterMetadata metadata, LiveBrokers live) {
        trackBrokerChanges(metadata, live);
        Optional<BalancerSettings> settings = automatic.get();
        if (settings.isEmpty() || hasPendingTransfers()) {
            return;
        }
        LeaderBalancer.Plan plan = plan(metadata, live, settings.get());
        history = plan.history();
        status = plan.blockedReason().isPresent()
                ? "blocked: " + plan.blockedReason().get()
                : (plan.moves().isEmpty()
                                ? "balanced"
                                : "transferring " + plan.moves().size() + " leaders")
                        + describeFullDisks(balancerInput(metadata, live));
        enqueue(metadata, plan.moves());
    }

    private static String describeFullDisks(BalancerInput input) {
        return input.brokersWithFullDisk().isEmpty()
                ? ""
                : ", except for brokers " + input.brokersWithFullDisk()
                        + ", which lead no partitions while their disks are full";
    }

    private void trackBrokerChanges(ClusterMetadata metadata, LiveBrokers live) {
        if (!live.equals(lastSeen)) {
            lastSeen = live;
            history = history.withBrokersChanged(nowMillis.getAsLong());
        }
        reports.keySet().retainAll(metadata.brokers().keySet());
    }

    private boolean hasPendingTransfers() {
        return !queued.isEmpty() || !inProgress.isEmpty();
    }

    private LeaderBalancer.Plan plan(ClusterMetadata metadata, LiveBrokers live, BalancerSettings settings) {
        return LeaderBalancer.plan(balancerInput(metadata, live), history, settings);
    }

    /** Returns the balancer's input, based on the latest reports. */
    public BalancerInput balancerInput(ClusterMetadata metadata, LiveBrokers live) {
        return new BalancerInput(metadata, live.ids(), metadata.draining(), reports, nowMillis.getAsLong());
    }

    private void enqueue(ClusterMetadata metadata, List<LeaderMove> moves) {
        for (LeaderMove move : moves) {
            metadata.topic(move.topic())
                    .ifPresent(topic -> queued.add(
                            new Transfer(topic, move, actor.getSystem().ignoreRef())));
        }
        startQueued();
    }

    // Operator requests

    /** Queues a requested transfer. The reply is sent when it succeeds or fails. */
    public void transfer(ControllerCommand.TransferLeader request, ClusterMetadata metadata) {
        Optional<TopicMetadata> topic = metadata.topic(request.topic());
        if (topic.isEmpty()) {
            request.replyTo().tell(new ControllerReply.UnknownTopic(request.topic()));
        } else if (!topic.get().hasPartition(request.partition())) {
            request.replyTo()
                    .tell(new ControllerReply.UnknownPartition(
                            request.topic(), request.partition(), topic.get().partitionCount()));
        } else if (metadata.broker(request.brokerId()).isEmpty()) {
            request.replyTo().tell(new ControllerReply.UnknownBroker(request.brokerId()));
        } else if (queued.size() >= QUEUED_TRANSFERS_MAX) {
            request.replyTo()
                    .tell(new ControllerReply.Unavailable(queued.size() + " leadership transfers are already queued"));
        } else {
            LeaderMove move = new LeaderMove(
                    request.topic(),
                    topic.get().id(),
                    request.partition(),
                    leaderOf(topic.get(), request.partition()),
                    request.brokerId(),
                    "requested by an administrator");
            queued.addFirst(new Transfer(topic.get(), move, request.replyTo()));
            startQueued();
        }
    }

    /** Returns the leader according to the latest reports, or the preferred leader if none is reported. */
    private int leaderOf(TopicMetadata topic, int partition) {
        int found = topic.preferredLeader(partition);
        for (LoadReport report : reports.values()) {
            boolean isLeader = report.load().topics().stream()
                    .filter(load -> load.topicId() == topic.id())
                    .flatMap(load -> load.partitions().stream())
                    .anyMatch(load -> load.partition() == partition);
            if (isLeader && topic.replicas(partition).contains(report.load().brokerId())) {
                found = report.load().brokerId();
            }
        }
        return found;
    }

    /** Replies with the plan. The outcome of each transfer goes to the decision log. */
    public void rebalance(ControllerCommand.RebalanceLeaders request, ClusterMetadata metadata, LiveBrokers live) {
        trackBrokerChanges(metadata, live);
        BalancerSettings settings =
                automatic.get().orElse(BalancerSettings.DEFAULT).forManualRebalance();
        if (hasPendingTransfers()) {
            request.replyTo().tell(new ControllerReply.Unavailable("leadership transfers are already in progress"));
            return;
        }
        LeaderBalancer.Plan plan = plan(metadata, live, settings);
        if (plan.blockedReason().isPresent()) {
            request.replyTo()
                    .tell(new ControllerReply.Unavailable(plan.blockedReason().get()));
            return;
        }
        request.replyTo().tell(new ControllerReply.LeadersPlanned(plan.moves(), plan.loads(), plan.loadsAfter()));
        if (!request.dryRun()) {
            enqueue(metadata, plan.moves());
        }
    }

    // Execution

    private void startQueued() {
        while (inProgress.size() < PARALLELISM && !queued.isEmpty()) {
            Transfer next = queued.removeFirst();
            long id = ++lastId;
            inProgress.put(id, next);
            actor.spawnAnonymous(LeaderTransferActor.create(
                    id,
                    replicas,
                    next.topic,
                    next.move.partition(),
                    next.move.from(),
                    next.move.to(),
                    TRANSFER_TIMEOUT,
                    resultReceiver));
        }
    }

    public void onTransferResult(LeaderTransferActor.Result transfer) {
        Transfer done = inProgress.remove(transfer.id());
        if (done == null) {
            return;
        }
        LeaderMove move = done.move;
        Optional<TransferFailure> failure = transfer.failure();
        // The cooldown also applies after a failed transfer.
        history = history.withMoved(new PartitionKey(move.topicId(), move.partition()), nowMillis.getAsLong());
        outcomeLog.add(
                move + ": " + move.reason(),
                failure.map(reason -> "broker " + move.to() + ": " + reason.text())
                        .orElse("done"));
        done.replyTo.tell(
                failure.isPresent()
                        ? new ControllerReply.LeaderNotTransferred(
                                move.topic(), move.partition(), move.to(), failure.get())
                        : new ControllerReply.LeaderTransferred(move.topic(), move.partition(), move.to()));
        startQueued();
    }
}
