package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.partition.producer.WriteVerdict.AlreadyWritten;
import io.millrace.partition.producer.WriteVerdict.Append;
import io.millrace.partition.producer.WriteVerdict.Rejected;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class ProducerStateTest {
    private static final Optional<DedupBounds> LARGE = Optional.of(new DedupBounds(1_000, 1_000));

    private final ProducerState state = new ProducerState(LARGE);
    private long index;
    private long end;
    private long now = 1_000_000;

    private static List<ContentHash> contents(String letters) {
        return letters.chars()
                .mapToObj(letter -> new ContentHash(letter, letter))
                .toList();
    }

    private static Optional<ProducerBatch> batch(int sequence, int records) {
        return Optional.of(new ProducerBatch(7, (short) 0, sequence, records));
    }

    private WriteVerdict propose(Optional<ProducerBatch> batch, String letters) {
        return state.propose(batch, letters.length(), contents(letters), end, now, SequencePolicy.STRICT);
    }

    /** Appends a digest and its records, as a leader would. */
    private void append(Optional<ProducerBatch> batch, String written, int duplicateCount) {
        Digest digest = new Digest(
                now,
                end,
                contents(written),
                batch.map(sequenced -> new Digest.SequencedBatch(sequenced, end, duplicateCount)).stream()
                        .toList());
        state.onAppended(new LogUpdate.DigestUpdate(++index, 1, digest));
        if (!written.isEmpty()) {
            state.onAppended(records(++index, end, written.length()));
            end += written.length();
        }
    }

    @Example
    void retryOfAPartialDuplicateIsTooOldOnceDeduplicationIsOff() {
        append(Optional.empty(), "a", 0);
        append(batch(0, 2), "b", 1);
        append(batch(2, 1), "c", 0);
        ProducerState without = ProducerState.fromBytes(state.toBytes(), Optional.empty());
        assertThat(without.propose(batch(0, 2), 2, List.of(), end, now, SequencePolicy.STRICT))
                .isEqualTo(new Rejected(SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD));
        assertThat(without.propose(batch(2, 1), 1, List.of(), end, now, SequencePolicy.STRICT))
                .isEqualTo(new AlreadyWritten(2, true, List.of()));
    }

    private static LogUpdate records(long index, long baseOffset, int count) {
        return new LogUpdate.Records(index, 1, baseOffset, count, List.of());
    }

    private static DuplicateRecord at(int recordIndex, long offset) {
        return new DuplicateRecord(recordIndex, offset);
    }

    @Example
    void duplicateContentIsDetectedWithinAndAcrossRequests() {
        assertThat(propose(Optional.empty(), "aab")).isEqualTo(new Append(0, List.of(at(1, 0))));
        append(Optional.empty(), "ab", 1);
        assertThat(propose(Optional.empty(), "bca")).isEqualTo(new Append(2, List.of(at(0, 1), at(2, 0))));
        // Proposed records are detected too.
        assertThat(state.propose(Optional.empty(), 1, contents("c"), 3, now, SequencePolicy.STRICT))
                .isEqualTo(new AlreadyWritten(-1, false, List.of(at(0, 2))));
        state.abandonProposed();
        assertThat(propose(Optional.empty(), "c")).isEqualTo(new Append(2, List.of()));
    }

    /** The clock was a day ahead and has been corrected. */
    @Example
    void recordStampedInTheFutureIsOutsideTheWindow() {
        now += 86_400_000;
        append(Optional.empty(), "a", 0);
        now -= 86_400_000;
        assertThat(propose(Optional.empty(), "a")).isEqualTo(new Append(1, List.of()));
    }

    @Example
    void retriedBatchGetsTheOriginalResult() {
        append(Optional.empty(), "ab", 0);
        assertThat(propose(batch(0, 4), "cabd")).isEqualTo(new Append(2, List.of(at(1, 0), at(2, 1))));
        append(batch(0, 4), "cd", 2);
        append(Optional.empty(), "e", 0);

        assertThat(propose(batch(0, 4), "cabd")).isEqualTo(new AlreadyWritten(2, true, List.of(at(1, 0), at(2, 1))));
        assertThat(propose(batch(4, 1), "f")).isEqualTo(new Append(5, List.of()));
        assertThat(propose(batch(6, 1), "g")).isEqualTo(new Rejected(new SequenceVerdict.OutOfOrder(5)));
    }

    @Example
    void batchOfOnlyDuplicatesStillAdvancesTheSequence() {
        append(Optional.empty(), "ab", 0);
        assertThat(propose(batch(0, 2), "ba")).isEqualTo(new Append(-1, List.of(at(0, 1), at(1, 0))));
        append(batch(0, 2), "", 2);
        assertThat(propose(batch(0, 2), "ba")).isEqualTo(new AlreadyWritten(-1, true, List.of(at(0, 1), at(1, 0))));
        append(batch(2, 1), "", 1);
        assertThat(propose(batch(3, 1), "c")).isEqualTo(new Append(2, List.of()));
    }

    @Example
    void retryIsTooOldIfItsRecordsWereWrittenAgainSince() {
        append(Optional.empty(), "a", 0);
        append(batch(0, 2), "b", 1); // a, b
        now += 2_000;
        append(Optional.empty(), "a", 0);

        assertThat(propose(batch(0, 2), "ab"))
                .isEqualTo(new Rejected(SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD));
    }

    @Example
    void recordsExpireByAgeAndByCount() {
        append(Optional.empty(), "a", 0);
        now += 1_000;
        assertThat(propose(Optional.empty(), "a")).isInstanceOf(AlreadyWritten.class);
        now += 1;
        assertThat(propose(Optional.empty(), "a")).isEqualTo(new Append(1, List.of()));

        ProducerState few = new ProducerState(Optional.of(new DedupBounds(1_000, 2)));
        few.onAppended(new LogUpdate.DigestUpdate(1, 1, new Digest(0, 0, contents("abc"), List.of())));
        few.onAppended(records(2, 0, 3));
        assertThat(few.propose(Optional.empty(), 1, contents("b"), 3, 0, SequencePolicy.STRICT))
                .isInstanceOf(AlreadyWritten.class);
        assertThat(few.propose(Optional.empty(), 1, contents("a"), 3, 0, SequencePolicy.STRICT))
                .isEqualTo(new Append(3, List.of()));
    }

    @Example
    void recordsWithoutAnIdTakeNoPlaceInTheWindow() {
        Optional<DedupBounds> twoIds = Optional.of(new DedupBounds(1_000, 2, Optional.of("id")));
        ProducerState ids = new ProducerState(twoIds);
        List<ContentHash> first = List.of(ContentHash.NONE, contents("a").get(0), ContentHash.NONE, ContentHash.NONE);
        ids.onAppended(new LogUpdate.DigestUpdate(1, 1, new Digest(now, 0, first, List.of())));
        ids.onAppended(records(2, 0, 4));
        ids.onAppended(records(3, 4, 1_000));
        ids.onAppended(new LogUpdate.DigestUpdate(4, 1, new Digest(now, 1_004, contents("b"), List.of())));
        ids.onAppended(records(5, 1_004, 1));
        ids.onCommitted(5);
        ids = ProducerState.fromBytes(ids.committedCopy().toBytes(), twoIds);

        assertThat(ids.propose(Optional.empty(), 2, contents("ab"), 1_005, now, SequencePolicy.STRICT))
                .isEqualTo(new AlreadyWritten(-1, false, List.of(at(0, 1), at(1, 1_004))));
        assertThat(ids.evictableRetryBytes(1, 1)).isZero();
        assertThat(ids.evictableRetryBytes(1_004, 1_004)).isEqualTo(64);
        assertThat(ids.evictableRetryBytes(1_005, 1_005)).isEqualTo(128);

        // A third id displaces the first.
        ids.onAppended(new LogUpdate.DigestUpdate(6, 1, new Digest(now, 1_005, contents("c"), List.of())));
        ids.onAppended(records(7, 1_005, 1));
        assertThat(ids.propose(Optional.empty(), 2, contents("ab"), 1_006, now, SequencePolicy.STRICT))
                .isEqualTo(new Append(1_006, List.of(at(1, 1_004))));
    }

    @Example
    void evictionFromAWindowOfIdsGoesByOffset() {
        DedupWindow window = new DedupWindow(new DedupBounds(1_000, 100, Optional.of("id")));
        window.onAppended(1, now, 500, contents("ab"));
        window.onEviction(2, 501);
        window.onCommitted(2);

        assertThat(window.latest(contents("a").get(0))).isEmpty();
        assertThat(window.latest(contents("b").get(0))).hasValue(501);
    }

    @Example
    void digestWithoutItsRecordsHasNoEffect() {
        state.onAppended(new LogUpdate.DigestUpdate(1, 1, new Digest(now, 0, contents("a"), List.of())));
        state.onCommitted(1);
        assertThat(propose(Optional.empty(), "a")).isEqualTo(new Append(0, List.of()));
        state.abandonProposed();

        // The leader failed, and its successor writes different records.
        ProducerState next = ProducerState.fromBytes(state.committedCopy().toBytes(), LARGE);
        next.onAppended(new LogUpdate.DigestUpdate(3, 1, new Digest(now, 0, contents("b"), List.of())));
        next.onAppended(records(4, 0, 1));
        assertThat(next.propose(Optional.empty(), 2, contents("ab"), 1, now, SequencePolicy.STRICT))
                .isEqualTo(new Append(1, List.of(at(1, 0))));
    }

    @Example
    void snapshotBetweenADigestAndItsRecordsIncludesTheDigest() {
        append(Optional.empty(), "a", 0);
        state.onAppended(new LogUpdate.DigestUpdate(++index, 1, new Digest(now, 1, contents("b"), List.of())));
        state.onCommitted(index);

        ProducerState restored = ProducerState.fromBytes(state.committedCopy().toBytes(), LARGE);
        restored.onAppended(records(++index, 1, 1));
        assertThat(restored.propose(Optional.empty(), 2, contents("ab"), 2, now, SequencePolicy.STRICT))
                .isEqualTo(new AlreadyWritten(-1, false, List.of(at(0, 0), at(1, 1))));
    }

    @Example
    void unhashedRecordsOccupyTheWindowButNeverMatch() {
        append(Optional.empty(), "a", 0);
        state.onAppended(records(++index, end, 2));
        end += 2;
        append(Optional.empty(), "b", 0);
        assertThat(propose(Optional.empty(), "ab"))
                .isEqualTo(new AlreadyWritten(-1, false, List.of(at(0, 0), at(1, 3))));

        ProducerState restored = ProducerState.fromBytes(state.toBytes(), LARGE);
        restored.onAppended(records(++index, end++, 1));
        assertThat(restored.propose(Optional.empty(), 2, contents("ab"), end, now, SequencePolicy.STRICT))
                .isEqualTo(new AlreadyWritten(-1, false, List.of(at(0, 0), at(1, 3))));
    }

    @Example
    void uncommittedUnhashedRecordsAreNotInTheCommittedCopy() {
        ProducerState other = new ProducerState(LARGE);
        for (ProducerState each : List.of(state, other)) {
            each.onAppended(records(1, 0, 2));
            each.onCommitted(1);
        }
        state.onAppended(records(2, 2, 2));
        assertThat(state.committedCopy().toBytes())
                .isEqualTo(other.committedCopy().toBytes());

        state.onTruncated(2);
        assertThat(state.committedCopy().toBytes())
                .isEqualTo(other.committedCopy().toBytes());
    }

    @Example
    void unhashedRecordsAreDroppedOnceAllHashedOnesHaveExpired() {
        ProducerState other = new ProducerState(LARGE);
        for (ProducerState each : List.of(state, other)) {
            each.onAppended(new LogUpdate.DigestUpdate(1, 1, new Digest(now, 0, contents("a"), List.of())));
            each.onAppended(records(2, 0, 1));
            each.onAppended(new LogUpdate.DigestUpdate(3, 1, new Digest(now + 2_000, 1, List.of(), List.of())));
            each.onCommitted(each == state ? 3 : 2);
            each.onAppended(records(4, 1, 1));
            each.onCommitted(4);
        }
        assertThat(state.toBytes()).isEqualTo(other.toBytes());
    }

    @Example
    void unhashedRecordsAreRolledBackOnTruncation() {
        state.onAppended(records(1, 0, 3));
        state.onAppended(new LogUpdate.DigestUpdate(2, 1, new Digest(now, 3, contents("a"), List.of())));
        state.onAppended(records(3, 3, 1));
        state.onTruncated(1);
        index = 0;
        append(Optional.empty(), "b", 0);
        assertThat(propose(Optional.empty(), "ba")).isEqualTo(new Append(1, List.of(at(0, 0))));
    }

    @Example
    void digestDoesNotApplyToRecordsOfAnotherTerm() {
        ProducerBatch lost = new ProducerBatch(7, (short) 0, 0, 2);
        state.onAppended(new LogUpdate.DigestUpdate(
                1, 1, new Digest(now, 0, contents("a"), List.of(new Digest.SequencedBatch(lost, 0, 1)))));
        state.onAppended(new LogUpdate.Records(3, 2, 0, 1, List.of())); // entry 2 starts term 2
        assertThat(propose(batch(0, 2), "ab")).isEqualTo(new Append(0, List.of()));
    }

    @Example
    void sequencesInDigestsAreTrackedWithDeduplicationOff() {
        ProducerState off = new ProducerState(Optional.empty());
        ProducerBatch partial = new ProducerBatch(7, (short) 0, 0, 3);
        off.onAppended(new LogUpdate.DigestUpdate(
                1, 1, new Digest(now, 0, contents("a"), List.of(new Digest.SequencedBatch(partial, 0, 2)))));
        ProducerState between = ProducerState.fromBytes(off.toBytes(), Optional.empty());
        for (ProducerState each : List.of(off, between)) {
            each.onAppended(new LogUpdate.Records(
                    2, 1, 0, 1, List.of(new Digest.SequencedBatch(new ProducerBatch(7, (short) 0, 0, 1), 0, 0))));
            assertThat(each.propose(batch(3, 1), 1, List.of(), 1, now, SequencePolicy.STRICT))
                    .isEqualTo(new Append(1, List.of()));
        }
    }

    /** Otherwise every change of this setting would take the partition offline until its whole log was replayed. */
    @Example
    void snapshotRemainsUsableWhenTheDeduplicationSettingsChange() {
        append(Optional.empty(), "a", 0);
        DedupBounds wider = new DedupBounds(1_001, 1_001);
        for (DedupBounds other : List.of(wider, new DedupBounds(999, 1))) {
            ProducerState changed = ProducerState.fromBytesIfComplete(state.toBytes(), Optional.of(other))
                    .orElseThrow();
            assertThat(changed.propose(Optional.empty(), 1, contents("a"), 1, now, SequencePolicy.STRICT))
                    .isEqualTo(new AlreadyWritten(-1, false, List.of(new DuplicateRecord(0, 0))));
        }
        assertThat(ProducerState.fromBytesIfComplete(state.toBytes(), Optional.empty()))
                .isPresent();
        assertThat(ProducerState.fromBytesIfComplete(new ProducerState(Optional.empty()).toBytes(), LARGE))
                .isPresent();
    }

    @Example
    void snapshotThatSkippedDigestsIsIncompleteForDeduplication() {
        ProducerState off = new ProducerState(Optional.empty());
        off.onAppended(new LogUpdate.DigestUpdate(1, 1, new Digest(now, 0, contents("a"), List.of())));
        off.onAppended(new LogUpdate.Records(2, 1, 0, 1, List.of()));
        off.onCommitted(2);
        ProducerState restarted = ProducerState.fromBytes(off.toBytes(), Optional.empty());
        assertThat(ProducerState.fromBytesIfComplete(restarted.toBytes(), LARGE))
                .isEmpty();
        assertThat(ProducerState.fromBytesIfComplete(restarted.toBytes(), Optional.empty()))
                .isPresent();
    }

    @Example
    void malformedBytesAreRejected() {
        append(Optional.empty(), "a", 0);
        append(batch(0, 2), "b", 1);
        state.onAppended(new LogUpdate.DigestUpdate(++index, 1, new Digest(now, 2, contents("c"), List.of())));
        byte[] good = state.toBytes();
        for (int length = 0; length < good.length; length++) {
            byte[] truncated = Arrays.copyOf(good, length);
            assertThatIllegalArgumentException().isThrownBy(() -> ProducerState.fromBytes(truncated, LARGE));
        }
        assertThat(ProducerState.fromBytes(good, LARGE).toBytes()).isEqualTo(good);
    }

    /** Compares against a simple model that scans all records for every query. */
    @Property(tries = 300)
    void matchesTheLinearScanModel(@ForAll long seed) {
        Random random = new Random(seed);
        DedupBounds bounds = new DedupBounds(1 + random.nextInt(30), 1 + random.nextInt(20));
        ProducerState actual = new ProducerState(Optional.of(bounds));
        List<StoredHash> log = new ArrayList<>();
        long lastIndex = 0;
        long committed = 0;
        long millis = 1_000;
        for (int step = 0; step < 200; step++) {
            millis += random.nextInt(4) == 0 ? random.nextInt(20) : 0;
            switch (random.nextInt(8)) {
                case 0 -> {
                    long from = committed + 1 + random.nextInt(4);
                    actual.onTruncated(from);
                    log.removeIf(record -> record.index() >= from);
                    lastIndex = Math.min(lastIndex, from - 1);
                }
                case 1 -> {
                    committed += random.nextInt((int) (lastIndex - committed) + 1);
                    actual.onCommitted(committed);
                    long upTo = committed;
                    long uncommitted =
                            log.stream().filter(record -> record.index() > upTo).count();
                    assertThat(actual.windowBytes())
                            .isLessThanOrEqualTo(24 + DedupWindow.RECORD_BYTES * (bounds.records() + uncommitted));
                    if (committed == lastIndex) {
                        actual = ProducerState.fromBytes(actual.committedCopy().toBytes(), Optional.of(bounds));
                    }
                }
                default -> {
                    int count = 1 + random.nextInt(4);
                    List<ContentHash> hashes = random.ints(count, 0, 12)
                            .mapToObj(i -> new ContentHash(i / 3, 64L * i)) // forces bucket collisions
                            .toList();
                    List<StoredHash> extended = new ArrayList<>(log);
                    List<DuplicateRecord> duplicates = new ArrayList<>();
                    for (int recordIndex = 0; recordIndex < count; recordIndex++) {
                        Optional<StoredHash> existing =
                                findDuplicate(extended, hashes.get(recordIndex), millis, bounds);
                        if (existing.isPresent()) {
                            duplicates.add(at(recordIndex, existing.get().offset()));
                        } else {
                            extended.add(
                                    new StoredHash(lastIndex + 2, extended.size(), hashes.get(recordIndex), millis));
                        }
                    }
                    WriteVerdict expected = duplicates.size() == count
                            ? new AlreadyWritten(-1, false, duplicates)
                            : new Append(log.size(), duplicates);
                    assertThat(actual.propose(
                                    Optional.empty(), count, hashes, log.size(), millis, SequencePolicy.STRICT))
                            .as("seed %d, step %d: %s after %s", seed, step, hashes, log)
                            .isEqualTo(expected);
                    if (duplicates.size() < count && random.nextInt(8) > 0) {
                        List<ContentHash> written = extended.subList(log.size(), extended.size()).stream()
                                .map(StoredHash::content)
                                .toList();
                        actual.onAppended(new LogUpdate.DigestUpdate(
                                lastIndex + 1, 1, new Digest(millis, log.size(), written, List.of())));
                        if (random.nextInt(8) > 0) {
                            actual.onAppended(records(lastIndex + 2, log.size(), written.size()));
                            log = extended;
                            lastIndex++;
                        }
                        lastIndex++;
                    }
                    actual.abandonProposed();
                }
            }
        }
    }

    private record StoredHash(long index, long offset, ContentHash content, long millis) {}

    private static Optional<StoredHash> findDuplicate(
            List<StoredHash> log, ContentHash content, long now, DedupBounds bounds) {
        return log.stream()
                .filter(record -> record.content().equals(content))
                .reduce((earlier, later) -> later)
                .filter(record ->
                        now - record.millis() <= bounds.millis() && log.size() - record.offset() <= bounds.records());
    }

    @Test
    void windowWorksAfterAnImportedGapIsTruncated() {
        DedupWindow window = new DedupWindow(new DedupBounds(1_000, 100));
        ContentHash hash = new ContentHash(1, 2);
        window.onAppendedUnhashed(1, 1_000, 0);
        window.onTruncated(1);

        window.onAppended(1, 0, 0, List.of());
        window.onAppended(2, 0, 0, List.of(hash));
        window.onCommitted(2);

        assertThat(window.find(hash, 1, 0)).hasValue(0);
    }
}
