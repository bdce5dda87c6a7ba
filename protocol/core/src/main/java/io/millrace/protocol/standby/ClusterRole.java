package io.millrace.protocol.standby;

import java.util.Optional;
import java.util.stream.Stream;

/**
 * The role of a cluster in a pair of a primary and its standby, with the legal transitions
 * (docs/dev/recovery.md#standby-clusters).
 *
 * <pre>
 *          start              promote, failover
 * PRIMARY ───────▶ STANDBY ──────────────────────▶ PROMOTING ──▶ PRIMARY, in the next epoch
 *   │ ▲               ▲                                ▲
 *   ▼ │ resume        │                                │ failover
 * DEMOTED ──────▶ FAILING_BACK ────────────────────────┘
 * </pre>
 *
 * <p>The components are stored in the metadata log, so they must not be renamed.
 *
 * @param epoch the number of switches so far. A standby has the epoch of its primary.
 * @param version the number of changes to this cluster's role. It fences the tools that hold an earlier one.
 * @param peer the other cluster
 * @param offsetGap the offsets that each partition skips when this cluster becomes the primary
 * @param changedBy identifies the process that has made this version, so that two cannot both succeed in making it
 */
public record ClusterRole(Kind kind, long epoch, long version, Peer peer, long offsetGap, String changedBy) {
    /** The gRPC metadata key with which a copier names the version that it holds. */
    public static final String VERSION_HEADER = "millrace-role-version";

    /** The topic in which the copier records what the two clusters have in common. */
    public static final String COPIER_STORE_TOPIC = "millrace-mirror";

    /** The largest gap. It takes 513 empty batches. */
    public static final long OFFSET_GAP_MAX = 1L << 40;

    /** The role of a cluster that has never been a standby, or been replaced by one. */
    public static final ClusterRole INITIAL = new ClusterRole(Kind.PRIMARY, 0, 0, new Peer("", ""), 0, "");

    private static final int TEXT_LENGTH_MAX = 1_000;

    /** What a cluster does. Only a primary accepts the writes of clients. */
    public enum Kind {
        PRIMARY,
        /** A copy of the peer. */
        STANDBY,
        /** A standby that no longer copies, and is recording where its partitions end. */
        PROMOTING,
        /** A former primary. It can have records that the peer lacks. */
        DEMOTED,
        /** A former primary that has exported those records, and is discarding them. */
        FAILING_BACK
    }

    /** A cluster's id, and its bootstrap addresses separated by commas. */
    public record Peer(String clusterId, String address) {
        @Override
        public String toString() {
            return "cluster " + clusterId + " at " + address;
        }
    }

    public boolean acceptsWrites() {
        return kind == Kind.PRIMARY;
    }

    /** Returns whether a write is allowed. {@code writerVersion} is 0 for every writer except the copier. */
    public boolean admits(long writerVersion) {
        return acceptsWrites() ? writerVersion == 0 : writerVersion == version && kind != Kind.DEMOTED;
    }

    /** Returns the next version, with the same epoch, peer and gap. */
    public ClusterRole next(Kind nextKind, String process) {
        return new ClusterRole(nextKind, epoch, version + 1, peer, offsetGap, process);
    }

    public ClusterRole withEpoch(long newEpoch) {
        return new ClusterRole(kind, newEpoch, version, peer, offsetGap, changedBy);
    }

    public ClusterRole withPeer(Peer newPeer) {
        return new ClusterRole(kind, epoch, version, newPeer, offsetGap, changedBy);
    }

    public ClusterRole withOffsetGap(long gap) {
        return new ClusterRole(kind, epoch, version, peer, gap, changedBy);
    }

    /** Returns why the given role cannot follow this one, or empty if it can. */
    public Optional<String> refusalOf(ClusterRole next) {
        if (next.version != version + 1) {
            return Optional.of("the role has version " + version + ", so the next one cannot be " + next.version);
        } else if (next.offsetGap < 0 || next.offsetGap > OFFSET_GAP_MAX) {
            return Optional.of("the offset gap is " + next.offsetGap + ", but must be from 0 to " + OFFSET_GAP_MAX);
        } else if (!Stream.of(next.peer.clusterId, next.peer.address, next.changedBy)
                .allMatch(ClusterRole::isValidText)) {
            return Optional.of("the peer and the process need 1 to " + TEXT_LENGTH_MAX + " printable characters");
        }
        return allows(next)
                ? Optional.empty()
                : Optional.of("the role " + kind + " in epoch " + epoch + " cannot change to " + next.kind
                        + " in epoch " + next.epoch + " with " + next.peer);
    }

    private boolean allows(ClusterRole next) {
        boolean samePeer = next.peer.clusterId.equals(peer.clusterId);
        boolean sameEpoch = samePeer && next.epoch == epoch;
        boolean nextEpoch = samePeer && next.epoch == epoch + 1;
        return switch (kind) {
            case PRIMARY ->
                next.kind == Kind.STANDBY
                        ? version == 0 && next.epoch >= 0
                        : next.kind == Kind.DEMOTED && next.epoch == epoch;
            case STANDBY -> sameEpoch && (next.kind == Kind.STANDBY || next.kind == Kind.PROMOTING);
            case PROMOTING -> nextEpoch && next.kind == Kind.PRIMARY && next.offsetGap == offsetGap;
            case DEMOTED ->
                next.kind == Kind.FAILING_BACK
                        ? nextEpoch
                        : sameEpoch && (next.kind == Kind.DEMOTED || next.kind == Kind.PRIMARY);
            case FAILING_BACK -> sameEpoch && (next.kind == Kind.STANDBY || next.kind == Kind.PROMOTING);
        };
    }

    private static boolean isValidText(String text) {
        return !text.isEmpty()
                && text.length() <= TEXT_LENGTH_MAX
                && text.chars().noneMatch(Character::isISOControl);
    }
}
