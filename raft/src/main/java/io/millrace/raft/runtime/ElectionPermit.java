package io.millrace.raft.runtime;

import io.millrace.raft.message.Input;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A member's permit to start an election, which limits concurrent elections on a broker. The metadata group needs no
 * permit, because other groups may depend on its decisions.
 */
final class ElectionPermit {
    /** Notifies the member that its permit was granted. */
    enum Granted implements RaftCommand.Internal {
        INSTANCE
    }

    private final ElectionLimiter.Ticket ticket;
    private final boolean isLimited;
    private final long durationMillis;

    /** The input to apply when the permit is granted, or null if the member is not waiting for one. */
    private @Nullable Input campaign;

    private boolean isHeld;
    /** Whether the last permit ended without a leader being elected. */
    private boolean lastElectionFailed;

    private long expiryMillis;

    /**
     * Creates a permit that is not yet held.
     *
     * @param isLimited whether the member needs a permit to campaign
     * @param durationMillis the time after which an undecided election releases its permit
     */
    ElectionPermit(ElectionLimiter.Ticket ticket, boolean isLimited, long durationMillis) {
        this.ticket = ticket;
        this.isLimited = isLimited;
        this.durationMillis = durationMillis;
    }

    /**
     * Requests a permit. Returns the input to apply now, or empty if the member must wait. A permit that is still held
     * counts as a failed election.
     */
    Optional<Input> request(Input input, long nowMillis) {
        if (!isLimited) {
            return Optional.of(input);
        } else if (campaign != null) {
            return Optional.empty();
        }
        campaign = input;
        lastElectionFailed |= isHeld;
        isHeld = false;
        return ticket.acquire(lastElectionFailed) ? onGranted(nowMillis) : Optional.empty();
    }

    /**
     * Returns the input that was waiting for the permit. If a leader has emerged in the meantime,
     * {@link Input.TimePassed} has no effect.
     */
    Optional<Input> onGranted(long nowMillis) {
        Optional<Input> pending = Optional.ofNullable(campaign);
        if (pending.isPresent()) {
            campaign = null;
            isHeld = true;
            expiryMillis = nowMillis + durationMillis;
        }
        return pending;
    }

    /** Returns whether the member is waiting for a permit. */
    boolean isWaiting() {
        return campaign != null;
    }

    void releaseIfDone(boolean isElecting, long nowMillis) {
        lastElectionFailed &= isElecting;
        if (isHeld && (!isElecting || nowMillis >= expiryMillis)) {
            isHeld = false;
            lastElectionFailed = isElecting;
            ticket.release();
        }
    }

    /** Returns when the permit expires, or {@link Long#MAX_VALUE} if none is held. */
    long expiryMillis() {
        return isHeld ? expiryMillis : Long.MAX_VALUE;
    }

    /** Releases the permit when the member stops. */
    void release() {
        ticket.release();
    }
}
