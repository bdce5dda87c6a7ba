package io.millrace.broker.grpc;

import io.millrace.broker.Failure;
import java.util.HashMap;
import java.util.Map;
import java.util.function.LongSupplier;

/**
 * What answers take of this broker's memory: from before their records are read, or written, until the client's connection has taken them,
 * however late that is. A connection may hold an eighth of what is free, or one answer; so those that take nothing leave room for whoever
 * comes next, and the fewer there are the more each may have (Choudhury and Hahne, "Dynamic queue length thresholds for shared-memory packet
 * switches", 1998). For any thread.
 */
public final class AnswerMemory {
    private static final int PART_OF_CONNECTION = 8;
    /** Of what is left for its connection, for one answer: the last of many get less rather than nothing. */
    private static final int PART_OF_ANSWER = 4;
    /** Less than this is not worth a fetch. */
    private static final int LEAST = 16 << 10;

    private final LongSupplier bytesMax;
    private final Map<String, Long> connections = new HashMap<>();
    private long bytes;

    /** @param bytesMax asked for each answer */
    public AnswerMemory(LongSupplier bytesMax) {
        this.bytesMax = bytesMax;
    }

    public synchronized long bytes() {
        return bytes;
    }

    /** For the answers to one call. */
    Account open(String connection) {
        return new Account(connection);
    }

    /** @param ofAnswer what the connection already holds for the answer in question: if that is all, it may have what there is */
    private long leftFor(String connection, long ofAnswer) {
        long free = bytesMax.getAsLong() - bytes;
        long held = connections.getOrDefault(connection, 0L);
        return held == ofAnswer ? free : free / PART_OF_CONNECTION - held;
    }

    private void add(String connection, long size) {
        bytes += size;
        connections.merge(connection, size, (held, more) -> held + more == 0 ? null : held + more);
    }

    /** What the answers to one call take together. */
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

        /** For one answer. */
        Room room() {
            return new Room(this);
        }

        /** Nobody waits for answers any more. */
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

    /** What one answer takes. */
    final class Room {
        private final Account account;
        private long held;

        private Room(Account account) {
            this.account = account;
        }

        /**
         * For records that are to be read.
         *
         * @return how many bytes of them: what was wished for, or less
         * @throws io.millrace.broker.FailureException OVERLOADED, if there is no room worth speaking of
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
         * The answer is complete: so much it takes, whatever was reserved.
         *
         * @throws io.millrace.broker.FailureException OVERLOADED, if that is more, and there is no room for it
         */
        void fill(long size) {
            synchronized (AnswerMemory.this) {
                hold(size, leftFor(account.connection, held));
            }
        }

        void release() {
            fill(0);
        }

        /** Of what was reserved: nothing was read there. */
        void giveBack(int size) {
            synchronized (AnswerMemory.this) {
                hold(Math.max(0, held - size), 0);
            }
        }

        private void hold(long size, long left) {
            if (size > held && size - held > left) {
                throw new Failure.Overloaded(
                                "too many answers wait for clients to take them, on this connection or on others",
                                bytesMax.getAsLong())
                        .asException();
            }
            account.change(size - held);
            held = size;
        }
    }
}
