package io.millrace.partition.producer;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalStateException;

import io.millrace.partition.producer.ProducerState.LogUpdate;
import io.millrace.partition.producer.ProducerStateLoader.Range;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class ProducerStateLoaderTest {
    private static LogUpdate update(long index, int sequence) {
        ProducerBatch batch = new ProducerBatch(7, (short) 0, sequence, 1);
        return new LogUpdate.Records(index, 1, index, 1, List.of(new Digest.SequencedBatch(batch, index, 0)));
    }

    @Example
    void emptyLogIsLoadedImmediately() {
        ProducerStateLoader producerState = new ProducerStateLoader(0);
        assertThat(producerState.isLoaded()).isFalse();
        producerState.restore(new ProducerState(Optional.empty()), 0);
        assertThat(producerState.isLoaded()).isTrue();
    }

    @Example
    void onlyCommittedEntriesAreReplayed() {
        ProducerStateLoader producerState = new ProducerStateLoader(10);
        producerState.onCommitted(4);
        assertThat(producerState.nextReplayRange()).isEmpty();
        producerState.restore(new ProducerState(Optional.empty()), 2);
        assertThat(producerState.nextReplayRange()).contains(new Range(3, 4));
        producerState.replay(List.of(update(3, 0)), 3);
        assertThat(producerState.nextReplayRange()).contains(new Range(4, 4));
        producerState.replay(List.of(), 4);
        assertThat(producerState.nextReplayRange()).isEmpty();
        assertThatIllegalStateException().isThrownBy(producerState::loadedState);
        producerState.onCommitted(20);
        assertThat(producerState.nextReplayRange()).contains(new Range(5, 10));
    }

    /** Regression test: a snapshot of the state at entry 5 was labeled as entry 2, so entry 3 was applied twice. */
    @Example
    void commitIndexNeverFallsBelowTheSnapshotIndex() {
        ProducerStateLoader producerState = new ProducerStateLoader(5);
        producerState.restore(new ProducerState(Optional.empty()), 5);
        producerState.onCommitted(2);
        assertThat(producerState.committedIndex()).isEqualTo(5);
    }

    @Example
    void entriesThatArriveDuringAWaitAreReplayedFromTheLog() {
        ProducerStateLoader producerState = new ProducerStateLoader(2);
        producerState.onAppended(update(3, 0));
        producerState.onAppended(update(4, 1));
        producerState.replayBufferedLater();
        producerState.onAppended(update(5, 2));
        producerState.onCommitted(5);

        producerState.restore(new ProducerState(Optional.empty()), 2);

        assertThat(producerState.nextReplayRange()).contains(new Range(3, 4));
        producerState.replay(List.of(update(3, 0), update(4, 1)), 4);
        assertThat(producerState.loadedState().isKnownAndNotNext(new ProducerBatch(7, (short) 0, 3, 1)))
                .isFalse();
    }

    @Example
    void loadingDoesNotWaitForTruncatedEntries() {
        ProducerStateLoader producerState = new ProducerStateLoader(10);
        producerState.restore(new ProducerState(Optional.empty()), 4);
        producerState.onCommitted(4);
        producerState.onAppended(update(11, 0));
        producerState.onTruncated(5);
        producerState.onAppended(update(5, 0));
        assertThat(producerState.isLoaded()).isTrue();
        assertThat(producerState.loadedState().producerCount()).isEqualTo(1);
    }

    /**
     * For any order of restores, replays, commits and truncations, the final state equals that of replaying the whole
     * log.
     */
    @Property(tries = 300)
    void finalStateMatchesAFullReplay(@ForAll long seed) {
        Random random = new Random(seed);
        List<LogUpdate> log = new ArrayList<>(); // log.get(i) is entry i + 1
        for (int i = random.nextInt(20); i > 0; i--) {
            log.add(update(log.size() + 1, i));
        }
        int committedBefore = random.nextInt(log.size() + 1);
        int snapshotAt = random.nextInt(committedBefore + 1);
        List<LogUpdate> snapshot = List.copyOf(log.subList(0, snapshotAt));
        ProducerStateLoader producerState = new ProducerStateLoader(log.size());
        int committed = committedBefore; // the loader does not know this yet
        boolean restored = false;
        for (int step = 0; step < 60; step++) {
            switch (random.nextInt(5)) {
                case 0 -> {
                    if (!restored) {
                        producerState.restore(stateOf(snapshot), snapshotAt);
                        restored = true;
                    }
                }
                case 1 -> {
                    log.add(update(log.size() + 1, 100 + random.nextInt(3)));
                    producerState.onAppended(log.get(log.size() - 1));
                }
                case 2 -> {
                    committed += random.nextInt(log.size() - committed + 1);
                    producerState.onCommitted(committed);
                }
                case 3 -> {
                    int from = committed + 1 + random.nextInt(5);
                    if (from <= log.size()) {
                        log.subList(from - 1, log.size()).clear();
                        producerState.onTruncated(from);
                    }
                }
                default -> readSome(producerState, log, random);
            }
        }
        if (!restored) {
            producerState.restore(stateOf(snapshot), snapshotAt);
        }
        producerState.onCommitted(log.size());
        while (producerState.nextReplayRange().isPresent()) {
            readSome(producerState, log, random);
        }
        assertThat(producerState.loadedState().toBytes()).isEqualTo(stateOf(log).toBytes());
    }

    private static void readSome(ProducerStateLoader producerState, List<LogUpdate> log, Random random) {
        producerState.nextReplayRange().ifPresent(range -> {
            int last = (int) (range.first() + random.nextInt((int) (range.last() - range.first()) + 1));
            producerState.replay(List.copyOf(log.subList((int) range.first() - 1, last)), last);
        });
    }

    private static ProducerState stateOf(List<LogUpdate> log) {
        ProducerState producerState = new ProducerState(Optional.empty());
        log.forEach(producerState::onAppended);
        return producerState;
    }
}
