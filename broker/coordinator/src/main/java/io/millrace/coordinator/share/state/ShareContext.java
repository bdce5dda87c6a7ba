package io.millrace.coordinator.share.state;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.Decision;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.runtime.StateKind;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.standby.ClusterRole;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** What the groups of one state machine share: the current event's time and output, and the use of the limits. */
public final class ShareContext {
    public final ShareLimits limits;
    public final Capacity tracked;
    public final Capacity groupBytes = StateKind.SHARE_GROUP.newCapacity();
    public final Capacity memberBytes = StateKind.GROUP_MEMBER.newCapacity();
    public final Capacity messageBytes = StateKind.SHARE_MESSAGE.newCapacity();
    public final Capacity scans = new Capacity("share_scans", ShareLimits.SCANS_MAX);
    public final List<KeyedRecord<StoredShareRecord>> records = new ArrayList<>();
    public final List<StateChange.Completion<ShareReply>> completions = new ArrayList<>();
    public final List<Effect> effects = new ArrayList<>();
    Optional<Decision.Deferral> deferral = Optional.empty();
    /** Milliseconds since the epoch. It follows the monotonic clock after loading. */
    long nowMillis;

    /** The sender of the current command. */
    Owner caller = Owner.NONE;

    /** Common to all groups, so that a late result cannot match an effect of a recreated group. */
    private long lastEffectId;

    private long lastWaitId;

    /** How often a lane was compared with its target. Tests check that it grows with deliveries, not with lanes. */
    long laneChecks;

    /** The role of the cluster. In a read-only role, timers do not run, and no effect starts. */
    ClusterRole role = ClusterRole.INITIAL;

    Function<PartitionKey, OffsetGaps> gaps = partition -> OffsetGaps.NONE;

    private ClusterMetadata metadata = ClusterMetadata.EMPTY;

    private TopicPolicies policies = TopicPolicies.NONE;

    /** Unlike {@link #scans}, it includes the scans of deleted groups, which still occupy the runtime. */
    int scansInFlight;

    public ShareContext(ShareLimits limits) {
        this.limits = limits;
        this.tracked = new Capacity("share_tracked_messages", limits.trackedMax());
    }

    public Optional<Decision.Deferral> deferral() {
        return deferral;
    }

    public void setDeferral(Optional<Decision.Deferral> deferral) {
        this.deferral = deferral;
    }

    public long nowMillis() {
        return nowMillis;
    }

    public void setNowMillis(long nowMillis) {
        this.nowMillis = nowMillis;
    }

    public Owner caller() {
        return caller;
    }

    public void setCaller(Owner caller) {
        this.caller = caller;
    }

    public long laneChecks() {
        return laneChecks;
    }

    public ClusterRole role() {
        return role;
    }

    public void setRole(ClusterRole role) {
        this.role = role;
    }

    public Function<PartitionKey, OffsetGaps> gaps() {
        return gaps;
    }

    public void setGaps(Function<PartitionKey, OffsetGaps> gaps) {
        this.gaps = gaps;
    }

    /** Returns the FIFO queue to which a group belongs, if any. */
    public Optional<FifoQueue> fifoQueue(String group) {
        return FifoQueue.find(group, metadata);
    }

    public int featureLevel() {
        return metadata.featureLevel();
    }

    public void setMetadata(ClusterMetadata metadata) {
        this.metadata = metadata;
    }

    public TopicPolicies policies() {
        return policies;
    }

    public void setPolicies(TopicPolicies policies) {
        this.policies = policies;
    }

    public int scansInFlight() {
        return scansInFlight;
    }

    public long nextEffectId() {
        return ++lastEffectId;
    }

    public long nextWaitId() {
        return ++lastWaitId;
    }

    public void countLaneCheck() {
        laneChecks++;
    }

    public void onScanStarted() {
        scansInFlight++;
    }

    public void onScanEnded() {
        scansInFlight--;
    }

    /**
     * Returns the key under which sessions, leases and receipts store one of the caller's members. The key includes the
     * principal, so a caller cannot act as another principal's member. The separator is safe, because member ids have
     * no control characters.
     */
    public String memberKey(String memberId) {
        return caller.principal().isEmpty() ? memberId : memberId + '\n' + caller.principal();
    }

    public static String memberIdOf(String memberKey) {
        return memberKey.split("\n", 2)[0];
    }

    /** Returns the principal in a member key, which is empty without security. */
    public static String principalOf(String memberKey) {
        int separator = memberKey.indexOf('\n');
        return separator < 0 ? "" : memberKey.substring(separator + 1);
    }

    public StateChange<KeyedRecord<StoredShareRecord>, ShareReply> takeChange() {
        StateChange<KeyedRecord<StoredShareRecord>, ShareReply> change =
                new StateChange<>(records, completions, effects);
        records.clear();
        completions.clear();
        effects.clear();
        return change;
    }
}
