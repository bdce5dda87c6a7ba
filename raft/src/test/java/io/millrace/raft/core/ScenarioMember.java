package io.millrace.raft.core;

import io.millrace.raft.membership.Configuration;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Input;
import io.millrace.raft.message.Message;
import io.millrace.raft.message.Output;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.Invariant;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;

/** A member in a scenario. It performs the outputs of its core, as {@code RaftActor} does, but in memory. */
final class ScenarioMember {
    final RaftHarness harness;
    final RaftCore core;
    final TreeMap<Long, Entry> log = new TreeMap<>();
    boolean fsyncPaused;
    int entriesPerMessage = Integer.MAX_VALUE;
    private final List<Message> network;
    private final List<String> effects = new ArrayList<>();
    private final Configuration bootstrap;
    private Payload snapshot = Payload.EMPTY;

    ScenarioMember(RaftHarness harness, List<Message> network, long... terms) {
        this.harness = harness;
        this.core = harness.core;
        this.network = network;
        this.bootstrap = Configuration.bootstrap(core.membership());
        for (int i = 0; i < terms.length; i++) {
            log.put(i + 1L, RaftHarness.entry(i + 1, terms[i]));
        }
    }

    /** Steps the core, and reports finished reads and fsyncs back to it at once. */
    void step(Input input) {
        HardState before = core.status().hardState();
        Output out = harness.step(input);
        effects.addAll(ScenarioText.effects(before, out));
        out.install().ifPresent(installed -> {
            snapshot = SnapshotCodec.encode(installed);
            log.clear();
        });
        out.truncateFrom().ifPresent(index -> log.tailMap(index).clear());
        out.append().forEach(entry -> log.put(entry.index(), entry));
        network.addAll(out.messages());
        out.replicate().forEach(this::sendEntries);
        out.sendSnapshot().forEach(this::sendSnapshot);
        out.truncatePrefixTo().ifPresent(this::truncatePrefix);
        if (!fsyncPaused && (!out.append().isEmpty() || out.install().isPresent())) {
            fsync();
        }
    }

    void fsync() {
        effects.add("fsyncs");
        step(new Input.Durable(core.logEpoch(), core.status().lastPosition()));
    }

    /** Returns what this member has done since the last call. */
    String takeEffects() {
        String text = String.join(", ", effects);
        effects.clear();
        return text;
    }

    private void sendEntries(Output.Replicate request) {
        long first = request.firstIndex();
        long last = Math.min(request.lastIndex(), first + entriesPerMessage - 1);
        List<Entry> entries = List.copyOf(log.subMap(first, last + 1).values());
        network.add(core.appendRequest(request, entries));
        step(new Input.Sent(request.to(), request.term(), first, last, 0));
    }

    private void sendSnapshot(Output.SendSnapshot request) {
        var chunk = SnapshotChunk.ofSnapshot(snapshot, CompactedLogId.NONE, request.offset(), Integer.MAX_VALUE);
        network.add(core.installSnapshot(request, chunk));
        step(new Input.SnapshotSent(request.to(), request.term(), true));
    }

    private void truncatePrefix(long index) {
        Invariant.check(core.membership().equals(bootstrap.membership()), "snapshots need the initial membership");
        LogPosition start = log.floorEntry(index).getValue().position();
        snapshot = SnapshotCodec.encode(new Snapshot(start, 0, bootstrap, Payload.EMPTY));
        log.headMap(index, true).clear();
        step(new Input.PrefixTruncated(start));
    }
}
