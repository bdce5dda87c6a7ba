package io.millrace.node.security.quota;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.protocol.security.Principal;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RateQuotaTest {
    private static final Principal ALICE = Principal.user("alice");
    private static final Principal BOB = Principal.user("bob");
    private static final long LONG_WAIT_MILLIS = 1_000_000;

    private final VirtualQuotas time = new VirtualQuotas();
    private final RateQuota quota = time.quotas().produce();

    private Throttle throttle(Principal principal) {
        return Objects.requireNonNull(quota.of(principal));
    }

    private CompletableFuture<Throttle.Turn> enqueue(Principal principal, long bytes, long waitMillisMax) {
        CompletableFuture<Throttle.Turn> turn = new CompletableFuture<>();
        throttle(principal).enqueue(new Throttle.Waiter(bytes, bytes, waitMillisMax, () -> false, turn));
        return turn;
    }

    private void incurDebtOfSeconds(Principal principal, int seconds) {
        time.setRate(principal, 1_000);
        assertThat(throttle(principal).tryAcquire(1_000L * (seconds + 1))).isTrue();
    }

    @Test
    void principalWithoutQuotaHasNoStateAndNoTimer() {
        time.setRate(BOB, 1_000);

        assertThat(quota.of(ALICE)).isNull();
        assertThat(quota.throttleCount()).isZero();
        assertThat(time.timerCount()).isZero();
    }

    @Test
    void defaultAppliesToEachPrincipalSeparatelyAndOwnLimitWins() {
        time.setRate(Principal.ANY_USER, 1_000);
        time.setConnections(BOB, 1);
        time.setRate(VirtualQuotas.ROOT, 5_000);

        assertThat(throttle(ALICE).tryAcquire(1_000)).isTrue();
        assertThat(throttle(ALICE).tryAcquire(1)).isFalse();
        assertThat(throttle(BOB).tryAcquire(1_000)).isTrue();
        assertThat(throttle(BOB).tryAcquire(1)).isFalse();
        assertThat(throttle(VirtualQuotas.ROOT).bytesPerSecond()).isEqualTo(5_000);
    }

    @Test
    void queueIsAdmittedInOrderAtTheRate() {
        time.setRate(ALICE, 1_000);
        List<Integer> admitted = new ArrayList<>();
        for (int i = 0; i < 1_000; i++) {
            int index = i;
            var _ = enqueue(ALICE, 100, LONG_WAIT_MILLIS).thenRun(() -> admitted.add(index));
        }

        time.advance(10_050);

        assertThat(admitted).isEqualTo(IntStream.range(0, 111).boxed().toList()); // 1 s of burst, 10 s, and 1 in debt
        assertThat(time.delayedNanos.get()).isGreaterThan(TimeUnit.SECONDS.toNanos(400));
    }

    @Test
    void requestLargerThanTheBucketPassesAndIsRepaid() {
        incurDebtOfSeconds(ALICE, 60);
        CompletableFuture<Throttle.Turn> next = enqueue(ALICE, 50_000, LONG_WAIT_MILLIS);

        time.advance(59_990);
        assertThat(next).isNotDone();
        time.advance(20);
        assertThat(next).isCompletedWithValue(new Throttle.Turn(true, 60_001));
    }

    @Test
    void raisedQuotaAppliesToExistingDebt() {
        incurDebtOfSeconds(ALICE, 100);
        CompletableFuture<Throttle.Turn> next = enqueue(ALICE, 1, LONG_WAIT_MILLIS);

        time.setRate(ALICE, 100_000);

        time.advance(900);
        assertThat(next).isNotDone();
        time.advance(200);
        assertThat(next.getNow(null).admitted()).isTrue();
    }

    @Test
    void removedQuotaReleasesTheQueueBeforeNewRequests() {
        incurDebtOfSeconds(ALICE, 100);
        var overtaken = enqueue(ALICE, 1_000_000, LONG_WAIT_MILLIS)
                .thenApply(turn -> throttle(ALICE).tryAcquire(1));
        CompletableFuture<Throttle.Turn> last = enqueue(ALICE, 1_000_000, LONG_WAIT_MILLIS);
        var overtakenWhileStarting = last.thenApply(turn -> throttle(ALICE).tryAcquire(1));

        time.setRate(ALICE, 0);
        assertThat(throttle(ALICE).tryAcquire(1)).isFalse();
        time.advance(50);

        assertThat(last).isCompletedWithValue(new Throttle.Turn(true, 50));
        assertThat(overtaken).isCompletedWithValue(false);
        assertThat(overtakenWhileStarting).isCompletedWithValue(false);
        assertThat(quota.of(ALICE)).isNull();
    }

    @Test
    void loweredQuotaMakesWaitersExpireOnTime() {
        incurDebtOfSeconds(ALICE, 1);
        CompletableFuture<Throttle.Turn> patient = enqueue(ALICE, 1, LONG_WAIT_MILLIS);
        CompletableFuture<Throttle.Turn> impatient = enqueue(ALICE, 1, 2_000);

        time.setRate(ALICE, 10);
        time.advance(2_050);

        assertThat(patient).isNotDone();
        assertThat(impatient.getNow(null).admitted()).isFalse();
    }

    @Test
    void cancellationAndShutdownEndTheWaitAndFreeTheMemory() {
        incurDebtOfSeconds(ALICE, 100);
        AtomicBoolean cancelled = new AtomicBoolean();
        CompletableFuture<Throttle.Turn> first = new CompletableFuture<>();
        throttle(ALICE).enqueue(new Throttle.Waiter(1, 500, LONG_WAIT_MILLIS, cancelled::get, first));
        CompletableFuture<Throttle.Turn> second = enqueue(ALICE, 7, LONG_WAIT_MILLIS);

        cancelled.set(true);
        time.advance(50);
        assertThat(first.getNow(null).admitted()).isFalse();
        assertThat(time.quotas().delayed().used()).isEqualTo(7);

        time.quotas().stop();
        time.advance(50);
        assertThat(second.getNow(null).admitted()).isFalse();
        assertThat(time.quotas().delayed().used()).isZero();
    }

    @Test
    void fullQueueLeavesMemoryForOtherPrincipals() {
        incurDebtOfSeconds(ALICE, 100);
        incurDebtOfSeconds(BOB, 100);

        assertThatThrownBy(() -> IntStream.range(0, 64).forEach(i -> {
                    var _ = enqueue(ALICE, 1 << 20, LONG_WAIT_MILLIS);
                }))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error())
                                .isEqualTo(new RequestError.QuotaExceeded("produce_bytes_per_second", 1_000, 2_000)));

        assertThat(time.quotas().delayed().used()).isLessThanOrEqualTo(VirtualQuotas.MEMORY_BYTES / 4 * 3);
        assertThat(enqueue(BOB, 1 << 20, LONG_WAIT_MILLIS)).isNotDone();
    }

    @Test
    void stateExpiresOnlyAfterTheDebtIsRepaid() {
        incurDebtOfSeconds(ALICE, 100);
        incurDebtOfSeconds(BOB, 1);

        time.advance(90_000);
        assertThat(quota.throttleCount()).isOne();
        assertThat(throttle(ALICE).tryAcquire(1)).isFalse();

        time.advance(30_000);
        assertThat(quota.throttleCount()).isZero();
        assertThat(time.timerCount()).isZero();
    }

    @Test
    void numberOfPrincipalsIsBounded() {
        time.setRate(Principal.ANY_USER, 1_000);
        IntStream.range(0, RateQuota.PRINCIPALS_MAX).forEach(i -> throttle(Principal.user("user-" + i)));

        assertThatThrownBy(() -> throttle(ALICE)).hasMessageContaining("Overloaded");
    }

    @Test
    void ratesAboveOneBytePerNanosecondWork() {
        time.setRate(ALICE, 4_000_000_000L);
        assertThat(throttle(ALICE).tryAcquire(12_000_000_000L)).isTrue();
        assertThat(throttle(ALICE).expectedWaitMillis()).isEqualTo(2_000);

        time.setRate(ALICE, Long.MAX_VALUE);
        throttle(ALICE);
        time.advance(3_000);
        assertThat(throttle(ALICE).tryAcquire(1)).isTrue();
    }
}
