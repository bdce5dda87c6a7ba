package io.millrace.partition.replica;

import io.millrace.partition.raft.Input;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A member's permit to start an election, which limits concurrent elections on a broker. The metadata group needs no
 * permit, because other groups may depend on its decisions.
 */
final class CampaignTurn {
    /** Notifies the member that its permit was granted. */
    enum Came implements RaftCommand.Internal {
        INSTANCE
    }

    private final Campaigns.Turn turn;
    private final boolean waits;
    private final long lengthMillis;

    /** The input to apply when the permit is granted, or null if the member is not waiting for one. */
    private @Nullable Input campaign;

    private boolean hasTurn;
    /** Whether the last permit ended without a leader being elected. */
    private boolean wasInVain;

    private long endsMillis;

    /**
     * Creates a permit that is not yet held.
     *
     * @param isLimited whether the member needs a permit to campaign
     * @param durationMillis the time after which an undecided election releases its permit
     */
    CampaignTurn(Campaigns.Turn turn, boolean waits, long lengthMillis) {
        this.turn = turn;
        this.waits = waits;
        this.lengthMillis = lengthMillis;
    }

    /**
     * Requests a permit. Returns the input to apply now, or empty if the member must wait. A permit that is still held
     * counts as a failed election.
     */
    Optional<Input> ask(Input how, long nowMillis) {
        if (!waits) {
            return Optional.of(how);
        } else if (campaign != null) {
            return Optional.empty();
        }
        campaign = how;
        wasInVain |= hasTurn;
        hasTurn = false;
        return turn.ask(wasInVain) ? came(nowMillis) : Optional.empty();
    }

    /**
     * Returns the input that was waiting for the permit. If a leader has emerged in the meantime,
     * {@link Input.TimePassed} has no effect.
     */
    Optional<Input> came(long nowMillis) {
        Optional<Input> due = Optional.ofNullable(campaign);
        if (due.isPresent()) {
            campaign = null;
            hasTurn = true;
            endsMillis = nowMillis + lengthMillis;
        }
        return due;
    }

    /** Returns whether the member is waiting for a permit. */
    boolean isAwaited() {
        return campaign != null;
    }

    void endIfOver(boolean isElecting, long nowMillis) {
        wasInVain &= isElecting;
        if (hasTurn && (!isElecting || nowMillis >= endsMillis)) {
            hasTurn = false;
            wasInVain = isElecting;
            turn.end();
        }
    }

    /** Returns when the permit expires, or {@link Long#MAX_VALUE} if none is held. */
    long endsMillis() {
        return hasTurn ? endsMillis : Long.MAX_VALUE;
    }

    /** Releases the permit when the member stops. */
    void end() {
        turn.end();
    }
}
