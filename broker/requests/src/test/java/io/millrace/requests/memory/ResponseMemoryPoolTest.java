package io.millrace.requests.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.common.memory.InFlightKind;
import io.millrace.common.memory.MemoryPool;
import io.millrace.errors.ApiException;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.authentication.ManualAuthenticator;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ResponseMemoryPoolTest {
    private static final int MIB = 1 << 20;
    private static final long BYTES_MAX = 128 * MIB;

    private final ResponseMemoryPool memory = new ResponseMemoryPool(() -> BYTES_MAX);

    /** Reserves responses that are never sent, until the connection is at its limit. */
    private long reserveUntilRejected(String connection) {
        ResponseMemoryPool.Account account = memory.open(connection);
        long reserved = 0;
        while (true) {
            try {
                reserved += reserve(account.newReservation(), MIB);
            } catch (ApiException e) {
                assertThat(e.error()).isInstanceOf(RequestError.Overloaded.class);
                return reserved;
            }
        }
    }

    @Test
    void stalledConnectionsLeaveMemoryForNewOnes() {
        for (int connections = 1; connections <= 20; connections++) {
            long free = BYTES_MAX - memory.bytes();
            assertThat(reserveUntilRejected("connection " + connections)).isBetween(free / 10, free / 8);
        }
        assertThat(reserve(memory.open("one more").newReservation(), MIB)).isEqualTo(MIB);
    }

    @Test
    void idleConnectionMayUseAllFreeMemoryForOneResponse() {
        memory.open("a").newReservation().resize(BYTES_MAX - 2 * MIB);
        memory.open("b").newReservation().resize(2 * MIB);
        assertThatThrownBy(() -> memory.open("c").newReservation().resize(1)).isInstanceOf(ApiException.class);
    }

    @Test
    void reservationsShrinkBeforeTheyAreRejected() {
        ResponseMemoryPool.Account account = memory.open("a");
        List<Integer> granted = IntStream.range(0, 20)
                .map(i -> reserve(account.newReservation(), MIB))
                .boxed()
                .toList();
        assertThat(granted.subList(0, 8)).containsOnly(MIB);
        assertThat(granted.get(19)).isBetween(16 * 1024, MIB / 4);
    }

    @Test
    void reservationIsResizedToActualSizeAndReleased() {
        ResponseMemoryPool.Account account = memory.open("a");
        ResponseMemoryPool.Reservation reservation = account.newReservation();
        reserve(reservation, MIB);
        reservation.resize(1_000);
        assertThat(memory.bytes()).isEqualTo(1_000);
        reservation.resize(3 * MIB);
        assertThat(memory.bytes()).isEqualTo(3 * MIB);
        reservation.resize(BYTES_MAX / 2); // its connection holds nothing else
        assertThatThrownBy(() -> reservation.resize(BYTES_MAX + 1)).isInstanceOf(ApiException.class);
        ResponseMemoryPool.Reservation another = account.newReservation();
        assertThatThrownBy(() -> another.resize(BYTES_MAX / 4)).isInstanceOf(ApiException.class);
        reservation.release();
        reservation.release();
        assertThat(memory.bytes()).isZero();
    }

    @Test
    void closedAccountReleasesMemoryAndIgnoresLaterReservations() {
        ResponseMemoryPool.Account closed = memory.open("a");
        ResponseMemoryPool.Reservation read = closed.newReservation();
        reserve(read, MIB);
        ResponseMemoryPool.Reservation other = memory.open("a").newReservation();
        reserve(other, MIB);
        closed.close();
        closed.close();
        assertThat(memory.bytes()).isEqualTo(MIB);
        read.resize(2 * MIB);
        reserve(closed.newReservation(), MIB);
        read.release();
        assertThat(memory.bytes()).isEqualTo(MIB);
        other.release();
        assertThat(memory.bytes()).isZero();
    }

    @Test
    void totalMatchesReservationsUnderRandomOperations() {
        for (int seed = 0; seed < 50; seed++) {
            Random random = new Random(seed);
            List<ResponseMemoryPool.Account> accounts = IntStream.range(0, 5)
                    .mapToObj(i -> memory.open("connection " + i % 3))
                    .toList();
            List<ResponseMemoryPool.Reservation> reservations = new ArrayList<>();
            for (int step = 0; step < 2_000; step++) {
                ResponseMemoryPool.Reservation reservation =
                        accounts.get(random.nextInt(5)).newReservation();
                reservations.add(reservation);
                try {
                    reserve(reservation, 1 + random.nextInt(MIB));
                    reservations.get(random.nextInt(reservations.size())).resize(random.nextInt(2 * MIB));
                } catch (ApiException e) {
                    reservations.remove(random.nextInt(reservations.size())).release();
                }
                assertThat(memory.bytes()).as("seed %d", seed).isBetween(0L, BYTES_MAX);
            }
            accounts.get(0).close();
            reservations.forEach(ResponseMemoryPool.Reservation::release);
            assertThat(memory.bytes()).as("seed %d", seed).isZero();
        }
    }

    @Test
    void principalWithManyConnectionsLeavesATenthOfTheMemory() {
        ResponseMemoryPool pool = new ResponseMemoryPool(() -> BYTES_MAX, principal -> Owner.of(principal, false));
        ManualAuthenticator session = new ManualAuthenticator();
        List<ResponseMemoryPool.Account> accounts = IntStream.range(0, 128)
                .mapToObj(port -> pool.open(RequestContext.of(session, new ConnectionId(new InetSocketAddress(port)))))
                .toList();

        assertThatThrownBy(() ->
                        accounts.forEach(account -> account.newReservation().resize(MIB)))
                .isInstanceOf(ApiException.class);
        assertThat(pool.bytes()).isEqualTo(115L * MIB);
        session.user = "bob";
        assertThat(reserve(accounts.get(127).newReservation(), MIB)).isEqualTo(MIB);

        accounts.forEach(ResponseMemoryPool.Account::close);
        assertThat(pool.usage().fraction()).isZero();
    }

    @Test
    void onePrincipalMakesMemoryScarceAndItsOnlyResponseMayExceedItsShare() {
        var shared = new ResponseMemoryPool(() -> MIB, principal -> Owner.ofAccount("User:eve"));
        ResponseMemoryPool.Reservation only = shared.open("a").newReservation();
        reserve(only, MIB);
        assertThat(shared.isScarce()).isFalse();
        only.resize(MIB / 2 + 1);
        assertThat(shared.isScarce()).isTrue();
        only.resize(MIB - 1);
        assertThatThrownBy(() -> shared.open("b").newReservation().resize(1)).isInstanceOf(ApiException.class);
    }

    @Test
    void largeBatchCompletesWhileOtherFetchesHoldTheConnectionsShare() {
        ResponseMemoryPool.Account account = memory.open("busy");
        reserveUntilRejected("busy");

        account.newReservation().resize(15 * MIB);

        assertThatThrownBy(() -> account.newReservation().resize(15 * MIB)).isInstanceOf(ApiException.class);
    }

    private static int reserve(ResponseMemoryPool.Reservation reservation, int requested) {
        int granted = reservation.advisedBytes(requested);
        if (!reservation.tryReserve(granted)) {
            throw reservation.overloaded();
        }
        return granted;
    }

    private static CompletableFuture<Boolean> await(ResponseMemoryPool.Account account, long bytes) {
        return account.newReservation().await(bytes, 1_000, Long.MAX_VALUE).toCompletableFuture();
    }

    @Test
    void smallReadsDoNotOvertakeALargeOneThatWaits() {
        ResponseMemoryPool.Reservation sending = memory.open("a").newReservation();
        sending.resize(110 * MIB);
        var large = await(memory.open("b"), 15 * MIB);
        var small = await(memory.open("c"), 1);
        assertThat(List.of(large, small)).noneMatch(CompletableFuture::isDone);
        assertThat(memory.isExhausted()).isTrue();

        sending.release();

        assertThat(List.of(large, small)).allMatch(wait -> wait.getNow(false));
        assertThat(memory.bytes()).isEqualTo(15 * MIB + 1);
        assertThat(memory.isExhausted()).isFalse();
    }

    @Test
    void waitsOfAStalledConnectionAreBoundedAndDelayNoOtherOne() {
        reserveUntilRejected("stalled");
        ResponseMemoryPool.Account stalled = memory.open("stalled");
        var first = stalled.newReservation().await(MIB, memory.connectionState().limit() / 4, Long.MAX_VALUE);

        assertThat(await(stalled, MIB)).isCompletedExceptionally();
        assertThat(await(memory.open("other"), MIB)).isCompletedWithValue(true);
        assertThat(memory.isExhausted()).isFalse();
        stalled.close();
        assertThat(first).isCancelled();
        assertThat(memory.connectionState().used()).isZero();
    }

    @Test
    void readThatWaitsForTheMemoryOfRequestsContinuesWhenTheyEnd() {
        MemoryPool inFlight = new MemoryPool("in_flight_bytes", 100 * MIB);
        var shared = new ResponseMemoryPool(
                inFlight, () -> Capacity.NO_LIMIT, principal -> Owner.NONE, memory.connectionState());
        InFlightKind requests = InFlightKind.requests(inFlight);
        requests.add(MemoryPool.EXEMPT, 90 * MIB);

        assertThat(await(shared.open("a"), 18 * MIB)).isCompletedWithValue(true);
        var second = await(shared.open("b"), 18 * MIB);
        assertThat(second).isNotDone();
        requests.add(MemoryPool.EXEMPT, -90 * MIB);

        assertThat(second.join()).isTrue();
        assertThat(inFlight.used()).isEqualTo(36 * MIB);
    }

    @Test
    void expiredWaitLeavesTheQueue() {
        memory.open("a").newReservation().resize(BYTES_MAX);

        assertThat(memory.open("b")
                        .newReservation()
                        .await(1, 1, 0)
                        .toCompletableFuture()
                        .join())
                .isFalse();
        assertThat(memory.waitingReads()).isZero();
    }

    @Test
    void stateOfAllConnectionsHasOneLimitAndEndsWithItsConnection() {
        ResponseMemoryPool.Account first = memory.open("a");
        assertThat(first.state().tryAdd(memory.connectionState().limit())).isTrue();
        assertThat(memory.open("b").state().tryAdd(1)).isFalse();

        first.close();
        first.state().release(1);
        assertThat(first.state().tryAdd(1)).isFalse();
        assertThat(memory.connectionState().used()).isZero();
    }
}
