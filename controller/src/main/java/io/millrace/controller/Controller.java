package io.millrace.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.PostStop;
import akka.actor.typed.PreRestart;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.common.net.ClientText;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.api.DecisionLog;
import io.millrace.controller.api.Grant;
import io.millrace.controller.config.BrokerConfiguration;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.leaders.LeaderBalanceManager;
import io.millrace.controller.leaders.LeaderTransferActor;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataInvariants;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.placement.ReplicaWeights;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.controller.reassignment.AutoChangeScheduler;
import io.millrace.controller.reassignment.ReplicaBalanceManager;
import io.millrace.errors.ApiError;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.partition.routing.PeerRouter;
import java.time.Clock;
import java.util.Objects;
import java.util.Optional;
import java.util.UUID;
import java.util.function.BiPredicate;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/**
 * The cluster's controller actor. It takes the requests in order, lets {@link ControllerDecisions} decide, commits the
 * resulting command to the metadata log, and responds. When no request is waiting, it makes the automatic changes of
 * {@link AutoChangeScheduler}.
 *
 * <p>It decides only while it holds the controller epoch ({@link EpochClaim}). Changes of different topics are in
 * flight together, as a {@link ProposalRound}. The next round starts when the local metadata includes them. Requests wait
 * in the {@link RequestQueue} while the controller is claiming an epoch, and are rejected while it is deposed.
 */
public final class Controller extends AbstractBehavior<ControllerCommand> {

    private record LeaderTransferEnded(LeaderTransferActor.Result transfer) implements ControllerCommand.Internal {}

    private record OutcomeArrived(ProposalOutcome outcome) implements ControllerCommand.Internal {}

    /** Carries no state: the handler reads the latest metadata from the view. */
    private enum MetadataChanged implements ControllerCommand.Internal {
        INSTANCE
    }

    /** Timer messages, which are also the keys of their timers. */
    private enum Tick implements ControllerCommand.Internal {
        /** Runs the leader and replica balancers. */
        BALANCE,
        /** Checks liveness and automatic changes. More frequent, so that a drain continues soon after each step. */
        CHECK
    }

    private static final ControllerReply NOT_ACTIVE =
            new ControllerReply.Unavailable("the controller is not active yet");
    private static final String SUPERSEDED = "this controller was superseded by another one";

    private static final int DECISION_LENGTH_MAX = 2_000;

    private final RateLimitedLog rejections = new RateLimitedLog(LoggerFactory.getLogger(Controller.class));
    private final TimerScheduler<ControllerCommand> timers;
    private final int brokerId;
    private final MetadataView view;
    private final BrokerLiveness liveness;
    private final BrokerConfiguration configuration;
    private final BiPredicate<Grant, SecurityMetadata> confirms;
    private final Clock clock;

    /** The settings at startup. Those that can change at run time are read from {@link #configuration}. */
    private final ControllerSettings settings;

    private final ControllerDecisions decisions;
    private final DecisionLog decisionLog;
    private final LeaderBalanceManager leaders;
    private final ReplicaBalanceManager replicaBalance;
    private final MetadataProposer proposer;
    private final ProposalBackoff backoff;
    private final EpochClaim epochClaim;
    private final RequestQueue requests;
    private final AutoChangeScheduler autoChanges;
    private final ActorRef<MetadataView.State> metadataSubscriber;

    /** The index of the latest decision. The local metadata must reach it before the next round. */
    private long decidedIndex;

    /** The latest round. It lasts while requests are in flight. */
    private @Nullable ProposalRound round;

    /** Whether a proposal of that round has an unknown outcome, so that a new epoch must fence it. */
    private boolean mustReclaim;

