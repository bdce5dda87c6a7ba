package io.millrace.raft.sim.directory;

import io.millrace.raft.log.SimulatedStorage;
import io.millrace.raft.log.storage.Disk;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.message.HardState;
import io.millrace.raft.routing.MemberId;
import java.io.IOException;
import java.util.List;
import java.util.NavigableMap;
import java.util.OptionalLong;
import java.util.TreeMap;
import java.util.stream.Stream;

/** A broker's data directory. While its broker is down, a simulation may replace any of its parts. */
public final class SimulatedDirectory implements Disk {
    /**
     * The contents of {@code broker.json}.
     *
     * @param registeredAt the metadata index of the registration; empty until then
     */
    public record Identity(long directoryId, OptionalLong registeredAt) {}

    /** The last event of a member in the journal. */
    public record Journaled(HardState state, long sequenceNr) {
        static final Journaled NONE = new Journaled(HardState.INITIAL, 0);
    }

    public Identity identity;

    /** The directory itself, which has the replica table. */
    public SimulatedStorage root = new SimulatedStorage();

    public SimulatedStorage redo = new SimulatedStorage();

    /** By the name of the group. */
    public final NavigableMap<String, SimulatedStorage> logs = new TreeMap<>();

    /** By persistence id. */
    public NavigableMap<String, Journaled> journal = new TreeMap<>();

    /** Creates an empty directory. */
    public SimulatedDirectory(long directoryId) {
        this.identity = new Identity(directoryId, OptionalLong.empty());
    }

    /** Returns a copy of this moment, like a volume snapshot. */
    public SimulatedDirectory copy() {
        SimulatedDirectory copy = new SimulatedDirectory(0);
        copy.identity = identity;
        copy.root = root.copy();
        copy.redo = redo.copy();
        logs.forEach((name, log) -> copy.logs.put(name, log.copy()));
        copy.journal.putAll(journal);
        return copy;
    }

    /** Replaces the identity atomically. It counts as one operation of the disk, before which the power can fail. */
    public void writeIdentity(Identity next) throws IOException {
        root.syncDirectory();
        identity = next;
    }

    List<SimulatedStorage> storages() {
        return Stream.concat(Stream.of(root, redo), logs.values().stream()).toList();
    }

    @Override
    public SimulatedStorage storageOf(MemberId replica) {
        return logs.computeIfAbsent(replica.group(), name -> new SimulatedStorage());
    }

    @Override
    public void quarantine(MemberId replica) {
        delete(replica);
    }

    @Override
    public void delete(MemberId replica) {
        logs.remove(replica.group());
    }

    @Override
    public DiskSpace space() {
        return DiskSpace.NORMAL;
    }
}
