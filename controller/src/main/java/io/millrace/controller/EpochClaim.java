package io.millrace.controller;

import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.MetadataResult;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.controller.quorum.ProposalOutcome;
import java.time.Clock;
import java.time.Instant;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.function.Supplier;

/**
 * The state machine by which a controller acquires, holds and loses the controller epoch.
 *
 * <pre>
 *  CLAIMING → CLAIMING  no metadata leader, no outcome in time, or the epoch is taken: retry after a backoff
 *  CLAIMING → ACTIVE    the claim was applied
 *  CLAIMING → FENCED    while a controller was claiming again, another broker claimed a later epoch
 *  ACTIVE   → CLAIMING  the outcome of a proposal is unknown
 *  ACTIVE   → FENCED    another controller holds a later epoch
 *  FENCED   → CLAIMING  after a pause that lets the other controller establish itself
 * </pre>
 *
 * <p>A deposed controller does not stop, because Cluster Singleton would not start another one. If it still runs after
 * the pause, the cluster has no other controller, so it claims again.
 *
 * <p>Confined to the {@link Controller} actor.
 */
final class EpochClaim {

    /** The names appear in the HTTP API. */
    enum Phase {
        CLAIMING,
        ACTIVE,
        FENCED
    }

    /** Timer messages, which are also the keys of their timers. */
    enum Timer implements ControllerCommand.Internal {
        CLAIM,
        CLAIM_TIMED_OUT
    }

    /** Callbacks that run after the phase has changed. */
    interface Listener {
        /**
         * @param index the metadata log index of the claim
         * @param reclaimed whether this controller held the previous epoch and was not deposed since
         */
        void onActivated(long index, boolean reclaimed);

        void onDeposed();
    }

    /** What a claim names: the broker that runs the controller, and the cluster id in its data directory. */
    record Claimant(int brokerId, Supplier<String> clusterId) {}

    private static final long NO_CLAIM = 0;

    private final ActorContext<ControllerCommand> context;
    private final TimerScheduler<ControllerCommand> timers;
    private final Claimant claimant;
    private final ControllerSettings settings;
    private final MetadataView view;
    private final MetadataProposer proposer;
    private final ProposalBackoff backoff;
    private final Clock clock;
    private final Listener listener;

    private Phase phase = Phase.CLAIMING;
    private long epoch;
    private Optional<Instant> activeSince = Optional.empty();

    /** The latest known epoch of any controller. */
    private long latestEpoch;

    private long inFlightId = NO_CLAIM;

    EpochClaim(
            ActorContext<ControllerCommand> context,
            TimerScheduler<ControllerCommand> timers,
            Claimant claimant,
            ControllerSettings settings,
            MetadataView view,
            MetadataProposer proposer,
            ProposalBackoff backoff,
            Clock clock,
            Listener listener) {
        this.context = context;
        this.timers = timers;
        this.claimant = claimant;
        this.settings = settings;
        this.view = view;
        this.proposer = proposer;
        this.backoff = backoff;
        this.clock = clock;
        this.listener = listener;
    }

    Phase phase() {
        return phase;
    }

    boolean isActive() {
        return phase == Phase.ACTIVE;
    }

    /** Returns the epoch that this controller acquired last, or 0. */
    long epoch() {
        return epoch;
    }

    /** Returns when {@link #epoch()} was acquired; empty before the first claim and after being deposed. */
    Optional<Instant> activeSince() {
        return activeSince;
    }

    boolean isInFlight(long proposalId) {
        return proposalId == inFlightId;
    }

    /**
     * Claims the next epoch. A claim names the epoch that it succeeds, so a delayed claim has no effect.
     *
     * <p>An active controller calls this when the outcome of a proposal is unknown. That proposal could still commit
     * and change metadata that later decisions have not seen. The new epoch fences it: after the claim it is rejected,
     * and if it committed before the claim, the controller sees its effect before it decides again.
     */
    void claim() {
        phase = Phase.CLAIMING;
        ClusterMetadata metadata = view.current();
        boolean heldByThisBroker = metadata.controllerId().equals(OptionalInt.of(claimant.brokerId()));
        if (activeSince.isPresent() && metadata.controllerEpoch() > epoch && !heldByThisBroker) {
            depose(metadata.controllerEpoch());
            return;
        }
        latestEpoch = Math.max(latestEpoch, metadata.controllerEpoch());
        timers.startSingleTimer(Timer.CLAIM_TIMED_OUT, settings.claimTimeout());
        inFlightId = proposer.propose(new MetadataCommand.ClaimController(
                latestEpoch, claimant.brokerId(), claimant.clusterId().get()));
    }

    void onTimer(Timer timer) {
        switch (timer) {
            case CLAIM -> claim();
            case CLAIM_TIMED_OUT -> {
                inFlightId = NO_CLAIM;
                scheduleRetry();
            }
        }
    }

    /** Handles the outcome of the claim that is in flight. */
    void onOutcome(ProposalOutcome outcome) {
        inFlightId = NO_CLAIM;
        if (!(outcome instanceof ProposalOutcome.Applied applied)) {
            context.getLog().info("Cannot become the active controller yet: {}", ReplyFormatter.format(outcome));
            scheduleRetry();
        } else if (applied.result() instanceof MetadataResult.Claimed claimed) {
            activate(claimed, applied.index());
        } else if (applied.result() instanceof MetadataResult.StaleController stale) {
            // The local metadata is stale, an earlier claim of ours was applied after all, or another controller won.
            context.getLog().info("Controller epoch {} has already been claimed", stale.currentEpoch());
            // A controller that was active waits instead until the local metadata shows which broker holds the epoch.
            if (activeSince.isEmpty()) {
                latestEpoch = stale.currentEpoch();
            }
            scheduleRetry();
        } else {
            ControllerReply rejection = ControllerDecisions.replyFor(applied.result(), applied.index());
            context.getLog().error("Cannot become the active controller: {}", ReplyFormatter.format(rejection));
            scheduleRetry();
        }
    }

    /** Steps down because another controller holds {@code newerEpoch}. */
    void depose(long newerEpoch) {
        context.getLog()
                .warn(
                        "The controller of epoch {} on broker {} was superseded by epoch {} and steps down",
                        epoch,
                        claimant.brokerId(),
                        newerEpoch);
        phase = Phase.FENCED;
        activeSince = Optional.empty();
        listener.onDeposed();
        timers.startSingleTimer(Timer.CLAIM, settings.deposedPause());
    }

    private void activate(MetadataResult.Claimed claimed, long index) {
        timers.cancel(Timer.CLAIM_TIMED_OUT);
        boolean reclaimed = activeSince.isPresent();
        phase = Phase.ACTIVE;
        epoch = claimed.epoch();
        activeSince = Optional.of(clock.instant());
        backoff.reset();
        context.getLog()
                .info(
                        "Broker {} is the active controller of cluster {} in epoch {}",
                        claimant.brokerId(),
                        claimed.clusterId(),
                        epoch);
        listener.onActivated(index, reclaimed);
    }

    private void scheduleRetry() {
        timers.cancel(Timer.CLAIM_TIMED_OUT);
        timers.startSingleTimer(Timer.CLAIM, backoff.nextDelay());
    }
}
