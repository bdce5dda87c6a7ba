package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.ApiError;
import io.millrace.errors.ApiException;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.requests.memory.StateAllowance;
import io.millrace.requests.request.NamedPartition;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

class SequenceGapsTest {
    private static final ApiError OVERLOADED = new RequestError.Overloaded("the queue", 1);
    private static final ApiError OUT_OF_ORDER = new RecordError.OutOfOrderSequence("orders", 0, 7, 1, 0);

    private final Capacity state = new Capacity("state", 1 << 20);
    private final SequenceGaps gaps = new SequenceGaps(new StateAllowance(state, () -> Owner.NONE));
    private final List<SequencePolicy> policies = new ArrayList<>();

    /** Returns the error that is reported for a batch with this outcome, which is null for a success. */
    private Optional<ApiError> reported(int partition, int epoch, int sequence, @Nullable ApiError outcome) {
        RecordBatchBuilder batch = new RecordBatchBuilder(1_000).producer(7, (short) epoch, sequence);
        assertThat(batch.tryAppend(0, null, null, List.of())).isTrue();
        return gaps.track(new NamedPartition("orders", partition), batch.build(), policy -> {
                    policies.add(policy);
                    if (outcome != null) {
                        throw outcome.asException();
                    }
                    return CompletableFuture.completedFuture(Optional.<ApiError>empty());
                })
                .exceptionally(thrown -> Optional.of(((ApiException) ApiException.unwrap(thrown)).error()))
                .toCompletableFuture()
                .join();
    }

    @Test
    void everyFailureCoversOneRoundOfSuccessors() {
        for (int round = 0; round < 3; round++) {
            reported(0, 0, Integer.MAX_VALUE, OVERLOADED); // the successors wrap around
            for (int sequence = 0; sequence < SequenceGaps.SUCCESSORS_MAX; sequence++) {
                assertThat(reported(0, 0, sequence, OUT_OF_ORDER)).hasValue(OVERLOADED);
            }
        }
        assertThat(reported(0, 0, 0, OUT_OF_ORDER))
                .as("after the producer has given up")
                .hasValue(OUT_OF_ORDER);
    }

    @Test
    void otherPartitionsEpochsAndTheFailedBatchItselfAreNotCovered() {
        reported(0, 0, 5, OVERLOADED);
        assertThat(reported(1, 0, 6, OUT_OF_ORDER)).hasValue(OUT_OF_ORDER);
        assertThat(reported(0, 1, 6, OUT_OF_ORDER)).hasValue(OUT_OF_ORDER);
        reported(0, 0, 5, OVERLOADED);
        assertThat(reported(0, 0, 5, OUT_OF_ORDER)).hasValue(OUT_OF_ORDER);
    }

    @Test
    void gapOutlivesEarlierBatchesAndEndsWhenItIsFilled() {
        reported(0, 0, 5, OVERLOADED);
        reported(0, 0, 4, null);
        assertThat(reported(0, 0, 6, OUT_OF_ORDER)).hasValue(OVERLOADED);
        reported(0, 0, 5, null);
        assertThat(reported(0, 0, 7, OUT_OF_ORDER)).hasValue(OUT_OF_ORDER);
    }

    @Test
    void permanentFailureIsNotRepeated() {
        reported(0, 0, 5, new RecordError.MessageTooLarge("record 0", 2, 1));
        assertThat(reported(0, 0, 6, OUT_OF_ORDER)).hasValue(OUT_OF_ORDER);
    }

    @Test
    void unknownProducerResumesOnlyAfterGivingUpOnAFailedBatch() {
        reported(0, 0, 5, new RecordError.MessageTooLarge("record 0", 2, 1));
        for (int attempt = 0; attempt <= SequenceGaps.SUCCESSORS_MAX; attempt++) {
            reported(0, 0, 6, new RecordError.UnknownProducer("orders", 0, 7));
        }
        reported(0, 0, 6, null);

        assertThat(policies).startsWith(SequencePolicy.KAFKA_RESUME).endsWith(SequencePolicy.KAFKA_RESUME);
        assertThat(policies.subList(1, policies.size() - 1)).containsOnly(SequencePolicy.KAFKA);
    }

    @Test
    void unknownProducerDoesNotResumeBehindABatchInFlight() {
        RecordBatchBuilder batch = new RecordBatchBuilder(1_000).producer(7, (short) 0, 0);
        assertThat(batch.tryAppend(0, null, null, List.of())).isTrue();
        CompletableFuture<String> first = new CompletableFuture<>();
        var _ = gaps.track(new NamedPartition("orders", 0), batch.build(), policy -> first);

        reported(0, 0, 1, OVERLOADED);
        first.cancel(false);
        reported(0, 0, 1, OVERLOADED);

        assertThat(policies).containsOnly(SequencePolicy.KAFKA);
    }

    @Test
    void onlyRetriesResumeAfterAGapWasEvicted() {
        for (int partition = 0; partition <= 1_000; partition++) {
            reported(partition, 0, 0, OVERLOADED);
        }
        reported(0, 0, 1, new RecordError.UnknownProducer("orders", 0, 7));
        reported(0, 0, 1, null);

        assertThat(policies).endsWith(SequencePolicy.KAFKA, SequencePolicy.KAFKA_RESUME);
    }

    @Test
    void gapsCountAgainstTheLimitOfTheBroker() {
        state.add(Owner.NONE, state.limit() - SequenceGaps.GAP_BYTES);
        reported(0, 0, 0, OVERLOADED);
        reported(1, 0, 0, OVERLOADED);

        assertThat(reported(1, 0, 1, OUT_OF_ORDER)).hasValue(OUT_OF_ORDER);
        assertThat(policies).as("an untracked gap must not be skipped").endsWith(SequencePolicy.KAFKA);
        reported(0, 0, 0, null);
        assertThat(state.available(Owner.NONE)).isEqualTo(SequenceGaps.GAP_BYTES);
    }
}
