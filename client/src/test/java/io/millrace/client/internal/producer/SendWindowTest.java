package io.millrace.client.internal.producer;

import static io.millrace.protocol.Idempotence.RETAINED_BATCHES;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.client.internal.producer.SendWindow.BatchSend;
import io.millrace.client.producer.BatchCompression;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.protocol.v1.Transaction;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.Set;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.Tag;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class SendWindowTest {
    private final SequenceTracker sequenceTracker = new SequenceTracker();
    private final SendWindow window = new SendWindow(5, false, sequenceTracker);

    SendWindowTest() {
        sequenceTracker.startSequence(17);
    }

    @Test
    void windowLimitsInFlightBatchesAndAdvancesWhenTheFirstCompletes() {
        add(7);
        List<BatchSend> sent = sendAll();
        assertThat(sent).extracting(SendWindowTest::sequenceOf).containsExactly("0/0", "0/1", "0/2", "0/3", "0/4");

        window.acknowledged(sent.get(1), reply());
        assertThat(sendAll()).isEmpty();
        assertThat(pollCompleted()).isEmpty();

        window.acknowledged(sent.get(0), reply());
        assertThat(pollCompleted()).containsExactly(sent.get(0), sent.get(1));
        assertThat(sendAll()).extracting(SendWindowTest::sequenceOf).containsExactly("0/5", "0/6");
    }

    @Test
    void batchThatOvertakesItsPredecessorIsResentUnchanged() {
        add(3);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(1), failure(ErrorCode.UNKNOWN_PRODUCER));
        window.failed(sent.get(2), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        assertThat(sendAll()).isEmpty();

        window.acknowledged(sent.get(0), reply());
        assertThat(pollCompleted()).containsExactly(sent.get(0));
        assertThat(sendAll()).containsExactly(sent.get(1), sent.get(2));
        assertThat(sequenceOf(sent.get(1))).isEqualTo("0/1");
    }

    @Test
    void sequenceErrorIsNotFinalIfThePredecessorWasInFlight() {
        add(2);
        List<BatchSend> sent = sendAll();
        window.acknowledged(sent.get(0), reply());
        pollCompleted();
        window.failed(sent.get(1), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        assertThat(pollCompleted()).isEmpty();
        assertThat(sendAll()).containsExactly(sent.get(1));

        // This attempt had no predecessor in flight, so the error is final.
        window.failed(sent.get(1), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        assertThat(pollCompleted()).containsExactly(sent.get(1));
    }

    @Test
    void batchAbandonedBehindAnUnwrittenBatchIsAlsoUnwritten() {
        add(2);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(0), failure(ErrorCode.CORRUPT_BATCH));
        window.abandon();
        assertThat(pollCompleted()).hasSize(2).noneMatch(send -> send.failure().isOutcomeUnknown());
    }

    @Test
    void batchesBehindAnUnwrittenBatchAreResequencedOnceNoneIsInFlight() {
        add(4);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(0), failure(ErrorCode.CORRUPT_BATCH));
        window.failed(sent.get(1), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        // Its outcome was unknown, but it cannot have been written without the first batch.
        window.failed(sent.get(2), ClientErrors.afterAttempts(failure(ErrorCode.OUT_OF_ORDER_SEQUENCE), "", true));
        assertThat(sendAll()).isEmpty();
        assertThat(pollCompleted())
                .as("the failed batch does not wait for later ones")
                .containsExactly(sent.get(0));
        assertThat(sendAll()).isEmpty();

        window.failed(sent.get(3), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        assertThat(pollCompleted()).isEmpty();
        assertThat(sendAll()).containsExactly(sent.get(1), sent.get(2), sent.get(3));
        assertThat(sent.subList(1, 4)).extracting(SendWindowTest::sequenceOf).containsExactly("1/0", "1/1", "1/2");
    }

    @Test
    void afterAnUnknownOutcomePossiblyWrittenBatchesFailAndOthersAreResent() {
        add(4);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(0), failure(ErrorCode.NO_RESPONSE));
        window.failed(sent.get(1), ClientErrors.afterAttempts(failure(ErrorCode.OUT_OF_ORDER_SEQUENCE), "", true));
        window.failed(sent.get(2), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        window.failed(sent.get(3), ClientErrors.afterAttempts(failure(ErrorCode.OUT_OF_ORDER_SEQUENCE), "", true));

        assertThat(pollCompleted()).containsExactly(sent.get(0), sent.get(1));
        assertThat(sent.get(1).failure().isOutcomeUnknown()).isTrue();
        assertThat(sendAll()).containsExactly(sent.get(2), sent.get(3));
        assertThat(sequenceOf(sent.get(2))).isEqualTo("1/0");
    }

    @ParameterizedTest
    @CsvSource({
        "OUT_OF_ORDER_SEQUENCE,false",
        "OUT_OF_ORDER_SEQUENCE,true",
        "UNKNOWN_PRODUCER,false",
        "UNKNOWN_PRODUCER,true"
    })
    void possiblyWrittenSuccessorOfAnExpiredBatchReportsAnUnknownOutcome(ErrorCode rejection, boolean transactional) {
        SequenceTracker sequences =
                transactional ? new SequenceTracker(Transaction.getDefaultInstance()) : sequenceTracker;
        SendWindow sends = new SendWindow(5, transactional, sequences);
        sends.add(batch(1));
        sends.add(batch(1));
        BatchSend oldest = Objects.requireNonNull(sends.next());
        BatchSend successor = Objects.requireNonNull(sends.next());
        sequences.assignSequence(oldest.batch);
        sequences.assignSequence(successor.batch);

        sends.failed(oldest, failure(ErrorCode.NO_RESPONSE));
        sends.failed(successor, ClientErrors.afterAttempts(failure(rejection), "", true));

        assertThat(sends.pollCompleted()).isSameAs(oldest);
        assertThat(sends.pollCompleted()).isSameAs(successor);
        assertThat(successor.failure().errorCode()).isEqualTo(ErrorCode.OUTCOME_UNKNOWN);
        assertThat(successor.failure().isOutcomeUnknown()).isTrue();
    }

    @Test
    void unknownOutcomeStaysUnknownAfterLaterAttempts() {
        add(2);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(1), ClientErrors.afterAttempts(failure(ErrorCode.OUT_OF_ORDER_SEQUENCE), "", true));
        window.acknowledged(sent.get(0), reply());
        pollCompleted();
        sendAll();
        window.failed(sent.get(1), failure(ErrorCode.NO_LEADER));

        assertThat(pollCompleted()).containsExactly(sent.get(1));
        assertThat(sent.get(1).failure().isOutcomeUnknown()).isTrue();
    }

    @Test
    void halvesOfASplitBatchTakeItsPlaceInTheOrder() {
        window.add(batch(4));
        add(1);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(0), failure(ErrorCode.MESSAGE_TOO_LARGE));
        window.failed(sent.get(1), failure(ErrorCode.UNKNOWN_PRODUCER));

        assertThat(pollCompleted()).isEmpty();
        List<BatchSend> again = sendAll();
        assertThat(again).extracting(SendWindowTest::sequenceOf).containsExactly("1/0", "1/2", "1/4");
        assertThat(again.get(2)).isSameAs(sent.get(1));
    }

    @Test
    void fencedBatchIsResentOnlyOnceWithANewProducerId() {
        add(2);
        List<BatchSend> sent = sendAll();
        window.failed(sent.get(0), failure(ErrorCode.PRODUCER_FENCED));
        window.failed(sent.get(1), failure(ErrorCode.PRODUCER_FENCED));
        assertThat(sequenceTracker.needsProducerId()).isTrue();
        assertThat(sequenceTracker.exhaustedProducerId()).isEqualTo(17);
        sequenceTracker.startSequence(18);
        assertThat(sendAll()).containsExactlyElementsOf(sent);
        assertThat(sequenceOf(sent.get(1))).isEqualTo("0/1");

        window.failed(sent.get(0), failure(ErrorCode.PRODUCER_FENCED));
        window.failed(sent.get(1), failure(ErrorCode.OUT_OF_ORDER_SEQUENCE));
        assertThat(pollCompleted()).containsExactly(sent.get(0));
        sequenceTracker.startSequence(19);
        assertThat(sendAll()).containsExactly(sent.get(1));
    }

    @Test
    void batchesWithoutSequencesFailIndependently() {
        SendWindow plain = new SendWindow(3, false, new SequenceTracker());
        for (int i = 0; i < 3; i++) {
            plain.add(batch(1));
        }
        BatchSend first = Objects.requireNonNull(plain.next());
        BatchSend second = Objects.requireNonNull(plain.next());
        plain.failed(second, failure(ErrorCode.CORRUPT_BATCH));
        assertThat(plain.pollCompleted()).isNull();
        plain.acknowledged(first, reply());
        assertThat(plain.pollCompleted()).isSameAs(first);
        assertThat(plain.pollCompleted()).isSameAs(second);
    }

    /**
     * Simulates a leader that checks sequences, behind a network that delays, drops and duplicates messages. No batch
     * may be written twice, acknowledged batches must be in the log, definitely failed ones must not, and the log must
     * be in order. No batch may fail with a sequence error.
     */
    @Property(tries = 2_000)
    @Tag("slow")
    void batchesAreWrittenAtMostOnceAndInOrderUnderNetworkFaults(@ForAll long seed) {
        FaultyNetworkSimulation run = new FaultyNetworkSimulation(new Random(seed), 40);
        run.runToCompletion();

        assertThat(run.log).doesNotHaveDuplicates().isSorted();
        assertThat(run.acknowledged).isSubsetOf(run.log);
        assertThat(run.definitelyFailed).noneMatch(run.log::contains);
        assertThat(run.completed).isSorted().hasSize(40);
    }

    /** A simulation with single-record batches. Each record's timestamp is the number of its batch. */
    private static final class FaultyNetworkSimulation {
        private record Attempt(Bytes bytes) {}

        final List<Long> log = new ArrayList<>();
        final Set<Long> acknowledged = new HashSet<>();
        final Set<Long> definitelyFailed = new HashSet<>();
        final List<Long> completed = new ArrayList<>();
        private final Random random;
        private final SequenceTracker sequenceTracker = new SequenceTracker();
        private final SendWindow window = new SendWindow(RETAINED_BATCHES, false, sequenceTracker);
        private final List<BatchSend> inFlight = new ArrayList<>();
        private final Set<BatchSend> maybeApplied = new HashSet<>();
        /** Delayed attempts, which may arrive at any time or never. */
        private final List<Attempt> stale = new ArrayList<>();

        private final Map<Long, short[]> epochs = new HashMap<>();
        private final Map<Long, List<Integer>> sequences = new HashMap<>();
        private long lastProducer;

        FaultyNetworkSimulation(Random random, int batches) {
            this.random = random;
            for (int i = 0; i < batches; i++) {
                ProducerBatch batch = new ProducerBatch(1024, 0, BatchCompression.NONE, () -> CompressionTypes.ANY, 0);
                batch.tryAppend(ProducerRecord.of("t", Bytes.EMPTY), i, 1, (position, failure) -> {});
                window.add(batch);
            }
        }

        void runToCompletion() {
            while (completed.size() < 40) {
                for (BatchSend send = window.next(); send != null; send = window.next()) {
                    if (!send.batch.hasSequence()) {
                        if (sequenceTracker.needsProducerId()) {
                            sequenceTracker.startSequence(++lastProducer);
                        }
                        sequenceTracker.assignSequence(send.batch);
                        maybeApplied.remove(send);
                    }
                    inFlight.add(send);
                }
                if (!stale.isEmpty() && random.nextInt(4) == 0) {
                    deliver(stale.remove(random.nextInt(stale.size())).bytes());
                }
                if (!inFlight.isEmpty()) {
                    attempt(inFlight.get(random.nextInt(inFlight.size())));
                }
                for (BatchSend done = window.pollCompleted(); done != null; done = window.pollCompleted()) {
                    recordResult(done);
                }
            }
        }

        private void attempt(BatchSend send) {
            Bytes bytes = send.batch.encoded();
            switch (random.nextInt(12)) {
                case 0 -> maybeApplied.add(send); // the request is lost
                case 1 -> {
                    maybeApplied.add(send);
                    stale.add(new Attempt(bytes));
                }
                case 2 -> {
                    maybeApplied.add(send);
                    deliver(bytes); // the response is lost
                }
                case 3 -> end(send, failure(ErrorCode.NO_LEADER)); // the delivery timeout expires
                case 4 -> end(send, failure(random.nextBoolean() ? ErrorCode.CORRUPT_BATCH : ErrorCode.NO_RESPONSE));
                default -> {
                    ErrorCode rejection = deliver(bytes);
                    if (rejection == null) {
                        inFlight.remove(send);
                        window.acknowledged(send, reply());
                    } else {
                        end(send, failure(rejection));
                    }
                }
            }
        }

        private void end(BatchSend send, MillraceException failure) {
            if (failure.errorCode() == ErrorCode.NO_RESPONSE) {
                stale.add(new Attempt(send.batch.encoded()));
            }
            inFlight.remove(send);
            window.failed(send, ClientErrors.afterAttempts(failure, "", maybeApplied.contains(send)));
        }

        private @Nullable ErrorCode deliver(Bytes bytes) {
            RecordBatch batch = RecordBatch.at(bytes, 0);
            long id = batch.producerId();
            short epoch = batch.producerEpoch();
            List<Integer> known = sequences.computeIfAbsent(id, i -> new ArrayList<>());
            short[] current = epochs.computeIfAbsent(id, i -> new short[] {epoch});
            int sequence = batch.baseSequence();
            if (known.isEmpty() && sequence != 0) {
                return ErrorCode.UNKNOWN_PRODUCER;
            } else if (epoch < current[0]) {
                return ErrorCode.PRODUCER_FENCED;
            } else if (epoch == current[0] && known.contains(sequence)) {
                return known.indexOf(sequence) >= known.size() - RETAINED_BATCHES ? null : ErrorCode.DUPLICATE_TOO_OLD;
            } else if (sequence != (epoch == current[0] ? known.size() : 0)) {
                return ErrorCode.OUT_OF_ORDER_SEQUENCE;
            }
            if (epoch > current[0]) {
                known.clear();
                current[0] = epoch;
            }
            known.add(sequence);
            log.add(batch.baseTimestampMillis());
            return null;
        }

        private void recordResult(BatchSend done) {
            long number = RecordBatch.at(done.batch.encoded(), 0).baseTimestampMillis();
            completed.add(number);
            if (done.reply() != null) {
                acknowledged.add(number);
                return;
            }
            assertThat(done.failure().errorCode()).isNotIn(ErrorCode.OUT_OF_ORDER_SEQUENCE, ErrorCode.UNKNOWN_PRODUCER);
            if (!done.failure().isOutcomeUnknown()) {
                definitelyFailed.add(number);
            }
        }
    }

    private void add(int batches) {
        for (int i = 0; i < batches; i++) {
            window.add(batch(1));
        }
    }

    /** Takes all sendable batches and assigns their sequences, as the accumulator does. */
    private List<BatchSend> sendAll() {
        List<BatchSend> sent = new ArrayList<>();
        for (BatchSend send = window.next(); send != null; send = window.next()) {
            if (!send.batch.hasSequence()) {
                sequenceTracker.assignSequence(send.batch);
            }
            sent.add(send);
        }
        return sent;
    }

    private List<BatchSend> pollCompleted() {
        List<BatchSend> pollCompleted = new ArrayList<>();
        for (BatchSend send = window.pollCompleted(); send != null; send = window.pollCompleted()) {
            pollCompleted.add(send);
        }
        return pollCompleted;
    }

    private static ProducerBatch batch(int records) {
        ProducerBatch batch = new ProducerBatch(1024, 0, BatchCompression.NONE, () -> CompressionTypes.ANY, 0);
        for (int i = 0; i < records; i++) {
            batch.tryAppend(ProducerRecord.of("t", Bytes.utf8("x")), 0, 1, (position, failure) -> {});
        }
        return batch;
    }

    /** Returns the batch's epoch and base sequence. */
    private static String sequenceOf(BatchSend send) {
        RecordBatch batch = RecordBatch.at(send.batch.encoded(), 0);
        return batch.producerEpoch() + "/" + batch.baseSequence();
    }

    private static Reply<ProduceResponse> reply() {
        return new Reply<>(ProduceResponse.getDefaultInstance(), 0, false);
    }

    private static MillraceException failure(ErrorCode reason) {
        return new MillraceException(reason, reason.name(), Map.of());
    }
}
