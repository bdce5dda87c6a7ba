package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.partition.producer.WriteVerdict.AlreadyWritten;
import io.millrace.partition.producer.WriteVerdict.Append;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.statistics.Statistics;
import org.jspecify.annotations.Nullable;

/**
 * Runs the {@link ReplicatedWriteSimulation} simulation with content deduplication, including leaders that fail between a digest
 * and its records. It checks that each content is in the log once, that each record has the offset reported to its
 * client, and that replicas with the same entries have the same state. A second property switches deduplication on and
 * off, and between content and ids, at different times on different replicas. Some records have no id.
 */
class ContentDeduplicationSimulationTest {
    private static final int STEPS = 400;
    private static final Optional<DedupBounds> EVERYTHING =
            Optional.of(new DedupBounds(Long.MAX_VALUE, Integer.MAX_VALUE));
    private static final Optional<DedupBounds> EVERY_ID =
            Optional.of(new DedupBounds(Long.MAX_VALUE, Integer.MAX_VALUE, Optional.of("id")));

    private static final WriteVerdict TOO_OLD =
            new WriteVerdict.Rejected(SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD);

    /**
     * A digest, the records it describes, or records without a digest.
     *
     * @param deduplicated whether the records have a digest
     * @param batch the batch header of the records, as it appears in the log
     */
    private record Part(
            @Nullable Digest digest,
            List<ContentHash> records,
            boolean deduplicated,
            @Nullable ProducerBatch batch) implements ReplicatedWriteSimulation.Content {
        @Override
        public int recordCount() {
            return records.size();
        }
    }

    @Property(tries = 300)
    void duplicateContentIsWrittenOnce(@ForAll long seed) {
        Simulation simulation = new Simulation(new Random(seed), seed % 2 == 0 ? EVERYTHING : EVERY_ID, false);
        simulation.run(STEPS);
        Statistics.label("partial duplicates, retries of them, and leader changes occurred")
                .collect(simulation.partialDuplicates > 2
                        && simulation.partialDuplicateRetries > 0
                        && simulation.elections > 2)
                .coverage(coverage -> coverage.check(true).percentage(share -> share > 50));
    }

    @Property(tries = 300)
    void contentIsWrittenOnceWhileDeduplicationIsToggled(@ForAll long seed) {
        Simulation simulation = new Simulation(new Random(seed), EVERYTHING, true);
        simulation.run(STEPS);
        Statistics.label("leaders wrote with and without deduplication, and partial duplicates occurred")
                .collect(simulation.partialDuplicates > 0 && simulation.writesWithoutDedup > 2)
                .coverage(coverage -> coverage.check(true).percentage(share -> share > 30));
    }

    private static final class Simulation extends ReplicatedWriteSimulation<Part> {
        /** The records of each client's next batch. */
        private final List<List<ContentHash>> unacknowledged =
                new ArrayList<>(Collections.nCopies(CLIENTS, List.of(new ContentHash(0, 0))));

        private int partialDuplicates;
        private int partialDuplicateRetries;
        private int writesWithoutDedup;
        private int newest;
        private final boolean toggleDedup;

        Simulation(Random random, Optional<DedupBounds> bounds, boolean toggleDedup) {
            super(random, bounds);
            this.toggleDedup = toggleDedup;
        }

        @Override
        Optional<LogUpdate> toUpdate(long index, Entry<Part> entry) {
            Part part = entry.content();
            if (part == null) {
                return Optional.empty();
            }
            Digest digest = part.digest();
            return Optional.of(
                    digest == null
                            ? new LogUpdate.Records(
                                    index,
                                    entry.term(),
                                    entry.offset(),
                                    part.recordCount(),
                                    Optional.ofNullable(part.batch()).stream()
                                            .map(batch -> new Digest.SequencedBatch(batch, entry.offset(), 0))
                                            .toList())
                            : new LogUpdate.DigestUpdate(index, entry.term(), digest));
        }

