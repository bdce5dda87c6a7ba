package io.millrace.broker.grpc;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AnswerMemoryTest {
    private static final int MIB = 1 << 20;
    private static final long BYTES_MAX = 128 * MIB;

    private final AnswerMemory memory = new AnswerMemory(() -> BYTES_MAX);

    /** Reserves responses that are never sent, until the connection is at its limit. */
    private long takeAllThereIs(String connection) {
        AnswerMemory.Account account = memory.open(connection);
        long taken = 0;
        while (true) {
            try {
                taken += account.room().reserve(MIB);
            } catch (FailureException e) {
                assertThat(e.failure()).isInstanceOf(Failure.Overloaded.class);
                return taken;
            }
        }
    }

    @Test
    void stalledConnectionsLeaveMemoryForNewOnes() {
        for (int connections = 1; connections <= 20; connections++) {
            long free = BYTES_MAX - memory.bytes();
            assertThat(takeAllThereIs("connection " + connections)).isBetween(free / 10, free / 8);
        }
        assertThat(memory.open("one more").room().reserve(MIB)).isEqualTo(MIB);
    }

    @Test
    void idleConnectionMayUseAllFreeMemoryForOneResponse() {
        memory.open("a").room().fill(BYTES_MAX - 2 * MIB);
        memory.open("b").room().fill(2 * MIB);
        assertThatThrownBy(() -> memory.open("c").room().fill(1)).isInstanceOf(FailureException.class);
    }

    @Test
    void reservationsShrinkBeforeTheyAreRejected() {
        AnswerMemory.Account account = memory.open("a");
        List<Integer> granted = IntStream.range(0, 20)
                .map(i -> account.room().reserve(MIB))
                .boxed()
                .toList();
        assertThat(granted.subList(0, 8)).containsOnly(MIB);
        assertThat(granted.get(19)).isBetween(16 * 1024, MIB / 4);
    }

    @Test
    void reservationIsResizedToActualSizeAndReleased() {
        AnswerMemory.Account account = memory.open("a");
        AnswerMemory.Room room = account.room();
        room.reserve(MIB);
        room.fill(1_000);
        assertThat(memory.bytes()).isEqualTo(1_000);
        room.fill(3 * MIB);
        assertThat(memory.bytes()).isEqualTo(3 * MIB);
        room.fill(BYTES_MAX / 2); // its connection holds nothing else
        assertThatThrownBy(() -> room.fill(BYTES_MAX + 1)).isInstanceOf(FailureException.class);
        AnswerMemory.Room another = account.room();
        assertThatThrownBy(() -> another.fill(BYTES_MAX / 4)).isInstanceOf(FailureException.class);
        room.release();
        room.release();
        assertThat(memory.bytes()).isZero();
    }

    @Test
    void closedAccountReleasesMemoryAndIgnoresLaterReservations() {
        AnswerMemory.Account ended = memory.open("a");
        AnswerMemory.Room read = ended.room();
        read.reserve(MIB);
        AnswerMemory.Room other = memory.open("a").room();
        other.reserve(MIB);
        ended.close();
        ended.close();
        assertThat(memory.bytes()).isEqualTo(MIB);
        read.fill(2 * MIB);
        ended.room().reserve(MIB);
        read.release();
        assertThat(memory.bytes()).isEqualTo(MIB);
        other.release();
        assertThat(memory.bytes()).isZero();
    }

    @Test
    void totalMatchesReservationsUnderRandomOperations() {
        for (int seed = 0; seed < 50; seed++) {
            Random random = new Random(seed);
            List<AnswerMemory.Account> accounts = IntStream.range(0, 5)
                    .mapToObj(i -> memory.open("connection " + i % 3))
                    .toList();
            List<AnswerMemory.Room> rooms = new ArrayList<>();
            for (int step = 0; step < 2_000; step++) {
                AnswerMemory.Room room = accounts.get(random.nextInt(5)).room();
                rooms.add(room);
                try {
                    room.reserve(1 + random.nextInt(MIB));
                    rooms.get(random.nextInt(rooms.size())).fill(random.nextInt(2 * MIB));
                } catch (FailureException e) {
                    rooms.remove(random.nextInt(rooms.size())).release();
                }
                assertThat(memory.bytes()).as("seed %d", seed).isBetween(0L, BYTES_MAX);
            }
            accounts.get(0).close();
            rooms.forEach(AnswerMemory.Room::release);
            assertThat(memory.bytes()).as("seed %d", seed).isZero();
        }
    }
}
