package io.millrace.partition.sim;

import io.millrace.partition.raft.Input;
import io.millrace.partition.raft.LogPosition;
import io.millrace.partition.raft.Message;
import io.millrace.partition.raft.NodeId;
import io.millrace.partition.raft.Role;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The latest events for failure reports, and a hash of all events for comparing runs. Lines are formatted only on
 * request.
 */
final class Trace {
    private static final int LINES = 80;

    /**
     * The state of a member after an event.
     *
     * @param group the name of the group, or empty if the simulation has only one
     */
    record Standing(String group, Role role, long term, long lastIndex, long durableIndex, long commitIndex) {
        @Override
        public String toString() {
            return (group.isEmpty() ? "" : group + " ") + role.name().toLowerCase(Locale.ROOT) + " term " + term
                    + " log " + lastIndex + " disk " + durableIndex + " commit " + commitIndex;
        }
    }

    /** The status of a member, as shown in its column. */
    enum Lane {
        UP,
        PAUSED,
        DOWN
    }

    /** A lost message. */
    record Lost(Message message) {}

    /**
     * One event.
     *
     * @param lanes the status of all members at that time
     */
    record Line(
            long micros,
            @Nullable NodeId node,
            char mark,
            Object what,
            @Nullable Standing standing,
            Map<NodeId, Lane> lanes) {}

    private static final char HAPPENS = '●';
    static final char STARTS = '▲';
    static final char ENDS = '✗';
    static final char BEFALLS = '■';

    private final Timeline timeline;
    private final @Nullable Line[] lines = new Line[LINES];
    private int count;
    private long hash;
    /** Copied on write, so that lines can share it. */
    private Map<NodeId, Lane> lanes = Map.of();

    Trace(Timeline timeline) {
        this.timeline = timeline;
    }

    /** Records a step of a member and its resulting state. */
    void at(NodeId node, Object what, Standing standing) {
        at(node, HAPPENS, what, standing);
    }

    void at(NodeId node, char mark, Object what, Standing standing) {
        add(new Line(timeline.nowMicros(), node, mark, what, standing, lanes));
        mix(standing.role().name().hashCode() + ((long) node.value() << 32));
        mix(standing.term());
        mix(standing.lastIndex() + (standing.durableIndex() << 20) + (standing.commitIndex() << 40));
    }

    /** Records a fault that affects a member, which may be down. */
    void befell(NodeId node, Object what) {
        add(new Line(timeline.nowMicros(), node, BEFALLS, what, null, lanes));
    }

    void lost(Message message) {
        world(new Lost(message));
    }

    /** Records an event that is not specific to one member. */
    void world(Object what) {
        add(new Line(timeline.nowMicros(), null, ' ', what, null, lanes));
    }

    /** Sets the status of a member. */
    void lane(NodeId node, Lane lane) {
        Map<NodeId, Lane> changed = new TreeMap<>(lanes);
        changed.put(node, lane);
        lanes = changed;
    }

    private void add(Line line) {
        lines[count++ % LINES] = line;
        mix(line.micros());
    }

    private void mix(long value) {
        hash = Hashing.mix(hash, value);
    }

    int count() {
        return count;
    }

    long hash() {
        return hash;
    }

    /** Returns the latest events as a {@link SequenceChart}. */
    @Override
    public String toString() {
        List<Line> last = new ArrayList<>();
        for (int i = Math.max(0, count - LINES); i < count; i++) {
            Line line = lines[i % LINES];
            if (line != null) {
                last.add(line);
            }
        }
        return SequenceChart.of(last);
    }

    static String describe(Object what) {
        if (what instanceof Input.Received received) {
            return describe(received.message());
        } else if (what instanceof Lost lost) {
            return describe(lost.message()) + " is lost";
        } else if (what instanceof Input.Sent sent) {
            return sent.lastIndex() < sent.firstIndex()
                    ? "nothing to send to " + sent.to()
                    : "sent " + sent.firstIndex() + " to " + sent.lastIndex() + " to " + sent.to();
        } else if (what instanceof Message message) {
            return message.from() + "→" + message.to() + " "
                    + message.getClass().getSimpleName() + " term " + message.term() + details(message);
        } else if (what instanceof Input.Durable durable) {
            return "durable up to " + describe(durable.position()) + " (epoch " + durable.logEpoch() + ")";
        } else if (what instanceof Input.Propose propose) {
            return "propose " + propose.payloads().size();
        } else if (what instanceof Input.TimePassed) {
            return "time passed";
        }
        return what.toString();
    }

    private static String describe(LogPosition position) {
        return position.index() + "@" + position.term();
    }

    private static String details(Message message) {
        if (message instanceof Message.AppendRequest append) {
            return " after " + describe(append.previous()) + " +"
                    + append.entries().size() + " commit " + append.commitIndex();
        } else if (message instanceof Message.LeadershipProbe probe) {
            return " round " + probe.round();
        } else if (message instanceof Message.LeadershipConfirmed confirmed) {
            return " round " + confirmed.round();
        } else if (message instanceof Message.Quiesce quiesce) {
            return " at " + describe(quiesce.last());
        } else if (message instanceof Message.AppendAccepted accepted) {
            return " up to " + accepted.matchIndex();
        } else if (message instanceof Message.AppendRejected rejected) {
            return " at " + rejected.previousIndex() + " hint " + describe(rejected.hint());
        } else if (message instanceof Message.InstallSnapshot install) {
            return " " + describe(install.snapshot().position()) + " bytes from " + install.offset() + " +"
                    + install.piece().sizeBytes() + " of " + install.snapshot().sizeBytes();
        } else if (message instanceof Message.SnapshotReceived received) {
            return " " + describe(received.snapshot().position()) + " has " + received.bytes();
        } else if (message instanceof Message.VoteRequest request) {
            return " log " + describe(request.lastPosition());
        } else if (message instanceof Message.PreVoteRequest request) {
            return " log " + describe(request.lastPosition());
        } else if (message instanceof Message.VoteResponse response) {
            return response.granted() ? " granted" : " refused";
        } else if (message instanceof Message.PreVoteResponse response) {
            return response.granted() ? " granted" : " refused";
        }
        return "";
    }
}
