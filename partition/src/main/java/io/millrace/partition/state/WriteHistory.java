package io.millrace.partition.state;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;
import org.jspecify.annotations.Nullable;

/**
 * The deduplication state of a partition: each producer's latest batches and, with content deduplication, the hashes of
 * recent records. It is a deterministic function of the log. See {@link ProducerTable} and {@link DedupWindow}.
 *
 * <p>Content deduplication can be switched on or off at any time, and replicas may briefly disagree about it. The log
 * itself therefore shows which records were deduplicated. Records with a digest are applied from that digest, but only
 * once they are in the log too, because the leader may fail between the two entries. Other records are applied from
 * their batch headers.
 */
public final class WriteHistory {
    /** The update that one log entry makes. */
    public sealed interface Logged {
        long index();

        /**
         * A data entry.
         *
         * @param term the term of the leader that created the entry
         * @param batches the batches of idempotent producers
         */
        record Records(long index, long term, long baseOffset, int count, List<Digest.Numbered> batches)
                implements Logged {
            public Records {
                batches = List.copyOf(batches);
            }
        }

        record Timed(long index, LogTime time) implements Logged {}

        record Digested(long index, long term, Digest digest) implements Logged {
            /**
             * Returns whether this digest describes the records. A deduplicating leader writes a digest directly before
             * every data entry.
             */
            private boolean isOf(Records records) {
                return term == records.term
                        && digest.baseOffset() == records.baseOffset
                        && digest.hashes().size() == records.count;
            }
        }
    }

    /** @param recordsIndex the index of the digest's data entry, or {@link #NOT_YET} */
    private record Noted(Logged.Digested digested, long recordsIndex) {
        private static final long NOT_YET = 0;

        boolean isAwaited() {
            return recordsIndex == NOT_YET;
        }
    }

    /** Higher than every version of a bare producer table, so the first byte distinguishes the two formats. */
    private static final int VERSION = 16;

    private final ProducerTable producers;
    /** Null unless content deduplication is on. */
    private final @Nullable DedupWindow window;
    /** Digests whose records are not in the log yet or may still be truncated. */
    private final ArrayDeque<Noted> digests = new ArrayDeque<>();

    /** Whether committed digests were skipped because deduplication was off here, so that their hashes are missing. */
    private boolean lacksContents;

    private long committed;

    /** @param bounds the content deduplication limits, or empty if it is off */
    public WriteHistory(Optional<DedupBounds> bounds) {
        this(new ProducerTable(), bounds.map(DedupWindow::new).orElse(null));
    }

    private WriteHistory(ProducerTable producers, @Nullable DedupWindow window) {
        this.producers = producers;
        this.window = window;
    }

    // Leader decisions

    /**
     * Decides on a request that follows everything appended and proposed so far. Records to be appended are tracked as
     * proposed.
     *
     * @param batch the batch header, if the producer is idempotent
     * @param recordCount the number of records in the request
     * @param hashes the hashes of the records, in order; empty without content deduplication
     * @param nextOffset the offset for the first record that is written
     */
    public WriteVerdict propose(
            Optional<ProducerBatch> batch, int recordCount, List<ContentHash> hashes, long nextOffset, long nowMillis) {
        SequenceVerdict sequence = batch.map(producers::verdictOn).orElse(SequenceVerdict.Accepted.ACCEPTED);
        if (sequence instanceof SequenceVerdict.Duplicate original) {
            return again(original, recordCount, hashes);
        } else if (sequence != SequenceVerdict.Accepted.ACCEPTED) {
            return new WriteVerdict.Refused(sequence);
        }
        List<DuplicateRecord> duplicates =
                window == null ? List.of() : proposeNew(window, hashes, nextOffset, nowMillis);
        batch.ifPresent(numbered -> producers.propose(numbered, nextOffset, duplicates.size()));
        return batch.isEmpty() && duplicates.size() == recordCount
                ? new WriteVerdict.Settled(-1, false, duplicates)
                : new WriteVerdict.Append(duplicates.size() == recordCount ? -1 : nextOffset, duplicates);
    }

    private static List<DuplicateRecord> proposeNew(
            DedupWindow window, List<ContentHash> hashes, long nextOffset, long nowMillis) {
        List<DuplicateRecord> duplicates = new ArrayList<>();
        long offset = nextOffset;
        for (int place = 0; place < hashes.size(); place++) {
            OptionalLong found = window.find(hashes.get(place), offset, nowMillis);
            if (found.isPresent()) {
                duplicates.add(new DuplicateRecord(place, found.getAsLong()));
            } else {
                window.propose(hashes.get(place), offset++);
            }
        }
        return duplicates;
    }

