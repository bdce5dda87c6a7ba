package io.millrace.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.ReservedAddresses;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SendQueueTest {
    private static final List<GroupKey> SUBQUEUES =
            List.of(new GroupKey(0, 0), ReservedAddresses.ACTORS, PeerFixtures.GROUP);

    private static final long BUDGET_BYTES = 256L << 20;
    private static final byte[] APPEND = new byte[1 << 20];

    private final SendBudget budget = new SendBudget(BUDGET_BYTES);
    private final SendQueue queue = new SendQueue(budget);
    private final ByteBuf sent = Unpooled.buffer();

    @Test
    void backlogDelaysOtherSubqueuesByOneTurn() {
        for (int i = 0; i < 10; i++) {
            add(2, new byte[200_000]);
        }
        drain(1_000);
        add(0, new byte[1]);
        add(1, new byte[2]);
        assertThat(SUBQUEUES.stream().map(queue::bytes)).containsExactly(6L, 7L, 2_000_050L);
        assertThat(drainFrames()).extracting(frame -> (int) frame.get(0)).startsWith(2, 0, 1, 2);
    }

    @Test
    void framesStayIntactAndInOrderWithinEachSubqueue() {
        Random random = new Random(1);
        List<ByteBuffer> added = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            byte[] body = new byte[random.nextInt(random.nextBoolean() ? 3 : 50_000)];
            random.nextBytes(body);
            added.add(add(random.nextInt(SUBQUEUES.size()), body));
            drain(random.nextInt(random.nextBoolean() ? 8 : 40_000));
        }
        Comparator<ByteBuffer> bySubqueue = Comparator.comparingInt(frame -> frame.get(0));
        assertThat(drainFrames().stream().sorted(bySubqueue).toList())
                .isEqualTo(added.stream().sorted(bySubqueue).toList());
        assertThat(SUBQUEUES.stream().map(queue::bytes)).containsOnly(0L);
        assertThat(budget.bytes()).isZero();
    }

    @Test
    void stalledRackLeavesSpaceForHealthyPeersAndReturnsItsBytes() {
        List<SendQueue> stalled =
                Stream.generate(() -> new SendQueue(budget)).limit(33).toList();
        for (int tick = 0; tick < 100; tick++) {
            for (SendQueue each : stalled) {
                fill(each, PeerFixtures.GROUP, 1);
                each.onTick();
            }
        }
        assertThat(budget.bytes()).isBetween(BUDGET_BYTES / 2, BUDGET_BYTES / 2 + APPEND.length);

        fill(queue, PeerFixtures.GROUP, 1_000);
        assertThat(queue.bytes()).isGreaterThanOrEqualTo(BUDGET_BYTES / 4);
        fill(queue, SUBQUEUES.get(0), 1_000);
        assertThat(queue.bytes(SUBQUEUES.get(0))).isGreaterThanOrEqualTo(BUDGET_BYTES / 8);
        assertThat(budget.bytes()).isLessThan(BUDGET_BYTES);
        assertThat(new SendQueue(budget).admits(PeerFixtures.GROUP, true))
                .as("an empty subqueue")
                .isTrue();

        stalled.forEach(SendQueue::close);
        fill(stalled.get(0), SUBQUEUES.get(0), 1);
        assertThat(budget.bytes()).isEqualTo(queue.bytes());
    }

    private static void fill(SendQueue to, GroupKey group, int framesMax) {
        for (int i = 0; i < framesMax && to.admits(group, !group.isMetadata()); i++) {
            to.add(group, List.of(ByteBuffer.wrap(APPEND)));
        }
    }

    /** Queues a frame that starts with the number of its subqueue, and returns a copy. */
    private ByteBuffer add(int subqueue, byte[] body) {
        List<ByteBuffer> parts = List.of(ByteBuffer.wrap(new byte[] {(byte) subqueue}), ByteBuffer.wrap(body));
        queue.add(
                SUBQUEUES.get(subqueue),
                parts.stream().map(ByteBuffer::duplicate).toList());
        return PeerFixtures.concat(parts);
    }

    private void drain(int bytesMax) {
        ByteBuf buffer = Unpooled.buffer((int) Math.min(bytesMax, queue.bytes()));
        queue.drainTo(buffer);
        sent.writeBytes(buffer);
    }

    private List<ByteBuffer> drainFrames() {
        drain(Integer.MAX_VALUE);
        List<ByteBuffer> frames = new ArrayList<>();
        while (sent.isReadable()) {
            frames.add(sent.readSlice(sent.readInt()).nioBuffer());
        }
        return frames;
    }
}
