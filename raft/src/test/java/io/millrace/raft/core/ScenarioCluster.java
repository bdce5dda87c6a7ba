package io.millrace.raft.core;

import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.model.RaftSettings;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** The interpreter of scenario commands. It connects one {@link RaftHarness} per member by a queue of messages. */
final class ScenarioCluster {
    private static final int DELIVERIES_MAX = 1_000;
    private static final int COLUMNS_MAX = 120;

    private final TreeMap<NodeId, ScenarioMember> members = new TreeMap<>();
    private final List<Message> inFlight = new ArrayList<>();
    private final Set<NodeId> isolated = new TreeSet<>();
    private final List<String> output = new ArrayList<>();
    private final TreeMap<NodeId, Runnable> backups = new TreeMap<>();
    private List<NodeId> hidden = List.of();
    private RaftSettings settings = RaftHarness.SETTINGS.withQuiesceAfterMillis(RaftSettings.NEVER);
    private Membership bootstrap = RaftHarness.voters(1);
    private long lastIncarnation = 0xa0;

    /** Runs a command, which is given as its name followed by its arguments. */
    void run(List<String> words) {
        List<String> args = words.subList(1, words.size());
        switch (words.get(0)) {
            case "start" -> start(args);
            case "empty-disk" -> add(id(args), HardState.recovering(0, Optional.empty(), ++lastIncarnation));
            case "back-up" -> backUp(id(args));
            case "restore" -> Objects.requireNonNull(backups.get(id(args))).run();
            case "quiesce-after" -> settings = settings.withQuiesceAfterMillis(Long.parseLong(args.get(0)));
            case "entries-per-message" -> member(id(args)).entriesPerMessage = Integer.parseInt(args.get(1));
            case "tick" -> tick(member(id(args)));
            case "campaign" -> step(id(args), new Input.Campaign());
            case "elect" -> elect(id(args));
            case "propose" ->
                step(id(args), new Input.Propose(member(id(args)).core.term(), List.of(Payload.EMPTY)));
            case "transfer" ->
                step(id(args), new Input.TransferLeadership(ids(args).get(1)));
            case "target-voters" -> broadcast(new Input.TargetVoters(Set.copyOf(ids(args))));
            case "snapshot" -> step(id(args), new Input.TruncatePrefix(Long.parseLong(args.get(1))));
            case "pause-fsync" -> ids(args).forEach(id -> member(id).fsyncPaused = true);
            case "fsync" -> act(id(args), ScenarioMember::fsync);
            case "deliver" -> ids(args).forEach(this::deliverTo);
            case "stabilize" -> stabilize();
            case "isolate" -> isolated.addAll(ids(args));
            case "reconnect" -> ids(args).forEach(isolated::remove);
            case "unreachable" -> broadcast(new Input.PeerUnreachable(id(args)));
            case "status" -> members.values().forEach(member -> output.add(ScenarioText.status(member)));
            case "hide" -> hidden = ids(args);
            case "quiet" -> quietly(args);
            default -> throw new IllegalArgumentException("unknown command '" + words.get(0) + "'; see README.md");
        }
    }

    /** Returns the lines that the commands have printed since the last call. */
    List<String> takeOutput() {
        List<String> lines = List.copyOf(output);
        output.clear();
        return lines;
    }

    private void start(List<String> logs) {
        members.clear();
        inFlight.clear();
        isolated.clear();
        bootstrap = RaftHarness.voters(IntStream.rangeClosed(1, logs.size()).toArray());
        long term = Arrays.stream(terms(String.join(",", logs))).max().orElse(0);
        for (NodeId id : bootstrap.voters()) {
            add(id, new HardState(term, Optional.empty()), terms(logs.get(id.value() - 1)));
        }
    }

    private void add(NodeId id, HardState hardState, long... terms) {
        RaftHarness harness = new RaftHarness(id, bootstrap, settings, hardState, terms);
        members.put(id, new ScenarioMember(harness, inFlight, terms));
    }

    private void backUp(NodeId id) {
        HardState hardState = member(id).core.status().hardState();
        TreeMap<Long, Entry> log = new TreeMap<>(member(id).log);
        backups.put(id, () -> {
            add(id, hardState, log.values().stream().mapToLong(Entry::term).toArray());
            member(id).log.putAll(log);
        });
    }

    private void elect(NodeId id) {
        for (String command : List.of("campaign", "tick")) { // The tick sends the commit index to the followers.
            quietly(List.of(command, id.toString()));
            quietly(List.of("stabilize"));
        }
        Invariant.check(member(id).core.leader().equals(Optional.of(id)), "member %s was not elected", id);
    }

    private void quietly(List<String> command) {
        int printed = output.size();
        run(command);
        output.subList(printed, output.size()).clear();
    }

    /** Advances all clocks to the deadline of one member. The timers of the others do not fire. */
    private void tick(ScenarioMember member) {
        if (member.core.deadlineMillis() == Long.MAX_VALUE) {
            output.add(member.core.self() + " has no timer");
            return;
        }
        long millis = Math.max(0, member.core.deadlineMillis() - member.harness.nowMillis());
        members.values().forEach(each -> each.harness.advanceClock(millis));
        step(member.core.self(), new Input.TimePassed());
    }

    private void broadcast(Input input) {
        members.keySet().stream().filter(id -> !isolated.contains(id)).forEach(id -> step(id, input));
    }

    private void step(NodeId id, Input input) {
        act(id, member -> member.step(input));
    }

    private void act(NodeId id, Consumer<ScenarioMember> action) {
        action.accept(member(id));
        String effects = member(id).takeEffects();
        if (!effects.isEmpty()) {
            output.add(id + ": " + effects);
        }
    }

    private void stabilize() {
        for (int delivered = 0; !inFlight.isEmpty(); delivered++) {
            Invariant.check(delivered < DELIVERIES_MAX, "messages are still in flight after %s deliveries", delivered);
            deliver(inFlight.remove(0));
        }
    }

    private void deliverTo(NodeId id) {
        List<Message> due = inFlight.stream().filter(m -> m.to().equals(id)).toList();
        inFlight.removeAll(due);
        due.forEach(this::deliver);
    }

    private void deliver(Message message) {
        ScenarioMember receiver = members.get(message.to());
        String result = "lost";
        boolean visible = !hidden.contains(message.from());
        if (receiver != null && !isolated.contains(message.from()) && !isolated.contains(message.to())) {
            receiver.step(new Input.Received(message));
            String effects = receiver.takeEffects();
            result = effects.isEmpty() ? "" : message.to() + ": " + effects;
            visible |= !effects.isEmpty();
        }
        if (visible && !hidden.contains(message.to())) {
            String text = ScenarioText.message(message);
            String line = "%-52s %s".formatted(text, result).strip();
            output.addAll(line.length() <= COLUMNS_MAX ? List.of(line) : List.of(text, "    " + result));
        }
    }

    private ScenarioMember member(NodeId id) {
        return Objects.requireNonNull(members.get(id), () -> "member " + id + " has not been started");
    }

    private static NodeId id(List<String> args) {
        return ids(args).get(0);
    }

    private static List<NodeId> ids(List<String> args) {
        return args.stream().map(Integer::parseInt).map(NodeId::new).toList();
    }

    /** Parses a log such as {@code [1,1,2]}. */
    private static long[] terms(String log) {
        Stream<String> parts = Arrays.stream(log.split("[\\[,\\]]", -1)).filter(part -> !part.isEmpty());
        return parts.mapToLong(Long::parseLong).toArray();
    }
}
