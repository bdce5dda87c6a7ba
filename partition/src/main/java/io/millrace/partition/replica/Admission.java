package io.millrace.partition.replica;

import io.millrace.partition.replica.PartitionCommand.Produce;
import io.millrace.partition.state.ContentHash;
import io.millrace.partition.state.Digest;
import io.millrace.partition.state.DuplicateRecord;
import io.millrace.partition.state.LogTime;
import io.millrace.partition.state.ProducerBatch;
import io.millrace.partition.state.WriteHistory;
import io.millrace.partition.state.WriteVerdict;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * Checks a leader's produce requests for duplicates and sequence errors, in order. It also collects the digest and log
 * time entries that must precede the accepted requests in the next proposal.
 */
final class Admission {
    /** How many log time entries are written per producer expiry period. */
    private static final int TIMES_PER_EXPIRY = 24;

    private final boolean byContent;
    private final Supplier<WriteHistory> history;
    private final LongSupplier wallClockMillis;

    private final List<ContentHash> hashes = new ArrayList<>();
    private final List<Digest.Numbered> batches = new ArrayList<>();
    private long millis;
    private long baseOffset;
    private boolean begun;

    private final LongSupplier producerExpiryMillis;
    private boolean numbered;
    /** The last log time that this leader proposed. It may not be in the log yet. */
    private long toldMillis = Long.MIN_VALUE;

    /**
     * Creates the admission check for one replica.
     *
     * @param byContent whether records are deduplicated by content; if not, no digests are produced
     * @param producerExpiryMillis the minimum time that producer state is retained; read on every use
     * @param history the producer state; read only once it is fully loaded
     */
    Admission(
            boolean byContent,
            LongSupplier producerExpiryMillis,
            Supplier<WriteHistory> history,
            LongSupplier wallClockMillis) {
        this.producerExpiryMillis = producerExpiryMillis;
        this.byContent = byContent;
        this.history = history;
        this.wallClockMillis = wallClockMillis;
    }

    WriteVerdict decide(Produce request, long nextOffset) {
        Optional<ProducerBatch> batch = ProducerBatches.of(request.batches());
        numbered |= batch.isPresent();
        if (!byContent) {
            return history.get().propose(batch, request.recordCount(), List.of(), nextOffset, 0);
        }
        if (!begun) {
            millis = wallClockMillis.getAsLong();
            baseOffset = nextOffset;
        }
        List<ContentHash> contents = ContentHashes.read(
                ContentHashes.isOf(request.hashes(), request.recordCount())
                        ? request.hashes()
                        // the broker that received the request computed no hashes
                        : ContentHashes.of(request.batches(), Integer.MAX_VALUE));
        WriteVerdict verdict = history.get().propose(batch, request.recordCount(), contents, nextOffset, millis);
        if (verdict instanceof WriteVerdict.Append append) {
            begun = true;
            note(batch, contents, append.duplicates(), nextOffset);
        }
        return verdict;
    }

    private void note(
            Optional<ProducerBatch> batch,
            List<ContentHash> contents,
            List<DuplicateRecord> duplicates,
            long nextOffset) {
        Set<Integer> leftOut = new HashSet<>();
        duplicates.forEach(duplicate -> leftOut.add(duplicate.place()));
        for (int place = 0; place < contents.size(); place++) {
            if (!leftOut.contains(place)) {
                hashes.add(contents.get(place));
            }
        }
        batch.ifPresent(numbered -> batches.add(new Digest.Numbered(numbered, nextOffset, leftOut.size())));
    }

    /**
     * Returns a log time entry to append, if idempotent batches arrived since the last call and the previous entry is
     * old enough.
     */
    Optional<LogTime> takeTime() {
        if (!numbered) {
            return Optional.empty();
        }
        numbered = false;
        long now = wallClockMillis.getAsLong();
        long expiry = producerExpiryMillis.getAsLong();
        long last = Math.max(toldMillis, history.get().timeMillis());
        if (last != Long.MIN_VALUE && now - last < expiry / TIMES_PER_EXPIRY) {
            return Optional.empty();
        }
        toldMillis = now;
        return Optional.of(new LogTime(now, now - expiry));
    }

    /** Forgets the last proposed log time, which may never have reached the log. */
    void lostLeadership() {
        toldMillis = Long.MIN_VALUE;
    }

    /**
     * Returns the digest of the records accepted since the last call. Empty if there are none, or if content
     * deduplication is off.
     */
    Optional<Digest> takeDigest() {
        if (!begun) {
            return Optional.empty();
        }
        Digest digest = new Digest(millis, baseOffset, hashes, batches);
        hashes.clear();
        batches.clear();
        begun = false;
        return Optional.of(digest);
    }
}
