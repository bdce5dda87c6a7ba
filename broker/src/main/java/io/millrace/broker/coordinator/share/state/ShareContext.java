package io.millrace.broker.coordinator.share.state;

import io.millrace.broker.capacity.Owner;
import io.millrace.broker.coordinator.runtime.Decision;
import io.millrace.broker.coordinator.runtime.Effect;
import io.millrace.broker.coordinator.runtime.StateChange;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** What the groups of one state machine share: the current event's time and output, and the use of the limits. */
final class ShareContext {
    final ShareLimits limits;
    final List<ShareRecord> records = new ArrayList<>();
    final List<StateChange.Completion<ShareReply>> completions = new ArrayList<>();
    final List<Effect> effects = new ArrayList<>();
    Optional<Decision.Deferral> deferral = Optional.empty();
    /** Milliseconds since the epoch. It follows the monotonic clock after loading. */
    long nowMillis;

    /** The sender of the current command. */
    Owner caller = Owner.NONE;

    long lastEffectId;
    long lastWaitId;
    int scansInFlight;
    /** The tracked messages of all groups, as of the previous event. */
    int tracked;

    ShareContext(ShareLimits limits) {
        this.limits = limits;
    }

    StateChange<ShareRecord, ShareReply> takeChange() {
        StateChange<ShareRecord, ShareReply> change = new StateChange<>(records, completions, effects);
        records.clear();
        completions.clear();
        effects.clear();
        return change;
    }
}