    /**
     * Creates a controller, to be run as a cluster singleton by {@link ControllerSingleton}.
     *
     * @param brokerId the broker that runs the controller
     * @param replica sends a proposal to that broker's {@link MetadataReplica}; may lose it
     * @param replicas routes messages to the partition replicas on all brokers
     * @param view the metadata that the local metadata replica publishes
     * @param clusterId the id in this broker's data directory; the first controller records it in the metadata
     * @param confirms tests whether a client still has the rights with which a broker accepted its request
     */
    public static Behavior<ControllerCommand> create(
            int brokerId,
            Consumer<MetadataReplica.Propose> replica,
            PeerRouter replicas,
            MetadataView view,
            BrokerLiveness liveness,
            BrokerConfiguration configuration,
            Supplier<String> clusterId,
            BiPredicate<Grant, SecurityMetadata> confirms,
            Clock clock) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> new Controller(
                context,
                timers,
                brokerId,
                replica,
                replicas,
                view,
                liveness,
                configuration,
                clusterId,
                confirms,
                clock)));
    }

    private Controller(
            ActorContext<ControllerCommand> context,
            TimerScheduler<ControllerCommand> timers,
            int brokerId,
            Consumer<MetadataReplica.Propose> replica,
            PeerRouter replicas,
            MetadataView view,
            BrokerLiveness liveness,
            BrokerConfiguration configuration,
            Supplier<String> clusterId,
            BiPredicate<Grant, SecurityMetadata> confirms,
            Clock clock) {
        super(context);
        context.setLoggerName(Controller.class); // Akka would otherwise name it after the first class that logs
        this.timers = timers;
        this.brokerId = brokerId;
        this.view = view;
        this.liveness = liveness;
        this.configuration = configuration;
        this.settings = configuration.controller();
        this.confirms = confirms;
        this.clock = clock;
        MonotonicClock monotonicMillis = new MonotonicClock(clock);
        Supplier<ControllerSettings.ReassignmentSettings> reassignmentSettings =
                () -> configuration.controller().reassignments();
        this.decisions = new ControllerDecisions(settings.partitionsPerTopicMax(), UUID::randomUUID, configuration);
        this.decisionLog = new DecisionLog(settings.decisionLogSize());
        this.leaders = new LeaderBalanceManager(
                LeaderTransferActor.starter(
                        context,
                        replicas,
                        context.messageAdapter(LeaderTransferActor.Result.class, LeaderTransferEnded::new)),
                () -> configuration.controller().leaderBalance(),
                monotonicMillis,
                this::logDecision);
        this.replicaBalance = new ReplicaBalanceManager(reassignmentSettings);
        this.proposer =
                new MetadataProposer(replica, context.messageAdapter(ProposalOutcome.class, OutcomeArrived::new));
        this.backoff = new ProposalBackoff(settings.retryDelayMin(), settings.retryDelayMax());
        this.epochClaim = new EpochClaim(
                context,
                timers,
                new EpochClaim.Claimant(brokerId, clusterId),
                settings,
                view,
                proposer,
                backoff,
                clock,
                new EpochListener());
        this.requests = new RequestQueue(timers, settings, proposer::nextId, this::logReply);
        this.autoChanges = new AutoChangeScheduler(
                reassignmentSettings, replicaBalance, leaders.load(), proposer::propose, monotonicMillis);
        this.metadataSubscriber = context.messageAdapter(MetadataView.State.class, state -> MetadataChanged.INSTANCE);
        view.subscribe(metadataSubscriber);
        timers.startTimerWithFixedDelay(Tick.CHECK, settings.reassignments().checkInterval());
        epochClaim.claim();
    }

    @Override
    public Receive<ControllerCommand> createReceive() {
        return newReceiveBuilder()
                .onMessage(
                        ControllerCommand.RebalanceReplicas.class,
                        request -> request.mode() == ControllerCommand.RebalanceReplicas.Mode.DRY_RUN,
                        this::onRebalanceReplicasDryRun)
                .onMessage(ControllerCommand.Request.class, this::onRequest)
                .onMessage(ControllerCommand.FindRequest.class, this::onFindRequest)
                .onMessage(ControllerCommand.UpdateLoad.class, this::onLoadUpdated)
                .onMessage(ControllerCommand.TransferLeader.class, this::onTransferLeader)
                .onMessage(ControllerCommand.RebalanceLeaders.class, this::onRebalanceLeaders)
                .onMessage(LeaderTransferEnded.class, this::onLeaderTransferEnded)
                .onMessage(ControllerCommand.DescribeController.class, this::onDescribe)
                .onMessage(ControllerCommand.Stop.class, stop -> Behaviors.stopped())
                .onMessage(OutcomeArrived.class, arrived -> onOutcome(arrived.outcome()))
                .onMessageEquals(MetadataChanged.INSTANCE, this::onMetadataChanged)
                .onMessage(RequestQueue.Expired.class, this::onRequestExpired)
                .onMessageEquals(RequestQueue.BackoffElapsed.INSTANCE, this::onBackoffElapsed)
                .onMessage(EpochClaim.Timer.class, this::onClaimTimer)
                .onMessageEquals(Tick.BALANCE, this::onBalanceTick)
                .onMessageEquals(Tick.CHECK, this::onCheckTick)
                .onSignal(ChildFailed.class, Controller::onTransferFailed)
                .onSignal(Terminated.class, transferEnded -> this)
                .onSignal(PreRestart.class, restarting -> onStop())
                .onSignal(PostStop.class, stopped -> onStop())
                .build();
    }

    /** Restarts the controller, which would otherwise wait forever for the result of this transfer. */
    private static Behavior<ControllerCommand> onTransferFailed(ChildFailed failed) {
        throw new IllegalStateException("The actor of a leader transfer has failed", failed.getCause());
    }

    // The controller epoch

    private final class EpochListener implements EpochClaim.Listener {
        @Override
        public void onActivated(long index, boolean reclaimed) {
            if (!reclaimed) {
                autoChanges.resetDowntimes();
            }
            decidedIndex = index;
            autoChanges.requestCheck();
            scheduleBalanceTick();
            decideNext();
        }

        @Override
        public void onDeposed() {
            abandonPendingWork(SUPERSEDED);
            timers.cancel(Tick.BALANCE);
            leaders.stop();
            replicaBalance.reset();
        }
    }

    private Behavior<ControllerCommand> onClaimTimer(EpochClaim.Timer timer) {
        epochClaim.onTimer(timer);
        return this;
    }

    private Behavior<ControllerCommand> onMetadataChanged() {
        long latestEpoch = view.current().controllerEpoch();
        if (epochClaim.isActive() && latestEpoch > epochClaim.epoch()) {
            epochClaim.depose(latestEpoch);
        } else {
            decideNext();
        }
        return this;
    }

    /** Steps down without waiting for the local metadata, which stays stale for as long as this broker is cut off. */
    private void deposeIfFenced(ProposalOutcome.Applied applied) {
        if (applied.result() instanceof MetadataResult.StaleController stale) {
            epochClaim.depose(stale.currentEpoch());
        }
    }

    private Behavior<ControllerCommand> onStop() {
        view.unsubscribe(metadataSubscriber);
        abandonPendingWork("the controller is restarting or moving to another broker");
        return this;
    }

    private void abandonPendingWork(String reason) {
        requests.failAll(reason);
        mustReclaim = false;
        autoChanges.clearInFlight();
    }

    // Requests and decisions

    private Behavior<ControllerCommand> onRequest(ControllerCommand.Request request) {
        if (epochClaim.phase() == EpochClaim.Phase.FENCED) {
            requests.reject(request, SUPERSEDED);
        } else if (requests.offer(request)) {
            decideNext();
        }
        return this;
    }

    private Behavior<ControllerCommand> onFindRequest(ControllerCommand.FindRequest query) {
        if (!requests.contains(query.request())) {
            query.replyTo().tell(new ControllerReply.NoSuchRequest());
        }
        return this;
    }

    private void decideNext() {
        // An earlier claim would also fence the rest of the round.
        if (mustReclaim && !requests.hasInFlight()) {
            mustReclaim = false;
            epochClaim.claim();
        }
        while (epochClaim.isActive() && !requests.isBackingOff() && !autoChanges.hasInFlight()) {
            RequestQueue.Entry next = requests.peek();
            if (round == null || !requests.hasInFlight()) {
                // Read the view once. Another thread may replace the metadata, and the command takes its epoch from it.
                ClusterMetadata metadata = view.current();
                if (metadata.appliedIndex() < decidedIndex) {
                    return;
                }
                if (metadata.controllerEpoch() != epochClaim.epoch()) {
                    epochClaim.depose(metadata.controllerEpoch());
                    return;
                }
                if (next == null) {
                    autoChanges.checkIfDue(metadata, () -> liveBrokers(metadata));
                    return;
                }
                LiveBrokers live = liveBrokers(metadata);
                round = new ProposalRound(metadata, live, () -> weights(metadata, live));
            } else if (next == null || !round.admits(next.request())) {
                return;
            }
            handle(requests.remove(), round);
        }
    }

    private void handle(RequestQueue.Entry entry, ProposalRound current) {
        ControllerResult result = decide(entry.request(), current);
        if (result instanceof ControllerResult.Submit submit) {
            propose(entry, submit, current);
        } else if (result instanceof ControllerResult.Respond respond) {
            requests.complete(entry, respond.reply());
        } else {
            throw new IllegalStateException("Unhandled result: " + result);
        }
    }

    /** Responds with an error instead if the command would break an invariant. */
    private void propose(RequestQueue.Entry entry, ControllerResult.Submit submit, ProposalRound current) {
        MetadataCommand command = submit.command();
        ClusterMetadata before = current.metadata();
        ClusterMetadata after = before.apply(before.appliedIndex() + 1, command).next();
        Optional<String> broken = MetadataInvariants.brokenBy(before, after);
        if (broken.isPresent()) {
            String problem = "The change was not made, because it would break the invariant that " + broken.get()
                    + ". Please report this as a bug";
            getContext().getLog().error("{}", problem);
            requests.complete(entry, new ControllerReply.Failed(new ClusterError.ReassignmentRefused(problem)));
        } else {
            current.add(entry.request(), command, after);
            requests.markInFlight(entry, submit.plan());
            proposer.propose(entry.id(), command);
        }
    }

    private ControllerResult decide(ControllerCommand.Request request, ProposalRound current) {
        ClusterMetadata metadata = current.metadata();
        if (request instanceof ControllerCommand.OnBehalfOf client) {
            return confirms.test(client.grant(), metadata.security())
                    ? decide(client.request(), current)
                    : ControllerResult.failed(client.grant().notAuthorized());
        }
        return request instanceof ControllerCommand.RebalanceReplicas rebalance
                ? replicaBalance.decide(rebalance.mode(), metadata, current.live(), current.weights())
                : decisions.decide(request, metadata, current.live(), current::weights);
    }

    /** Ignores an outcome that arrives after its proposal has timed out or was abandoned. */
    private Behavior<ControllerCommand> onOutcome(ProposalOutcome outcome) {
        if (epochClaim.isInFlight(outcome.requestId())) {
            epochClaim.onOutcome(outcome);
        } else if (autoChanges.isInFlight(outcome.requestId())) {
            onAutoChangeOutcome(outcome);
            decideNext();
        } else {
            requests.removeInFlight(outcome.requestId()).ifPresent(proposed -> {
                onRequestOutcome(proposed, outcome);
                decideNext();
            });
        }
        return this;
    }

    private void onRequestOutcome(RequestQueue.InFlight proposed, ProposalOutcome outcome) {
        RequestQueue.Entry entry = proposed.entry();
        Objects.requireNonNull(round).close();
        switch (outcome) {
            case ProposalOutcome.Applied applied -> {
                decidedIndex = Math.max(decidedIndex, applied.index());
                backoff.reset();
                autoChanges.requestCheck();
                requests.complete(entry, replyFor(applied, proposed.plan()));
                deposeIfFenced(applied);
            }
            case ProposalOutcome.OutcomeUnknown _ -> {
                requests.complete(entry, new ControllerReply.OutcomeUnknown());
                mustReclaim = true;
            }
            case ProposalOutcome.ReplicaFailed failed ->
                requests.complete(
                        entry,
                        new ControllerReply.Unavailable(
                                "the controller's metadata replica failed: " + failed.problem()));
            default -> requests.retryAfter(entry, backoff);
        }
    }

    private static ControllerReply replyFor(ProposalOutcome.Applied applied, Optional<ControllerReply.Plan> plan) {
        ControllerReply reply = ControllerDecisions.replyFor(applied.result(), applied.index());
        return reply instanceof ControllerReply.Changed && plan.isPresent()
                ? plan.get().withMetadataIndex(applied.index())
                : reply;
    }

    private Behavior<ControllerCommand> onBackoffElapsed() {
        requests.onBackoffElapsed();
        decideNext();
        return this;
    }

    private Behavior<ControllerCommand> onRequestExpired(RequestQueue.Expired expired) {
        Optional<RequestQueue.InFlight> proposed = requests.removeInFlight(expired.id());
        if (proposed.isPresent()) {
            onRequestOutcome(proposed.get(), new ProposalOutcome.OutcomeUnknown(expired.id()));
            decideNext();
        } else if (epochClaim.phase() == EpochClaim.Phase.CLAIMING || requests.isBackingOff()) {
            requests.failWaiting(expired.id(), "no majority of the metadata quorum could be reached in time");
        } else {
            requests.failWaiting(expired.id(), "the request timed out in the controller's queue");
        }
        return this;
    }

    // Automatic changes

    private Behavior<ControllerCommand> onCheckTick() {
        if (epochClaim.isActive()) {
            autoChanges.observeBrokers(
                    view.current().knownBrokers(), liveness.current().ids(), clock.millis());
            if (autoChanges.hasTimedOut(settings.claimTimeout())) {
                // The outcome was lost. After a new claim, the metadata shows whether the change was applied.
                autoChanges.clearInFlight();
                epochClaim.claim();
            }
            autoChanges.requestCheck();
            decideNext();
        }
        return this;
    }

    /** Does not retry a change that was not applied, because the next check finds what remains to be done. */
    private void onAutoChangeOutcome(ProposalOutcome outcome) {
        autoChanges.clearInFlight();
        if (outcome instanceof ProposalOutcome.Applied applied) {
            decidedIndex = Math.max(decidedIndex, applied.index());
            recordDecision(
                    autoChanges.description(),
                    ReplyFormatter.format(ControllerDecisions.replyFor(applied.result(), applied.index())));
            getContext().getLog().info("{}", autoChanges.description());
            deposeIfFenced(applied);
        } else if (outcome instanceof ProposalOutcome.OutcomeUnknown) {
            epochClaim.claim();
        }
    }

    // Balancing

    /** Runs both balancers. Each of them is responsible for first finishing the work of its earlier cycles. */
    private Behavior<ControllerCommand> onBalanceTick() {
        ClusterMetadata metadata = view.current();
        if (metadata.controllerEpoch() == epochClaim.epoch()) {
            leaders.balance(metadata, liveness.current());
            LiveBrokers live = liveBrokers(metadata);
            replicaBalance.cycle(metadata, live, weights(metadata, live));
        }
        scheduleBalanceTick();
        return this;
    }

    private void scheduleBalanceTick() {
        timers.startSingleTimer(Tick.BALANCE, configuration.controller().cycle());
    }

    private Behavior<ControllerCommand> onLoadUpdated(ControllerCommand.UpdateLoad report) {
        if (!leaders.onLoadUpdate(report.update())) {
            ApiError error = new RequestError.InvalidRequest("request", "an earlier load update is missing");
            report.replyTo().tell(new ControllerReply.Failed(error));
        }
        return this;
    }

    private Behavior<ControllerCommand> onTransferLeader(ControllerCommand.TransferLeader request) {
        if (epochClaim.isActive()) {
            leaders.transfer(request, view.current());
        } else {
            request.replyTo().tell(NOT_ACTIVE);
        }
        return this;
    }

    private Behavior<ControllerCommand> onRebalanceLeaders(ControllerCommand.RebalanceLeaders request) {
        if (epochClaim.isActive()) {
            leaders.rebalance(request, view.current(), liveness.current());
        } else {
            request.replyTo().tell(NOT_ACTIVE);
        }
        return this;
    }

    private Behavior<ControllerCommand> onLeaderTransferEnded(LeaderTransferEnded ended) {
        leaders.onTransferResult(ended.transfer());
        return this;
    }

    /** Bypasses the request queue, because operators poll the plan. */
    private Behavior<ControllerCommand> onRebalanceReplicasDryRun(ControllerCommand.RebalanceReplicas request) {
        ClusterMetadata metadata = view.current();
        LiveBrokers live = liveBrokers(metadata);
        ControllerReply reply =
                epochClaim.isActive() ? replicaBalance.dryRun(metadata, live, weights(metadata, live)) : NOT_ACTIVE;
        request.replyTo().tell(reply);
        return this;
    }

    private LiveBrokers liveBrokers(ClusterMetadata metadata) {
        LiveBrokers live = liveness.current();
        return live.withFullDisks(leaders.balancerInput(metadata, live).brokersWithFullDisk());
    }

    private ReplicaWeights weights(ClusterMetadata metadata, LiveBrokers live) {
        return leaders.weights(metadata, live);
    }

    // Status

    private Behavior<ControllerCommand> onDescribe(ControllerCommand.DescribeController request) {
        LeaderBalanceManager.PartitionHealth health = leaders.health(view.current(), liveness.current());
        request.replyTo()
                .tell(new ControllerReply.Description(
                        brokerId,
                        epochClaim.phase().name(),
                        epochClaim.epoch(),
                        epochClaim.activeSince(),
                        requests.waitingCount(),
                        health.offline(),
                        health.underReplicated(),
                        leaders.status(),
                        replicaBalance.status(view.current()),
                        decisionLog.latestFirst()));
        return this;
    }

    /** Logs every change. A client can cause any number of other replies, so those are rate-limited. */
    private void logReply(ControllerCommand.Request request, ControllerReply reply) {
        String description = ClientText.escape(DecisionLog.describe(request), DECISION_LENGTH_MAX);
        String outcome = ClientText.escape(ReplyFormatter.format(reply), DECISION_LENGTH_MAX);
        if (reply instanceof ControllerReply.Committed
                || reply instanceof ControllerReply.LeaderTransferred
                || reply instanceof ControllerReply.OutcomeUnknown) {
            logDecision(description, outcome);
        } else {
            recordDecision(description, outcome);
            rejections.info("{}: {}", description, outcome);
        }
    }

    private void logDecision(String request, String outcome) {
        recordDecision(request, outcome);
        getContext().getLog().info("{}: {}", request, outcome);
    }

    private void recordDecision(String request, String outcome) {
        decisionLog.add(new ControllerReply.Decision(clock.instant(), epochClaim.epoch(), request, outcome));
    }
}