        @Override
        void send(Client client, Replica leader) {
            if (toggleDedup && random.nextInt(10) == 0) {
                Optional<DedupBounds> on = random.nextBoolean() ? EVERYTHING : EVERY_ID;
                bounds = bounds.isEmpty() || random.nextInt(4) == 0 ? on : Optional.empty();
            }
            List<ContentHash> records = unacknowledged.get(client.id);
            ProducerBatch batch = client.batch(records.size());
            boolean deduplicates = leader.ownBounds.isPresent();
            WriteVerdict verdict = leader.loader
                    .loadedState()
                    .propose(
                            Optional.of(batch),
                            records.size(),
                            deduplicates ? records : List.of(),
                            proposedOffset,
                            term,
                            SequencePolicy.STRICT);
            if (verdict instanceof Append append) {
                if (deduplicates) {
                    propose(client, records, batch, append);
                } else {
                    writesWithoutDedup++;
                    propose(new Part(null, records, false, batch));
                }
                return;
            }
            if (toggleDedup && verdict.equals(TOO_OLD)) {
                // This leader has no hashes for the records that the batch duplicated. See
                // SequenceVerdict.DuplicateTooOld.
                acknowledge(client, batch);
                return;
            }
            assertThat(verdict).as("%s", batch).isInstanceOf(AlreadyWritten.class);
            AlreadyWritten alreadyWritten = (AlreadyWritten) verdict;
            assertThat(alreadyWritten.repeated()).isTrue();
            partialDuplicateRetries += alreadyWritten.duplicates().isEmpty() ? 0 : 1;
            boolean everythingIsCommitted = !hasProposed() && leader.commitIndex == leader.log.size();
            if (everythingIsCommitted && random.nextBoolean()) { // otherwise the response is lost or not yet sent
                if (!toggleDedup) {
                    checkReportedOffsets(leader, records, alreadyWritten);
                }
                acknowledge(client, batch);
            }
        }

        private void acknowledge(Client client, ProducerBatch batch) {
            client.written++;
            client.nextSequence = batch.nextSequence();
            unacknowledged.set(client.id, records());
        }

        private void propose(Client client, List<ContentHash> records, ProducerBatch batch, Append append) {
            Set<Integer> duplicateIndexes = new HashSet<>();
            append.duplicates().forEach(duplicate -> duplicateIndexes.add(duplicate.recordIndex()));
            assertThat(duplicateIndexes)
                    .noneMatch(recordIndex -> records.get(recordIndex).equals(ContentHash.NONE));
            partialDuplicates += duplicateIndexes.isEmpty() ? 0 : 1;
            List<ContentHash> written = new ArrayList<>();
            for (int recordIndex = 0; recordIndex < records.size(); recordIndex++) {
                if (!duplicateIndexes.contains(recordIndex)) {
                    written.add(records.get(recordIndex));
                }
            }
            propose(new Part(
                    new Digest(
                            term,
                            proposedOffset,
                            written,
                            List.of(new Digest.SequencedBatch(batch, proposedOffset, duplicateIndexes.size()))),
                    List.of(),
                    true,
                    null));
            if (!written.isEmpty()) {
                propose(new Part(
                        null,
                        written,
                        true,
                        new ProducerBatch(client.id, batch.epoch(), batch.baseSequence(), written.size())));
            }
        }

        /** Returns one to four records, some of them new, and some without an id. */
        private List<ContentHash> records() {
            newest += random.nextInt(3);
            return random.ints(1 + random.nextInt(4), Math.max(0, newest - 10), newest + 2)
                    .mapToObj(i -> i % 5 == 4 ? ContentHash.NONE : new ContentHash(i, i))
                    .toList();
        }

        private void checkReportedOffsets(Replica replica, List<ContentHash> records, AlreadyWritten result) {
            List<ContentHash> log = contentsOf(replica, replica.log.size());
            long own = result.baseOffset();
            int next = 0;
            for (int recordIndex = 0; recordIndex < records.size(); recordIndex++) {
                boolean duplicate = next < result.duplicates().size()
                        && result.duplicates().get(next).recordIndex() == recordIndex;
                long offset = duplicate ? result.duplicates().get(next++).offset() : own++;
                assertThat(log.get((int) offset)).isEqualTo(records.get(recordIndex));
            }
        }

        private static List<ContentHash> contentsOf(Replica replica, long entries) {
            return contentsOf(replica, entries, part -> true);
        }

        private static List<ContentHash> contentsOf(Replica replica, long entries, Predicate<Part> filter) {
            return replica.log.subList(0, (int) entries).stream()
                    .map(Entry::content)
                    .flatMap(part -> part == null || !filter.test(part) ? Stream.empty() : part.records().stream())
                    .toList();
        }

        @Override
        void check() {
            for (Replica replica : replicas) {
                assertThat(contentsOf(replica, replica.commitIndex, Part::deduplicated))
                        .filteredOn(hash -> !hash.equals(ContentHash.NONE))
                        .doesNotHaveDuplicates();
                for (Replica other : replicas) {
                    if (other != replica
                            && other.ownBounds.equals(replica.ownBounds)
                            && other.loader.isLoaded()
                            && replica.loader.isLoaded()
                            && other.loader.committedIndex() == replica.loader.committedIndex()) {
                        assertThat(other.loader.loadedState().committedCopy().toBytes())
                                .isEqualTo(replica.loader
                                        .loadedState()
                                        .committedCopy()
                                        .toBytes());
                    }
                }
            }
        }
    }
}
