package io.millrace.raft.sim.environment;

import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Role;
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
public final class Trace {
    private static final int LINES = 80;

    /**
     * The state of a member after an event.
     *
     * @param group the name of the group, or empty if the simulation has only one
     */
    public record MemberState(String group, Role role, long term, long lastIndex, long durableIndex, long commitIndex) {
        @Override
        public String toString() {
            return (group.isEmpty() ? "" : group + " ") + role.name().toLowerCase(Locale.ROOT) + " term " + term
                    + " log " + lastIndex + " disk " + durableIndex + " commit " + commitIndex;
        }
    }

    /** The status of a member, as shown in its column. */
    public enum Status {
        UP,
        PAUSED,
        DOWN
    }

    /** A lost message. */
    public record Lost(Message message) {}

    /**
     * One event.
     *
     * @param statuses the status of all members at that time
     */
    public record Line(
            long micros,
            @Nullable NodeId node,
            char mark,
            Object event,
            @Nullable MemberState state,
            Map<NodeId, Status> statuses) {}

    private static final char EVENT_MARK = '●';
    public static final char START_MARK = '▲';
    public static final char STOP_MARK = '✗';
    public static final char FAULT_MARK = '■';

    private final Timeline timeline;
    private final @Nullable Line[] lines = new Line[LINES];
    private int count;
    private long hash;
    /** Copied on write, so that lines can share it. */
    private Map<NodeId, Status> statuses = Map.of();

    public Trace(Timeline timeline) {
        this.timeline = timeline;
    }

    /** Records a step of a member and its resulting state. */
    public void at(NodeId node, Object event, MemberState state) {
        at(node, EVENT_MARK, event, state);
    }

    public void at(NodeId node, char mark, Object event, MemberState state) {
        add(new Line(timeline.nowMicros(), node, mark, event, state, statuses));
        mix(state.role().name().hashCode() + ((long) node.value() << 32));
        mix(state.term());
        mix(state.lastIndex() + (state.durableIndex() << 20) + (state.commitIndex() << 40));
    }

    /** Records a fault that affects a member, which may be down. */
    public void fault(NodeId node, Object event) {
        add(new Line(timeline.nowMicros(), node, FAULT_MARK, event, null, statuses));
    }

    public void lost(Message message) {
        global(new Lost(message));
    }

    /** Records an event that is not specific to one member. */
    public void global(Object event) {
        add(new Line(timeline.nowMicros(), null, ' ', event, null, statuses));
    }

    /** Sets the status of a member. */
    public void setStatus(NodeId node, Status status) {
        Map<NodeId, Status> changed = new TreeMap<>(statuses);
        changed.put(node, status);
        statuses = changed;
    }

    private void add(Line line) {
        lines[count++ % LINES] = line;
        mix(line.micros());
    }

    private void mix(long value) {
        hash = Hashing.mix(hash, value);
    }

    public int count() {
        return count;
    }

    public long hash() {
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

    public static String describe(Object event) {
        return switch (event) {
            case Input.Received received -> describe(received.message());
            case Lost lost -> describe(lost.message()) + " is lost";
            case Input.Sent sent ->
                sent.lastIndex() < sent.firstIndex()
                        ? "nothing to send to " + sent.to()
                        : "sent " + sent.firstIndex() + " to " + sent.lastIndex() + " to " + sent.to();
            case Message message ->
                message.from() + "→" + message.to() + " " + message.getClass().getSimpleName() + " term "
                        + message.term() + details(message);
            case Input.Durable durable ->
                "durable up to " + describe(durable.position()) + " (epoch " + durable.logEpoch() + ")";
            case Input.Propose propose -> "propose " + propose.payloads().size();
            case Input.TimePassed _ -> "time passed";
            default -> event.toString();
        };
    }

    private static String describe(LogPosition position) {
        return position.index() + "@" + position.term();
    }

    private static String details(Message message) {
        return switch (message) {
            case Message.AppendRequest append ->
                " after " + describe(append.previous()) + " +"
                        + append.entries().size() + " commit " + append.commitIndex();
            case Message.LeadershipProbe probe -> " round " + probe.round();
            case Message.LeadershipConfirmed confirmed -> " round " + confirmed.round();
            case Message.Quiesce quiesce -> " at " + describe(quiesce.last());
            case Message.AppendAccepted accepted -> " up to " + accepted.matchIndex();
            case Message.AppendRejected rejected ->
                " at " + rejected.previousIndex() + " hint " + describe(rejected.hint());
            case Message.InstallSnapshot install ->
                " " + describe(install.snapshot().position()) + " bytes from " + install.offset() + " +"
                        + install.chunk().sizeBytes() + " of "
                        + install.snapshot().sizeBytes();
            case Message.SnapshotReceived received ->
                " " + describe(received.snapshot().position()) + " has " + received.bytes();
            case Message.VoteRequest request -> " log " + describe(request.lastPosition());
            case Message.PreVoteRequest request -> " log " + describe(request.lastPosition());
            case Message.VoteResponse response -> response.granted() ? " granted" : " refused";
            case Message.PreVoteResponse response -> response.granted() ? " granted" : " refused";
            default -> "";
        };
    }
}
