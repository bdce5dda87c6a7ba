package io.millrace.client.internal.network;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import net.jqwik.api.constraints.IntRange;
import org.junit.jupiter.api.Test;

class RetryPolicyTest {
    private static final RetryPolicy WITHOUT_JITTER = new RetryPolicy(Duration.ofMillis(10), Duration.ofMillis(100), 0);

    @Test
    void backoffDoublesUpToTheMaximum() {
        assertThat(WITHOUT_JITTER.backoff(1, new Random())).isEqualTo(Duration.ofMillis(10));
        assertThat(WITHOUT_JITTER.backoff(3, new Random())).isEqualTo(Duration.ofMillis(40));
        assertThat(WITHOUT_JITTER.backoff(Integer.MAX_VALUE, new Random())).isEqualTo(Duration.ofMillis(100));
    }

    @Property
    void jitterShortensTheBackoffByAtMostItsFraction(
            @ForAll @IntRange(min = 1, max = 100) int failures, @ForAll long seed) {
        RetryPolicy policy = new RetryPolicy(Duration.ofMillis(10), Duration.ofMillis(100), 0.5);
        Duration longest = WITHOUT_JITTER.backoff(failures, new Random(seed));
        assertThat(policy.backoff(failures, new Random(seed))).isBetween(longest.dividedBy(2), longest);
    }

    @Test
    void onlyIdempotentRequestsAreRetriedAfterAnUnknownOutcome() {
        assertThat(delay(ErrorCode.CONNECTION_LOST, 1, true)).isPresent();
        assertThat(delay(ErrorCode.CONNECTION_LOST, 1, false)).isEmpty();
        assertThat(delay(ErrorCode.NO_LEADER, 1, false)).isPresent();
        assertThat(delay(ErrorCode.NOT_ENOUGH_REPLICAS, 1, false)).isPresent();
    }

    @Test
    void permanentErrorsAreNotRetried() {
        assertThat(delay(ErrorCode.CORRUPT_BATCH, 1, true)).isEmpty();
        assertThat(delay(ErrorCode.INTERNAL_ERROR, 1, true)).isEmpty();
    }

    @Test
    void replicaFailureIsRetriedWhileTimeRemains() {
        assertThat(delay(ErrorCode.REPLICA_FAILED, 1, true)).isPresent();
    }

    @Test
    void unknownTopicIsTriedThreeTimes() {
        assertThat(delay(ErrorCode.UNKNOWN_TOPIC, 2, true)).isPresent();
        assertThat(delay(ErrorCode.UNKNOWN_TOPIC, 3, true)).isEmpty();
        assertThat(RetryRules.delayBeforeRetry(
                        WITHOUT_JITTER,
                        new MillraceException(ErrorCode.UNKNOWN_TOPIC, "x", Map.of()),
                        9,
                        1,
                        false,
                        true,
                        Duration.ofSeconds(30),
                        new Random()))
                .as("the earlier failures had other error codes")
                .isPresent();
    }

    @Test
    void noRetryIfTheDelayExceedsTheRemainingTime() {
        MillraceException overloaded =
                new MillraceException(ErrorCode.OVERLOADED, "full", Map.of(), false, Duration.ofSeconds(5), null);
        assertThat(RetryRules.delayBeforeRetry(
                        WITHOUT_JITTER, overloaded, 1, 1, false, true, Duration.ofSeconds(6), new Random()))
                .contains(Duration.ofSeconds(5));
        assertThat(RetryRules.delayBeforeRetry(
                        WITHOUT_JITTER, overloaded, 1, 1, false, true, Duration.ofSeconds(4), new Random()))
                .isEmpty();
    }

    @Test
    void outOfRangeSettingsAreRejected() {
        assertThatThrownBy(() -> new RetryPolicy(Duration.ZERO, Duration.ofMillis(1), 0))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> new RetryPolicy(Duration.ofMillis(2), Duration.ofMillis(1), 0))
                .isInstanceOf(IllegalArgumentException.class);
        assertThatThrownBy(() -> new RetryPolicy(Duration.ofMillis(1), Duration.ofMillis(1), 1.5))
                .isInstanceOf(IllegalArgumentException.class);
    }

    private static Optional<Duration> delay(ErrorCode reason, int failures, boolean repeatable) {
        return RetryRules.delayBeforeRetry(
                WITHOUT_JITTER,
                new MillraceException(reason, "x", Map.of()),
                failures,
                failures,
                false,
                repeatable,
                Duration.ofSeconds(30),
                new Random());
    }
}
