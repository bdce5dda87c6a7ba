package io.millrace.requests.share;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.errors.ApiError;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.v1.Settlement;
import io.millrace.protocol.v1.Settlement.Action;
import java.util.List;
import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class LeaseRenewalsTest {
    private static final SharedPartition PARTITION = new SharedPartition("jobs", 1, 0);
    private static final ApiError EXPIRED = new GroupError.LeaseExpired("g");
    private static final ApiError FAILOVER = new RequestError.CoordinatorUnavailable("it is loading");

    private final LeaseRenewals renewals = new LeaseRenewals(60_000);

    @Test
    void eachLeaseIsRenewedAfterAThirdOfItsOwnDurationUntilTheLimit() {
        renewals.onSent(delivery(30_000, 1, 0), 0);
        renewals.onSent(delivery(90_000, 1, 1), 0);

        assertThat(renew(9_999)).isEmpty();
        assertThat(renew(10_000)).containsExactly("0#1");
        assertThat(renew(19_999)).isEmpty();
        assertThat(renew(59_999)).containsExactly("0#1", "1#1");
        assertThat(renew(90_000)).isEmpty();
        assertThat(renewals.heapBytes()).isZero();
    }

    @Test
    void nothingIsKeptUnlessTheClientAsks() {
        LeaseRenewals off = new LeaseRenewals(0);
        off.onSent(delivery(30_000, 1, 0), 0);
        off.onSettled(settlement(Action.RENEW, 1, 1), List.of(), 30_000, 0);
        assertThat(off.heapBytes()).isZero();
    }

    @Test
    void onlyASettlementOfTheSameDeliveryStopsItsRenewals() {
        renewals.onSent(delivery(30_000, 2, 0, 1, 2, 3), 0);

        renewals.onSettling(settlement(Action.ACKNOWLEDGE, 2, 0), 1);
        renewals.onSettling(settlement(Action.POSTPONE, 0, 1), 1);
        renewals.onSettling(settlement(Action.RELEASE, 1, 2), 1);
        renewals.onSettling(settlement(Action.RENEW, 2, 3), 1);

        assertThat(renew(10_000)).containsExactly("2#2", "3#2");
    }

    @Test
    void renewalIsRepeatedAfterAFailoverButNotAfterARefusal() {
        renewals.onSent(delivery(30_000, 1, 0, 1), 0);
        renewals.nextBatch(10_000);
        renewals.complete(List.of(new SettlementError(0, List.of(0L, 1L), FAILOVER)), FAILOVER::equals);

        assertThat(renew(10_250, new SettlementError(0, List.of(0L), EXPIRED))).containsExactly("0#1", "1#1");
        assertThat(renew(30_000)).containsExactly("1#1");
    }

    @Test
    void lateRefusalDoesNotAffectTheNextDelivery() {
        renewals.onSent(delivery(30_000, 1, 0), 0);
        renewals.nextBatch(10_000);
        renewals.onSettling(settlement(Action.RETURN, 1, 0), 10_000);
        renewals.onSent(delivery(30_000, 1, 0), 10_000);

        renewals.complete(List.of(new SettlementError(0, List.of(0L), EXPIRED)), FAILOVER::equals);

        assertThat(renew(20_000)).containsExactly("0#1");
    }

    @Test
    void acknowledgementRestartsTheLimitOfItsKeyRunOnly() {
        List<Lease> run = LongStream.of(0, 1)
                .mapToObj(offset -> new Lease(new MessageLocation(PARTITION.key(), offset), 1, 0, 0))
                .toList();
        renewals.onSent(new Delivery(PARTITION, run, List.of(), 30_000), 0);
        renewals.onSent(delivery(30_000, 1, 2, 3), 0);

        renewals.onSettling(settlement(Action.ACKNOWLEDGE, 1, 0, 2), 50_000);

        assertThat(renew(109_999)).containsExactly("1#1");
        assertThat(renew(120_000)).isEmpty();
    }

    @Test
    void successfulRenewalByTheClientRestartsTheLimitOrAdoptsTheLease() {
        renewals.onSent(delivery(30_000, 1, 0), 0);

        var failure = new SettlementError(0, List.of(8L), EXPIRED);
        renewals.onSettled(settlement(Action.RENEW, 1, 0, 7, 8), List.of(failure), 600_000, 50_000);

        assertThat(renew(70_000)).containsExactly("0#1", "7#1");
        assertThat(renew(110_000)).isEmpty();
    }

    @Test
    void renewalWithADurationEndsTheRenewalsByTheBroker() {
        renewals.onSent(delivery(30_000, 1, 0, 1), 0);
        List<Settlement> chosen = List.of(settlement(Action.RENEW, 1, 0).get(0).toBuilder()
                .setLeaseMillis(3_600_000)
                .build());

        renewals.onSettling(chosen, 1);
        renewals.onSettled(chosen, List.of(), 30_000, 2);

        assertThat(renew(20_000)).containsExactly("1#1");
    }

    @Test
    void oneBatchOfLimitedSizeIsInFlight() {
        long[] offsets = LongStream.rangeClosed(0, SettlementQueue.OFFSETS_MAX).toArray();
        renewals.onSent(delivery(30_000, 1, offsets), 0);

        assertThat(renewals.nextBatch(10_000).get(0).getOffsetsCount()).isEqualTo(SettlementQueue.OFFSETS_MAX);
        assertThat(renewals.nextBatch(10_000)).isEmpty();
        renewals.complete(List.of(), FAILOVER::equals);
        assertThat(renew(10_000)).hasSize(1);
    }

    /** Completes the renewals that are due, and returns "OFFSET#COUNT" for each. */
    private List<String> renew(long nowMillis, SettlementError... errors) {
        List<Settlement> batch = renewals.nextBatch(nowMillis);
        renewals.complete(List.of(errors), FAILOVER::equals);
        return batch.stream()
                .flatMap(it -> it.getOffsetsList().stream().map(offset -> offset + "#" + it.getDeliveryCount()))
                .toList();
    }

    private static Delivery delivery(int leaseMillis, int count, long... offsets) {
        List<Lease> leases = LongStream.of(offsets)
                .mapToObj(offset -> new Lease(new MessageLocation(PARTITION.key(), offset), count, Lease.NO_KEY_RUN, 0))
                .toList();
        return new Delivery(PARTITION, leases, List.of(), leaseMillis);
    }

    private static List<Settlement> settlement(Action action, int count, long... offsets) {
        return List.of(Settlement.newBuilder()
                .setTopic(PARTITION.topic())
                .setAction(action)
                .setDeliveryCount(count)
                .addAllOffsets(LongStream.of(offsets).boxed().toList())
                .build());
    }
}
