package io.millrace.partition.replica.replay;

import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.producer.ProducerState;
import io.millrace.raft.log.storage.Storage;
import io.millrace.raft.log.storage.StorageFile;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.file.NoSuchFileException;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.zip.CRC32C;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Snapshots of the {@link ProducerState} at committed indexes, stored in small files next to the log so that a restart
 * need not replay the whole log. They are only an optimization, because the state can be rebuilt from the log. A
 * missing or corrupted snapshot is skipped, and one that is ahead of the log is deleted.
 *
 * <pre>
 * producers-&lt;index, 20 digits&gt;.snapshot:
 * magic, 4: MLPS │ index, 8 │ {@link ProducerState#toBytes} │ CRC32C of the preceding bytes, 4
 * </pre>
 * All methods block.
 */
public final class ProducerSnapshotStore {
    /** The producer state after the entry at {@code index}. */
    record Snapshot(long index, ProducerState state) {}

    private static final Logger LOG = LoggerFactory.getLogger(ProducerSnapshotStore.class);
    private static final String PREFIX = "producers-";
    private static final String SUFFIX = ".snapshot";
    private static final int MAGIC = 0x4D4C_5053; // MLPS
    private static final int HEADER_BYTES = Integer.BYTES + Long.BYTES;
    /**
     * After a crash the latest snapshot may be ahead of the log, because an entry can commit before the leader has
     * flushed it.
     */
    private static final int RETAINED_SNAPSHOTS = 2;

    private final Storage storage;
    private final Optional<DedupBounds> bounds;

    /** @param bounds the deduplication limits, as in {@link ProducerState} */
    ProducerSnapshotStore(Storage storage, Optional<DedupBounds> bounds) {
        this.storage = storage;
        this.bounds = bounds;
    }

    /**
     * Returns the latest valid snapshot within the log. Snapshots ahead of the log are deleted: if records can be lost
     * (docs/dev/storage.md#flush-policies), other entries may replace the ones they describe.
     *
     * @param atStart the state at the start of the log, returned if there is no usable snapshot
     */
    Snapshot latest(Snapshot atStart, long lastIndex) {
        try {
            for (String name : names()) {
                if (name.compareTo(nameOf(lastIndex)) > 0) {
                    storage.delete(name);
                    continue;
                }
                Optional<Snapshot> snapshot =
                        read(name).filter(found -> found.index() >= atStart.index() && found.index() <= lastIndex);
                if (snapshot.isPresent()) {
                    return snapshot.get();
                }
            }
        } catch (NoSuchFileException e) {
            // The replica is installing its leader's snapshot, and will discard this result.
            LOG.debug("A producer state snapshot in {} was deleted while it was loaded", storage);
        } catch (IOException e) {
            LOG.warn("Cannot read the producer state snapshots in {}; replaying the log instead", storage, e);
        }
        return atStart;
    }

    /**
     * Writes a snapshot durably and deletes older ones that are no longer needed.
     *
     * @throws UncheckedIOException on an I/O error
     */
    void write(Snapshot snapshot) {
        write(snapshot, true);
    }

    /** @param durably if false, a power failure may leave a damaged file, which only makes the next start slower */
    void write(Snapshot snapshot, boolean durably) {
        try {
            tryToWrite(snapshot, durably);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void tryToWrite(Snapshot snapshot, boolean durably) throws IOException {
        byte[] state = snapshot.state().toBytes();
        ByteBuffer bytes = ByteBuffer.allocate(HEADER_BYTES + state.length + Integer.BYTES);
        bytes.putInt(MAGIC).putLong(snapshot.index()).put(state);
        bytes.putInt(crcOf(bytes.array()));
        String name = nameOf(snapshot.index());
        storage.delete(name);
        try (StorageFile file = storage.create(name)) {
            file.write(bytes.flip(), 0);
            if (durably) {
                file.flush();
                storage.syncDirectory();
            }
        }
        List<String> all = names();
        for (String old : all.subList(Math.min(RETAINED_SNAPSHOTS, all.size()), all.size())) {
            storage.delete(old);
        }
    }

    /** Deletes all snapshots. Called when the log's contents are replaced. */
    public static void deleteAll(Storage storage) throws IOException {
        for (String name : names(storage)) {
            storage.delete(name);
        }
    }

    private List<String> names() throws IOException {
        return names(storage);
    }

    /** Returns the snapshot file names, newest first. */
    private static List<String> names(Storage storage) throws IOException {
        return storage.list().stream()
                .filter(name -> name.startsWith(PREFIX) && name.endsWith(SUFFIX))
                .sorted(Comparator.reverseOrder())
                .toList();
    }

    private Optional<Snapshot> read(String name) throws IOException {
        ByteBuffer bytes;
        try (StorageFile file = storage.open(name)) {
            bytes = ByteBuffer.allocate(Math.toIntExact(file.size()));
            file.read(bytes, 0);
        }
        byte[] all = bytes.array();
        if (all.length < HEADER_BYTES + Integer.BYTES
                || bytes.getInt(0) != MAGIC
                || bytes.getInt(all.length - Integer.BYTES) != crcOf(all)) {
            LOG.warn("Ignoring corrupted snapshot {} in {}", name, storage);
            return Optional.empty();
        }
        byte[] state = new byte[all.length - HEADER_BYTES - Integer.BYTES];
        bytes.get(HEADER_BYTES, state);
        try {
            return ProducerState.fromBytesIfComplete(state, bounds)
                    .map(decoded -> new Snapshot(bytes.getLong(Integer.BYTES), decoded));
        } catch (IllegalArgumentException e) {
            LOG.warn("Ignoring snapshot {} in {}: {}", name, storage, e.getMessage());
            return Optional.empty();
        }
    }

    private static int crcOf(byte[] file) {
        CRC32C crc = new CRC32C();
        crc.update(file, 0, file.length - Integer.BYTES);
        return (int) crc.getValue();
    }

    private static String nameOf(long index) {
        return PREFIX + String.format("%020d", index) + SUFFIX;
    }
}
