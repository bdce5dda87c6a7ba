package io.millrace.raft.log;

import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotCodec;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.function.Supplier;

/**
 * The snapshot that replaces the entries before the start of a {@link SegmentedLog}.
 *
 * <p>Any thread may read it. If the log's writer truncates the prefix meanwhile and deletes the old snapshot, the read
 * throws {@link EntriesUnavailableException}.
 */
final class StartSnapshotStore {
    private final Storage storage;
    private final Supplier<LogView> view;
    private volatile int stateBytes;

    StartSnapshotStore(Storage storage, Supplier<LogView> view) {
        this.storage = storage;
        this.view = view;
    }

    /** Returns the size of the state in the snapshot that was last loaded or written, or 0. */
    int stateBytes() {
        return stateBytes;
    }

    /** Durably writes the snapshot for a new start of the log. */
    void write(Snapshot snapshot) throws IOException {
        stateBytes = snapshot.state().sizeBytes();
        SnapshotFile.write(storage, snapshot);
    }

    Snapshot load(LogPosition position) throws IOException {
        Snapshot snapshot = SnapshotCodec.decode(encoded(position));
        stateBytes = snapshot.state().sizeBytes();
        return snapshot;
    }

    Payload encoded(LogPosition position) throws IOException {
        return readSnapshot(position, name -> SnapshotFile.read(storage, name));
    }

    Payload encodedPart(LogPosition position, long offset, int sizeBytes) throws IOException {
        return readSnapshot(position, name -> SnapshotFile.readPart(storage, name, offset, sizeBytes));
    }

    private interface SnapshotRead {
        Payload from(String fileName) throws IOException;
    }

    private Payload readSnapshot(LogPosition position, SnapshotRead read) throws IOException {
        if (!position.equals(view.get().start())) {
            throw new EntriesUnavailableException("The log in " + storage + " does not start at " + position);
        }
        try {
            return read.from(SnapshotFile.nameOf(position));
        } catch (NoSuchFileException deletedConcurrently) {
            throw new EntriesUnavailableException("The log in " + storage + " no longer starts at " + position);
        }
    }
}