    /**
     * Reconstructs the original result for a retried batch. Its written records have consecutive offsets, and its
     * duplicates refer to lower ones. If one of the records has been written again since, the retry is too old.
     */
    private WriteVerdict again(SequenceVerdict.Duplicate original, int recordCount, List<ContentHash> hashes) {
        int written = recordCount - original.leftOut();
        if (original.leftOut() == 0) {
            return new WriteVerdict.Settled(original.baseOffset(), true, List.of());
        } else if (window == null) {
            // Deduplication has been switched off, so it is unknown which records were dropped.
            return new WriteVerdict.Refused(SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD);
        }
        List<DuplicateRecord> duplicates = new ArrayList<>();
        long own = original.baseOffset();
        for (int place = 0; place < hashes.size(); place++) {
            long found = window.latest(hashes.get(place)).orElse(Long.MAX_VALUE);
            if (found == own && own < original.baseOffset() + written) {
                own++;
            } else if (found < own) {
                duplicates.add(new DuplicateRecord(place, found));
            }
        }
        return duplicates.size() == original.leftOut()
                ? new WriteVerdict.Settled(written == 0 ? -1 : original.baseOffset(), true, duplicates)
                : new WriteVerdict.Refused(SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD);
    }

    /** Discards proposed writes that did not reach the log and never will. */
    public void abandonProposed() {
        producers.abandonProposed();
        if (window != null) {
            window.abandonProposed();
        }
    }

    // Log events

    /** Applies an uncommitted entry. */
    public void appended(Logged logged) {
        if (logged instanceof Logged.Records records) {
            appended(records);
        } else if (logged instanceof Logged.Digested digested) {
            if (digested.digest().hashes().isEmpty()) {
                apply(digested.index(), digested.digest());
            } else {
                digests.add(new Noted(digested, Noted.NOT_YET));
            }
        } else if (logged instanceof Logged.Timed timed) {
            producers.timed(timed.index(), timed.time());
        }
    }

    private void appended(Logged.Records records) {
        Noted last = digests.peekLast();
        if (last != null && last.isAwaited() && last.digested().isOf(records)) {
            digests.removeLast();
            digests.add(new Noted(last.digested(), records.index()));
            apply(records.index(), last.digested().digest());
            return;
        }
        noteAll(records.index(), records.batches());
        if (window != null) {
            window.appendedUnknown(records.index(), records.baseOffset(), records.count());
        }
    }

    private void apply(long index, Digest digest) {
        if (window != null) {
            window.appended(index, digest.millis(), digest.baseOffset(), digest.hashes());
        }
        noteAll(index, digest.batches());
    }

    private void noteAll(long index, List<Digest.Numbered> batches) {
        for (Digest.Numbered numbered : batches) {
            producers.appended(index, numbered.batch(), numbered.baseOffset(), numbered.leftOut());
        }
    }

    /** Rolls back the entries from {@code fromIndex} on. */
    public void truncated(long fromIndex) {
        producers.truncated(fromIndex);
        if (window != null) {
            window.truncated(fromIndex);
        }
        while (!digests.isEmpty() && digests.getLast().digested().index() >= fromIndex) {
            digests.removeLast();
        }
        if (!digests.isEmpty() && digests.getLast().recordsIndex() >= fromIndex) {
            digests.add(new Noted(digests.removeLast().digested(), Noted.NOT_YET));
        }
    }

    /** Makes the entries up to this index permanent. */
    public void committed(long index) {
        committed = Math.max(committed, index);
        producers.committed(index);
        if (window != null) {
            window.committed(index);
        }
        forgetDigests();
    }

    /** Drops the digests whose records are committed, and those superseded by a later committed digest. */
    private void forgetDigests() {
        while (!digests.isEmpty()
                && ((!digests.getFirst().isAwaited() && digests.getFirst().recordsIndex() <= committed)
                        || (digests.size() > 1 && second().digested().index() <= committed))) {
            digests.removeFirst();
            lacksContents |= window == null;
        }
    }

    private Noted second() {
        Iterator<Noted> iterator = digests.iterator();
        iterator.next();
        return iterator.next();
    }

    // Serialization

    /** Returns the latest log time, or {@link Long#MIN_VALUE} if there is none. */
    public long timeMillis() {
        return producers.timeMillis();
    }

