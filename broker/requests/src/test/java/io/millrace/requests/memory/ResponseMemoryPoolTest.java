package io.millrace.requests.memory;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiException;
import io.millrace.node.error.RequestError;
import io.millrace.node.security.authentication.ManualAuthenticator;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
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
                reserved += account.newReservation().reserve(MIB);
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
        assertThat(memory.open("one more").newReservation().reserve(MIB)).isEqualTo(MIB);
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
                .map(i -> account.newReservation().reserve(MIB))
                .boxed()
                .toList();
        assertThat(granted.subList(0, 8)).containsOnly(MIB);
        assertThat(granted.get(19)).isBetween(16 * 1024, MIB / 4);
    }

    @Test
    void reservationIsResizedToActualSizeAndReleased() {
        ResponseMemoryPool.Account account = memory.open("a");
        ResponseMemoryPool.Reservation reservation = account.newReservation();
        reservation.reserve(MIB);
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
        read.reserve(MIB);
        ResponseMemoryPool.Reservation other = memory.open("a").newReservation();
        other.reserve(MIB);
        closed.close();
        closed.close();
        assertThat(memory.bytes()).isEqualTo(MIB);
        read.resize(2 * MIB);
        closed.newReservation().reserve(MIB);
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
                    reservation.reserve(1 + random.nextInt(MIB));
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
    void principalWithManyConnectionsLeavesHalfOfTheMemory() {
        ResponseMemoryPool pool = new ResponseMemoryPool(() -> BYTES_MAX, principal -> Owner.of(principal, false));
        ManualAuthenticator session = new ManualAuthenticator();
        List<ResponseMemoryPool.Account> accounts = IntStream.range(0, 128)
                .mapToObj(port -> pool.open(RequestContext.of(session, new ConnectionId(new InetSocketAddress(port)))))
                .toList();

        assertThatThrownBy(() ->
                        accounts.forEach(account -> account.newReservation().resize(MIB)))
                .isInstanceOf(ApiException.class);
        assertThat(pool.bytes()).isEqualTo(BYTES_MAX / 2);
        session.user = "bob";
        assertThat(accounts.get(127).newReservation().reserve(MIB)).isEqualTo(MIB);

        accounts.forEach(ResponseMemoryPool.Account::close);
        assertThat(pool.capacity().usage().fraction()).isZero();
    }

    @Test
    void onePrincipalMakesMemoryScarceAndItsOnlyResponseMayExceedItsShare() {
        var shared = new ResponseMemoryPool(() -> MIB, principal -> Owner.ofAccount("User:eve"));
        ResponseMemoryPool.Reservation only = shared.open("a").newReservation();
        only.reserve(MIB);
        assertThat(shared.isScarce()).isFalse();
        only.resize(MIB / 2);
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
}
