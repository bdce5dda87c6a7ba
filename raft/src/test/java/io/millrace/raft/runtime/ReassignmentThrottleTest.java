package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.PriorityQueue;
import java.util.Random;
import java.util.concurrent.atomic.AtomicLong;
import net.jqwik.api.Example;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;

class ReassignmentThrottleTest {
    private static final int MIB = 1 << 20;

    private record Sending(long atMillis, int member) {}

    private record Sent(long atMillis, int bytes) {}

    @Example
    void firstSenderProceedsImmediatelyAndOthersWaitInOrder() {
        ReassignmentThrottle throttle = new ReassignmentThrottle(() -> 10 * MIB);
        assertThat(throttle.reserve(MIB, 5_000)).isZero();
        assertThat(throttle.reserve(MIB, 5_000)).isEqualTo(100);
        assertThat(throttle.reserve(MIB, 5_000)).isEqualTo(200);
        assertThat(throttle.reserve(MIB, 5_050)).isEqualTo(250);
        assertThat(throttle.reserve(MIB, 6_000)).as("the debt is paid off").isZero();
    }

    @Example
    void unusedBytesAreRefundedAndExtraBytesAreCharged() {
        ReassignmentThrottle throttle = new ReassignmentThrottle(() -> 10 * MIB);
        assertThat(throttle.reserve(MIB, 0)).isZero();
        throttle.refund(MIB);
        assertThat(throttle.reserve(MIB, 0)).isZero();
        throttle.refund(MIB - 5 * MIB);
        assertThat(throttle.reserve(MIB, 0)).isEqualTo(500);
        assertThat(throttle.refundedBytes()).isEqualTo(-3 * MIB);
    }

    @Example
    void unlimitedRateNeverDelays() {
        ReassignmentThrottle throttle = new ReassignmentThrottle(() -> ReassignmentThrottle.UNLIMITED);
        for (int i = 0; i < 1_000; i++) {
            assertThat(throttle.reserve(MIB, i / 100)).isZero();
        }
    }

    @Example
    void idleTimeAccumulatesOnlyASmallBurst() {
        ReassignmentThrottle throttle = new ReassignmentThrottle(() -> 10 * MIB);
        assertThat(throttle.reserve(MIB, 0)).isZero();
        assertThat(throttle.reserve(MIB, 3_600_000)).isZero();
        assertThat(throttle.reserve(MIB, 3_600_000))
                .as("100 ms of burst capacity")
                .isZero();
        assertThat(throttle.reserve(MIB, 3_600_000)).isEqualTo(100);
    }

    @Example
    void rateChangeAppliesToTheNextSend() {
        AtomicLong limit = new AtomicLong(ReassignmentThrottle.UNLIMITED);
        ReassignmentThrottle throttle = new ReassignmentThrottle(limit::get);
        for (int i = 0; i < 100; i++) {
            assertThat(throttle.reserve(MIB, i)).isZero();
            throttle.refund(MIB); // has no effect while the rate is unlimited
        }
        limit.set(10 * MIB);
        assertThat(throttle.reserve(0, 100)).isZero();
        assertThat(throttle.reserve(MIB, 1_000)).isZero();
        assertThat(throttle.reserve(MIB, 1_000)).as("100 ms of burst capacity").isZero();
        assertThat(throttle.reserve(MIB, 1_000)).isEqualTo(100);
        limit.set(20 * MIB);
        assertThat(throttle.reserve(MIB, 1_000)).as("a debt of 2 MiB").isEqualTo(100);
        limit.set(ReassignmentThrottle.UNLIMITED);
        assertThat(throttle.reserve(MIB, 1_000)).isZero();
        limit.set(MIB);
        assertThat(throttle.reserve(MIB, 1_000)).as("the debt was cleared").isZero();
        assertThat(throttle.reserve(MIB, 1_000)).isEqualTo(1_000);
    }

    /**
     * With members that always have data to fetch and timers that fire late, every second stays within the limit and
     * the rate is fully used.
     */
    @Property(tries = 50)
    void rateIsRespectedAndFullyUsedWithAnyNumberOfMembers(@ForAll long seed) {
        Random random = new Random(seed);
        long bytesPerSecond = (1 + random.nextInt(100)) * (long) MIB;
        int members = 1 + random.nextInt(10);
        ReassignmentThrottle throttle = new ReassignmentThrottle(() -> bytesPerSecond);
        PriorityQueue<Sending> queue = new PriorityQueue<>(Comparator.comparingLong(Sending::atMillis));
        List<Sent> sent = new ArrayList<>();
        for (int member = 0; member < members; member++) {
            queue.add(new Sending(throttle.reserve(MIB, 0), member));
        }
        long endMillis = 20_000;
        for (Sending next = queue.remove(); next.atMillis() < endMillis; next = queue.remove()) {
            int bytes = random.nextInt(10) == 0 ? random.nextInt(2 * MIB) : MIB - random.nextInt(1_000);
            sent.add(new Sent(next.atMillis(), bytes));
            throttle.refund(MIB - bytes);
            long waitMillis = throttle.reserve(MIB, next.atMillis());
            queue.add(new Sending(
                    next.atMillis() + waitMillis + (waitMillis == 0 ? 0 : random.nextInt(10)), next.member()));
        }
        long[] perSecond = new long[(int) (endMillis / 1_000)];
        sent.forEach(one -> perSecond[(int) (one.atMillis() / 1_000)] += one.bytes());
        for (long bytes : perSecond) {
            // Allow for the burst capacity, and for one message per member released by another member's refund.
            assertThat(bytes).isLessThanOrEqualTo(bytesPerSecond * 11 / 10 + 2L * MIB * (members + 1));
        }
        long all = sent.stream().mapToLong(Sent::bytes).sum();
        assertThat(all)
                .isBetween(bytesPerSecond * 18, bytesPerSecond * 20 + 3L * MIB * (members + 1) + bytesPerSecond / 10);
    }
}
