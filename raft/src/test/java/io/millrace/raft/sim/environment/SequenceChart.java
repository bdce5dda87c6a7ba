package io.millrace.raft.sim.environment;

import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * Renders the latest events as a text sequence chart. Time runs downwards, and each member has a column.
 *
 * <pre>
 * │  running              ┊  paused     (blank)  down
 * ●  an event             ├─AE+2──▶  a delivered message     ─✗  a lost message
 * ✗  a crash or stop      ▲  a start    ■  a disk or clock fault
 * </pre>
 */
public final class SequenceChart {
    private static final int MEMBER_WIDTH = 11;

    private final SortedSet<NodeId> nodes = new TreeSet<>();
    private final TreeMap<NodeId, Integer> positionOf = new TreeMap<>();
    private final StringBuilder text = new StringBuilder();

    private SequenceChart(List<Trace.Line> lines) {
        for (Trace.Line line : lines) {
            nodes.addAll(line.statuses().keySet());
        }
        int position = 0;
        for (NodeId node : nodes) {
            positionOf.put(node, position++);
        }
    }

    public static String of(List<Trace.Line> lines) {
        SequenceChart chart = new SequenceChart(lines);
        chart.header();
        lines.forEach(chart::line);
        return chart.text.toString();
    }

    private void header() {
        text.append(String.format(Locale.ROOT, "%13s  ", "ms"));
        for (NodeId node : nodes) {
            text.append(String.format(Locale.ROOT, "%-" + MEMBER_WIDTH + "s", node));
        }
        text.append("\n");
    }

    private void line(Trace.Line line) {
        char[] columns = new char[nodes.size() * MEMBER_WIDTH];
        Arrays.fill(columns, ' ');
        positionOf.forEach((node, position) ->
                columns[position * MEMBER_WIDTH] = switch (line.statuses().getOrDefault(node, Trace.Status.DOWN)) {
                    case UP -> '│';
                    case PAUSED -> '┊';
                    case DOWN -> ' ';
                });
        NodeId node = line.node();
        if (node != null && line.event() instanceof Input.Received received) {
            arrow(columns, received.message(), true);
        } else if (line.event() instanceof Trace.Lost lost) {
            arrow(columns, lost.message(), false);
        } else if (node != null) {
            columns[positionOf.getOrDefault(node, 0) * MEMBER_WIDTH] = line.mark();
        }
        List<String> words = new ArrayList<>();
        if (node != null && !(line.event() instanceof Input.Received)) {
            words.add(node + ":");
        }
        words.add(Trace.describe(line.event()));
        if (line.state() != null) {
            words.add("⇒ " + line.state());
        }
        text.append(String.format(
                Locale.ROOT, "%13.3f  %s %s%n", line.micros() / 1_000.0, new String(columns), String.join(" ", words)));
    }

    private void arrow(char[] columns, Message message, boolean isDelivered) {
        int from = positionOf.getOrDefault(message.from(), 0) * MEMBER_WIDTH;
        int to = positionOf.getOrDefault(message.to(), 0) * MEMBER_WIDTH;
        int left = Math.min(from, to);
        int right = Math.max(from, to);
        for (int i = left + 1; i < right; i++) {
            columns[i] = columns[i] == '│' ? '┼' : '─';
        }
        String label = labelOf(message);
        int at = left + (from < to ? 2 : 3);
        if (at + label.length() < right) {
            label.getChars(0, label.length(), columns, at);
        }
        columns[from] = from < to ? '├' : '┤';
        if (isDelivered) {
            columns[to] = from < to ? '▶' : '◀';
        } else {
            columns[from < to ? to - 1 : to + 1] = '✗';
        }
    }

    private static String labelOf(Message message) {
        return switch (message) {
            case Message.AppendRequest append ->
                append.entries().isEmpty() ? "AE" : "AE+" + append.entries().size();
            case Message.AppendAccepted accepted -> "ok" + accepted.matchIndex();
            case Message.AppendRejected rejected -> "no" + rejected.previousIndex();
            case Message.VoteRequest _ -> "vote?";
            case Message.PreVoteRequest _ -> "would?";
            case Message.VoteResponse response -> response.granted() ? "vote" : "no";
            case Message.PreVoteResponse response -> response.granted() ? "would" : "no";
            default -> message.getClass().getSimpleName().replaceAll("[a-z]", "");
        };
    }
}
