package io.millrace.raft.core;

import static java.util.stream.Collectors.joining;

import io.millrace.raft.leader.RaftStatus;
import io.millrace.raft.membership.MembershipCodec;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Role;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;

/** The one-line forms in which scenarios print messages, effects and members. */
final class ScenarioText {
    private ScenarioText() {}

    static String message(Message message) {
        String name = message.getClass().getSimpleName();
        return message.from() + "->" + message.to() + " " + name + " term=" + message.term() + fields(message);
    }

    private static String fields(Message message) {
        return switch (message) {
            case Message.PreVoteRequest m -> " last=" + position(m.lastPosition());
            case Message.PreVoteResponse m -> m.granted() ? " granted" : " refused";
            case Message.VoteRequest m -> " last=" + position(m.lastPosition()) + (m.byTransfer() ? " byTransfer" : "");
            case Message.VoteResponse m -> m.granted() ? " granted" : " refused";
            case Message.AppendRequest m -> {
                String entries =
                        m.entries().stream().map(e -> position(e.position())).collect(joining(" "));
                yield " prev=" + position(m.previous()) + " [" + entries + "] commit=" + m.commitIndex();
            }
            case Message.AppendAccepted m ->
                " match=" + m.matchIndex() + incarnation(m.incarnation()) + (m.recovered() ? "" : " recovering");
            case Message.AppendRejected m ->
                " prev=" + m.previousIndex() + " hint=" + position(m.hint()) + incarnation(m.incarnation());
            case Message.InstallSnapshot m -> " last=" + position(m.snapshot().position());
            default -> message instanceof Message.Quiesce m ? " last=" + position(m.last()) : "";
        };
    }

    static List<String> effects(HardState before, Output out) {
        List<String> effects = new ArrayList<>();
        out.result().ifPresent(result -> effects.add(result.toString().replace("[]", "")));
        out.roleChange().ifPresent(change -> effects.add(role(change)));
        HardState after = out.hardState().orElse(before);
        if (after.term() != before.term() || !after.vote().equals(before.vote())) {
            after.vote().ifPresent(vote -> effects.add("votes for " + vote));
        }
        out.install().ifPresent(snapshot -> effects.add("installs the snapshot"));
        out.truncatePrefixTo().ifPresent(index -> effects.add("replaces entries up to " + index + " with a snapshot"));
        out.truncateFrom().ifPresent(index -> effects.add("truncates from " + index));
        if (!out.append().isEmpty()) {
            effects.add("appends " + entries(out.append()));
        }
        out.committed().ifPresent(index -> effects.add("commits " + index));
        if (before.recovering() && !after.recovering()) {
            effects.add("recovers");
        } else if (before.incarnation() != after.incarnation()) {
            effects.add("becomes" + incarnation(after.incarnation()));
        }
        return effects;
    }

    private static String role(Output.RoleChange change) {
        boolean follows = change.role() == Role.FOLLOWER && change.leader().isPresent();
        return follows ? "follows " + change.leader().orElseThrow() : change.role() + " in term " + change.term();
    }

    static String status(ScenarioMember member) {
        RaftStatus status = member.core.status();
        StringBuilder text = new StringBuilder(status.self() + " " + status.role() + " term=" + member.core.term());
        text.append(" commit=").append(status.commitIndex());
        text.append(status.logStart().index() == 0 ? "" : " snapshot=" + position(status.logStart()));
        text.append(" log=[").append(entries(member.log.values())).append("]");
        status.peers().forEach((id, peer) -> text.append(" match(" + id + ")=" + peer.matchIndex()));
        return text + (member.core.isQuiesced() ? " quiesced" : "") + (member.core.isRecovered() ? "" : " recovering");
    }

    private static String entries(Collection<Entry> entries) {
        return entries.stream().map(ScenarioText::entry).collect(joining(" "));
    }

    private static String entry(Entry entry) {
        return switch (entry.type()) {
            case NOOP -> position(entry.position()) + "(no-op)";
            case CONFIGURATION -> position(entry.position()) + "{" + MembershipCodec.decode(entry.payload()) + "}";
            default -> position(entry.position());
        };
    }

    private static String position(LogPosition position) {
        return position.index() + "@" + position.term();
    }

    private static String incarnation(long incarnation) {
        return incarnation == 0 ? "" : " #" + Long.toHexString(incarnation);
    }
}
