package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.net.ResponseFrame;
import java.util.ArrayDeque;
import java.util.Queue;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** The buffer that restores request order among the responses of one connection. Thread-safe. */
final class ResponseSequencer {
    private final Consumer<ResponseFrame> writer;
    /** One for each started request whose response has not been passed on. The connection limits their number. */
    private final Queue<Slot> slots = new ArrayDeque<>(1);

    ResponseSequencer(Consumer<ResponseFrame> writer) {
        this.writer = writer;
    }

    /** Reserves the position of the next response. */
    synchronized Slot reserve() {
        Slot slot = new Slot();
        slots.add(slot);
        return slot;
    }

    /** The position of one response. It must be completed exactly once. */
    final class Slot {
        private @Nullable ResponseFrame response;

        void complete(ResponseFrame frame) {
            synchronized (ResponseSequencer.this) {
                response = frame;
                // The writer is called under the lock. Otherwise two threads could remove their slots in order, and
                // then pass the responses on in the opposite order.
                for (Slot head = slots.peek(); head != null && head.response != null; head = slots.peek()) {
                    slots.remove();
                    writer.accept(head.response);
                }
            }
        }
    }
}
