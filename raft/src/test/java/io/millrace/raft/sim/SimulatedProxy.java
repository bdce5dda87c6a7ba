package io.millrace.raft.sim;

import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.passivation.IdleState;
import io.millrace.raft.passivation.MemberReport;
import io.millrace.raft.passivation.Passivation;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.model.Property;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/**
 * The broker's side of a member that passivates. It runs the production {@link Passivation}, stores its summaries in
 * the production replica table, and exchanges reports over the simulated network.
 */
final class SimulatedProxy {
    private static final long TICK_MICROS_MAX = 400_000;
    private static final long SILENCE_MICROS = 2_000_000;

    private record Summary(IdleState state, long endOffset) {}

    private record Read(long round, long floor) {}

    /** @param sequence orders the reports of one member, as the peer connections do */
    private record Contact(long sequence, long micros) {}

    private final SimulatedMember member;
    private final World world;
    private final SplittableRandom random;
    /** All summaries that were ever stored. The table has the position in this list. */
    private final List<Summary> stored = new ArrayList<>();

    private final List<Read> reads = new ArrayList<>();
    private final Map<NodeId, Contact> contacts = new TreeMap<>();
    private Passivation rules;
    private MemberReport reported = MemberReport.UNKNOWN;
    private @Nullable Summary summary;
    private @Nullable IdleState stoppedIn;
    private boolean up;
    private long sequence;

    long wakeUps;
    long confirmedReads;

    SimulatedProxy(SimulatedMember member, World world, SplittableRandom random) {
        this.member = member;
        this.world = world;
        this.random = random;
        this.rules = new Passivation(member.id.value());
        tick();
    }

    boolean isPassive() {
        return summary != null;
    }

    boolean isAdvertised() {
        return rules.isAdvertised();
    }

    /** Returns false if the member is passive after the start of its process. */
    boolean beforeOpen() throws IOException {
        LogBound row = row();
        // A broker also ignores the summary of a replica that has lost its directory, and wakes one without a journal.
        if (!up && row.summary().isPresent() && !member.journal.durable().recovering()) {
            up = true;
            becomePassive(
                    stored.get(ByteBuffer.wrap(row.summary().orElseThrow()).getInt()));
            return false;
        }
        up = true;
        summary = null;
        reads.clear();
        rules.onStarting();
        update();
        row.clearSummary();
        return true;
    }

    private LogBound row() throws IOException {
        return member.machine.disk.boundOf(member.memberId.group());
    }

    void onProcessEnded() {
        up = false;
        summary = null;
        stoppedIn = null;
        reads.clear();
        rules = new Passivation(member.id.value());
    }

    void wakeSoon() {
        Summary woken = summary;
        world.timeline.after(random.nextLong(20_000), () -> {
            if (woken != null && woken.equals(summary)) {
                boolean campaigns = isAdvertised();
                wakeUps++;
                member.open();
                Optional.ofNullable(member.replica())
                        .ifPresent(it -> it.tell(
                                campaigns
                                        ? RaftCommand.Campaign.INSTANCE
                                        : new RaftCommand.PostponeCampaign(random.nextLong(1_500))));
            }
        });
    }

    /** Starts a linearizable read of the end offset. */
    void readEnd() {
        reads.add(new Read(sequence, world.history.floor()));
        sendRequests();
        update();
    }

    private void tick() {
        world.timeline.after(1 + random.nextLong(TICK_MICROS_MAX), this::tick);
        if (!isResponsive()) {
            return;
        }
        contacts.forEach((peer, contact) -> {
            if (world.timeline.nowMicros() - contact.micros() > SILENCE_MICROS) {
                rules.onReport(peer.value(), MemberReport.UNKNOWN, 0);
            }
        });
        sendRequests();
        update();
        RunningReplica replica = member.replica();
        if (replica != null && rules.phase() == Passivation.Phase.RUNNING) {
            check(replica);
        }
    }

    private boolean isResponsive() {
        RunningReplica replica = member.replica();
        return up && (replica == null || replica.isRunning());
    }

    private void check(RunningReplica replica) {
        Optional<LogPosition> stopAt = rules.stopPosition();
        stopAt.ifPresent(any -> rules.onStopping());
        long index = stopAt.map(LogPosition::index).orElse(replica.lastIndex());
        replica.tell(new RaftCommand.CheckIdle(index, stopAt.isPresent(), idle -> {
            if (stopAt.isPresent() && idle.isPresent()) {
                stoppedIn = idle.get();
            } else if (stopAt.isPresent() || rules.phase() == Passivation.Phase.RUNNING) {
                rules.onChecked(idle);
                update();
            }
        }));
    }

    /** Closes the log if the member has agreed to stop. */
    void afterCommand() {
        IdleState state = stoppedIn;
        stoppedIn = null;
        if (state == null) {
            return;
        }
        Summary closed = new Summary(state, member.disk.log().nextOffset());
        byte[] bytes = ByteBuffer.allocate(Integer.BYTES).putInt(stored.size()).array();
        stored.add(closed);
        try {
            member.passivate();
            if (row().setSummary(state.last(), bytes)) {
                becomePassive(closed);
            } else {
                member.diskFailed("its log is not durable");
            }
        } catch (IOException e) {
            member.diskFailed(e.toString());
        }
    }

    private void becomePassive(Summary closed) {
        LogPosition last = closed.state().last();
        int entries = member.disk.synced().size();
        world.checks.check(
                entries == last.index(),
                Property.MESSAGES_MATCH_DISK,
                "%s is passive at %s, but has %s entries",
                member.id,
                last,
                entries);
        world.checks.highWatermark(member.id, last.index(), closed.endOffset());
        summary = closed;
        rules.onStopped(Optional.of(closed.state()));
        update();
    }

    private void update() {
        if (!rules.report().equals(reported)) {
            reported = rules.report();
            sendRequests();
        }
        rules.wakeReason().ifPresent(reason -> wakeSoon());
        while (!reads.isEmpty() && rules.isConfirmedAfter(reads.get(0).round())) {
            world.history.endRead(
                    reads.remove(0).floor(), Objects.requireNonNull(summary).endOffset());
            confirmedReads++;
        }
    }

    private void sendRequests() {
        world.members.values().stream()
                .filter(other -> other != member)
                .forEach(other -> send(Objects.requireNonNull(other.proxy), 0));
    }

    /** @param round the sequence of the request to which this responds, or 0 for a request */
    private void send(SimulatedProxy to, long round) {
        long number = ++sequence;
        MemberReport report = rules.report();
        world.network.sendOnce(member.id, to.member.id, () -> to.receive(this, number, report, round));
    }

    private void receive(SimulatedProxy from, long number, MemberReport report, long round) {
        NodeId peer = from.member.id;
        // A broker has a route only to a peer that also hears it.
        if (isResponsive()
                && !world.network.isCut(member.id, peer)
                && number > contacts.getOrDefault(peer, new Contact(0, 0)).sequence()) {
            contacts.put(peer, new Contact(number, world.timeline.nowMicros()));
            rules.onReport(peer.value(), report, round);
            if (round == 0) {
                send(from, number);
            }
            update();
        }
    }
}
