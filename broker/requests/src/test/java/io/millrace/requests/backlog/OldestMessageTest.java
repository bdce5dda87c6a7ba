package io.millrace.requests.backlog;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.requests.backlog.OldestMessage.Candidate;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class OldestMessageTest {
    private static final long NOW = 10_000;
    private int reads;

    private Candidate withAge(long millis) {
        return new Candidate(millis, () -> {
            reads++;
            return CompletableFuture.completedFuture(OptionalLong.of(NOW - millis));
        });
    }

    private static String ageOf(List<Candidate> candidates) {
        var age = OldestMessage.find(candidates, NOW).toCompletableFuture().join();
        return (age.isLowerBound() ? ">=" : "")
                + (age.millis().isPresent() ? age.millis().getAsLong() : "none");
    }

    @Test
    void returnsTheHighestAgeAndNeverANegativeOne() {
        assertThat(ageOf(List.of())).isEqualTo("none");
        assertThat(ageOf(List.of(withAge(3), withAge(7)))).isEqualTo("7");
        assertThat(ageOf(List.of(withAge(-3)))).isEqualTo("0");
    }

    @Test
    void readsOnlyThePartitionsThatAreFurthestBehind() {
        assertThat(ageOf(LongStream.range(0, 2000).mapToObj(this::withAge).toList()))
                .isEqualTo(">=1999");
        assertThat(reads).isEqualTo(OldestMessage.READS_MAX);
    }

    @Test
    void failedReadGivesALowerBound() {
        var failing = new Candidate(9, () -> CompletableFuture.failedFuture(new IllegalStateException()));

        assertThat(ageOf(List.of(failing, withAge(3)))).isEqualTo(">=3");
    }

    @Test
    void readWithoutRecordsIsConclusiveOnlyAtTheEndOfTheLog() {
        assertThat(OldestMessage.timestampOf(new ReadResult(List.of(), List.of(), 5, 0, 5, false)))
                .isEmpty();
        assertThatThrownBy(() -> OldestMessage.timestampOf(new ReadResult(List.of(), List.of(), 4, 0, 5, false)))
                .isInstanceOf(NoSuchElementException.class);
    }
}