    public int producerCount() {
        return producers.producerCount();
    }

    /** Returns the serialized size of the deduplication window. */
    public long windowBytes() {
        return window == null ? 0 : window.sizeInBytes();
    }

    /** Returns an independent copy as of the last committed entry. */
    public WriteHistory committedCopy() {
        WriteHistory copy = new WriteHistory(producers.committedCopy(), window == null ? null : window.committedCopy());
        copy.committed = committed;
        copy.lacksContents = lacksContents;
        for (Noted noted : digests) {
            if (noted.digested().index() <= committed) {
                copy.digests.add(new Noted(noted.digested(), Noted.NOT_YET));
            }
        }
        return copy;
    }

    /**
     * Serializes the state, without proposed writes or a checksum. See {@link #fromBytes}. If content deduplication was
     * never used, the result is just the producer table. Otherwise it is:
     *
     * <pre>
     * version, 1 byte: 16 │ size, 4 │ {@link ProducerTable} │ has window, 1: 0 or 1
     * if it has a window: {@link DedupBounds}: milliseconds, 8 │ records, 4
     *     first offset, 8 │ records, 4 │ per record: hash, 16 │ milliseconds, 8
     * size, 4; 0 if there is none │ term, 8 │ {@link Digest} whose records are not in the log yet
     * </pre>
     */
    public byte[] toBytes() {
        byte[] table = producers.toBytes();
        if (window == null && digests.isEmpty() && !lacksContents) {
            return table;
        }
        // There are several pending digests only while entries are uncommitted.
        Logged.Digested last = digests.isEmpty() ? null : digests.getLast().digested();
        byte[] digest = last == null ? new byte[0] : last.digest().toBytes();
        ByteWriter to = new ByteWriter(1
                + 4
                + table.length
                + 1
                + (window == null ? 0 : window.sizeInBytes())
                + 4
                + (last == null ? 0 : 8 + digest.length));
        to.put(VERSION, 1);
        to.put(table.length, 4);
        to.put(table);
        to.put(window == null ? 0 : 1, 1);
        if (window != null) {
            window.writeTo(to);
        }
        to.put(digest.length, 4);
        if (last != null) {
            to.put(last.term(), 8);
            to.put(digest);
        }
        return to.bytes();
    }

    /**
     * Deserializes the output of {@link #toBytes}. The result cannot be rolled back, and has only the content hashes
     * that were serialized.
     *
     * @throws IllegalArgumentException if the bytes were not produced by {@code toBytes}
     */
    public static WriteHistory fromBytes(byte[] bytes, Optional<DedupBounds> bounds) {
        if (bytes.length == 0 || bytes[0] != VERSION) {
            return new WriteHistory(
                    ProducerTable.fromBytes(bytes), bounds.map(DedupWindow::new).orElse(null));
        }
        ByteReader from = new ByteReader("valid producer state", bytes);
        from.requireVersion(VERSION);
        ProducerTable table = ProducerTable.fromBytes(from.bytes((int) from.get(4)));
        boolean compared = from.get(1) != 0;
        DedupWindow kept = null;
        if (compared) {
            DedupBounds itsBounds = DedupBounds.readFrom(from);
            kept = DedupWindow.readFrom(from, bounds.orElse(itsBounds));
        }
        DedupWindow window = bounds.isEmpty() ? null : kept == null ? new DedupWindow(bounds.get()) : kept;
        WriteHistory history = new WriteHistory(table, window);
        history.lacksContents = kept == null || (window == null && kept.size() > 0);
        int digestBytes = (int) from.get(4);
        if (digestBytes > 0) {
            long term = from.get(8);
            history.digests.add(
                    new Noted(new Logged.Digested(0, term, Digest.fromBytes(from.bytes(digestBytes))), Noted.NOT_YET));
        }
        from.requireEnd();
        return history;
    }

    /**
     * Like {@link #fromBytes}, but returns empty if the bytes lack content hashes that replaying the log would provide.
     * A window that has been enlarged starts with the contents of the smaller one.
     *
     * @throws IllegalArgumentException as for {@link #fromBytes}
     */
    public static Optional<WriteHistory> wholeFromBytes(byte[] bytes, Optional<DedupBounds> bounds) {
        WriteHistory history = fromBytes(bytes, bounds);
        return bounds.isPresent() && history.lacksContents ? Optional.empty() : Optional.of(history);
    }
}
