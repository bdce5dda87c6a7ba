package io.millrace.broker.grpc;

import io.millrace.broker.Failure;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * The memory budget for responses. Memory is reserved before records are read or written, and is held until the
 * connection has accepted the response, however long that takes.
 *
 * <p>A connection may hold an eighth of the free memory, or a single response. Stalled clients therefore leave memory
 * for new ones, and each connection gets more when there are few (Choudhury and Hahne, "Dynamic queue length thresholds
 * for shared-memory packet switches", 1998). Thread-safe.
 */
public final class AnswerMemory {
    private static final int PART_OF_CONNECTION = 8;
    /**
     * One response gets this fraction of its connection's remaining share, so that later responses shrink instead of
     * failing.
     */
    private static final int PART_OF_ANSWER = 4;
    /** The smallest reservation that is worth a fetch. */
    private static final int LEAST = 16 << 10;

    private final LongSupplier bytesMax;
    private final Map<String, Long> connections = new HashMap<>();
    private long bytes;

    /**
     * Creates a pool.
     *
     * @param bytesMax supplies the current limit; read for each response
     */
    public AnswerMemory(LongSupplier bytesMax) {
        this.bytesMax = bytesMax;
    }

    public synchronized long bytes() {
        return bytes;
    }

    /** Opens an account for the responses of one call. */
    Account open(String connection) {
        return new Account(connection);
    }

    /**
     * Returns how many more bytes the connection may reserve.
     *
     * @param heldByResponse the bytes already held for this response; if the connection holds nothing else, it may use
     *     all free memory
     */
    private long leftFor(String connection, long ofAnswer) {
        long free = bytesMax.getAsLong() - bytes;
        long held = connections.getOrDefault(connection, 0L);
        return held == ofAnswer ? free : free / PART_OF_CONNECTION - held;
    }

    private void add(String connection, long size) {
        bytes += size;
        connections.merge(connection, size, (held, more) -> held + more == 0 ? null : held + more);
    }

    /** The memory held by all responses of one call. */
    final class Account {
        private final String connection;
        private long held;
        private boolean closed;

        private Account(String connection) {
            this.connection = connection;
        }

        String connection() {
            return connection;
        }

        /** Creates an empty reservation for one response. */
        Room room() {
            return new Room(this);
        }

        /** Releases all memory, because the call has ended. */
        void close() {
            synchronized (AnswerMemory.this) {
                change(-held);
                closed = true;
            }
        }

        private void change(long size) {
            if (size != 0 && !closed) {
                held += size;
                add(connection, size);
            }
        }
    }

    /** The memory held by one response. */
    final class Room {
        private final Account account;
        private long held;

        private Room(Account account) {
            this.account = account;
        }

        /**
         * Reserves memory for records that are about to be read.
         *
         * @return the number of bytes granted, which may be fewer than requested
         * @throws io.millrace.broker.FailureException OVERLOADED if not even the minimum is available
         */
        int reserve(int wish) {
            synchronized (AnswerMemory.this) {
                long left = leftFor(account.connection, held);
                int granted = (int) Math.min(wish, Math.max(LEAST, left / PART_OF_ANSWER));
                hold(held + granted, left);
                return granted;
            }
        }

        /**
         * Sets the reservation to the actual size of the complete response.
         *
         * @throws io.millrace.broker.FailureException OVERLOADED if the response is larger than the reservation and
         *     does not fit
         */
        void fill(long size) {
            synchronized (AnswerMemory.this) {
                hold(size, leftFor(account.connection, held));
            }
        }

        void release() {
            fill(0);
        }

        /** Releases a part of the reservation that was not used. */
        void giveBack(int size) {
            synchronized (AnswerMemory.this) {
                hold(Math.max(0, held - size), 0);
            }
        }

        private void hold(long size, long left) {
            if (size > held && size - held > left) {
                throw new Failure.Overloaded(
                                "too many responses are waiting for clients to read them, on this or other connections",
                                bytesMax.getAsLong())
                        .asException();
            }
            account.change(size - held);
            held = size;
        }
    }
}
