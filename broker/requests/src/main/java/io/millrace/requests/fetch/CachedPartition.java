package io.millrace.requests.fetch;

import io.millrace.node.routing.LeaderView;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.metrics.PublishedOffsets;
import io.millrace.partition.replica.api.ReadMode;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * One partition of a {@link FetchSession}, whose lock guards it. The partition is <em>idle</em> if the client may read it
 * from the leader on this broker, and that leader has nothing to return.
 */
final class CachedPartition {
    /** The result of authorizing and routing a partition. The leader is null unless the client reads from it here. */
    record Route(
            ReplicaSelector.Selection selection, @Nullable LoadMeter leader) {
        /** Returns null if the replica must be asked. */
        PublishedOffsets.@Nullable Offsets offsets() {
            PublishedOffsets.Offsets offsets =
                    leader == null ? null : leader.offsets().current();
            return offsets != null && offsets.term() == selection.epoch() ? offsets : null;
        }
    }

    final FetchSession.Key key;
    private final Runnable watcher;

    /** It has the name to which the key was last resolved. */
    LeaderReadApi.Source source;

    long offset;
    int maxBytes;

    /** Whether the current fetch has found that the partition is not idle. */
    boolean isRead;

    private @Nullable Route route;

    /** The offsets at which the partition was last found idle. */
    private PublishedOffsets.@Nullable Offsets idleAt;

    /** While these offsets are current, the watcher is registered with the route's leader. */
    private PublishedOffsets.@Nullable Offsets watched;

    // The offsets in the latest response that had this partition. They are -1 at first and after an error.
    private long sentLogStartOffset = -1;
    private long sentHighWatermark = -1;
    private long sentLastStableOffset = -1;

    CachedPartition(FetchSession.Key key, Runnable watcher) {
        this.key = key;
        this.watcher = watcher;
        this.source = new LeaderReadApi.Source(key.topic(), key.partition(), -1);
    }

    Route route() {
        return Objects.requireNonNull(route);
    }

    /** Replaces the route. Without one, the partition is not idle. */
    void setRoute(@Nullable Route next) {
        if (watched != null) {
            published().unwatch(watcher);
            watched = null;
        }
        route = next;
    }

    void dropRouteIfLeaderChanged(LeaderView leaders) {
        if (route != null && !route.selection().isCurrent(leaders)) {
            setRoute(null);
        }
    }

    boolean checkIdle(ReadMode mode) {
        PublishedOffsets.Offsets now = route == null ? null : route.offsets();
        if (now == null
                || !now.contains(offset)
                || offset < mode.endOffset(now.highWatermark(), now.lastStableOffset())) {
            return false;
        }
        idleAt = now;
        return true;
    }

    /** Returns whether the next records are only in the object store. The partition may then count as idle. */
    boolean checkRemote() {
        LoadMeter leader = route().leader();
        PublishedOffsets.Offsets now = route().offsets();
        if (leader == null || now == null || !now.contains(offset) || offset >= leader.localStartOffset()) {
            return false;
        }
        idleAt = now;
        return true;
    }

    /** Returns the offsets of the latest successful {@link #checkIdle} or {@link #checkRemote}. */
    PublishedOffsets.Offsets idleOffsets() {
        return Objects.requireNonNull(idleAt);
    }

    /** Watches an idle partition, or returns false if its offsets have changed since {@link #checkIdle}. */
    @SuppressWarnings("ReferenceEquality") // Equal offsets may have been published again, which removes the watcher.
    boolean watch() {
        if (watched == idleAt) {
            return published().current() == watched;
        }
        watched = idleAt;
        return published().watch(idleOffsets(), watcher);
    }

    boolean wereSent(long logStartOffset, long highWatermark, long lastStableOffset) {
        return logStartOffset == sentLogStartOffset
                && highWatermark == sentHighWatermark
                && lastStableOffset == sentLastStableOffset;
    }

    void onSent(LeaderReadApi.PartitionRecords records) {
        sentLogStartOffset = records.logStartOffset();
        sentHighWatermark = records.highWatermark();
        sentLastStableOffset = records.lastStableOffset();
    }

    private PublishedOffsets published() {
        return Objects.requireNonNull(route().leader()).offsets();
    }
}
