package io.millrace.node.routing;

import io.millrace.common.memory.InFlightKind;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The memory for records that the broker enlarges after it has admitted their request, for example by decompressing
 * them. Their size is known only then, and a producer with acks=0 would not repeat a refused write.
 *
 * <p>A write that finds no memory therefore drops the enlarged records, and waits for its turn. One write at a time has
 * the turn. If the pool's overdraft is used up, it continues regardless, and keeps the turn until it has ended.
 * Otherwise, it passes the turn on as soon as its records are counted. Thread-safe.
 */
public final class ExpansionMemory {
    private final InFlightKind requests;

    /** Completes when the last write in the queue has passed on its turn. */
    private final AtomicReference<CompletableFuture<Void>> lastTurn = new AtomicReference<>(CompletableFuture.allOf());

    ExpansionMemory(InFlightKind requests) {
        this.requests = requests;
    }

    /** Opens an empty charge for one write, which the caller must close when the write has ended. */
    Charge open(String account) {
        return new Charge(account);
    }

    /** The memory of one write. Its methods must be called one after another, on any thread. */
    public final class Charge implements AutoCloseable {
        private final String account;
        private long heldBytes;
        private @Nullable CompletableFuture<Void> turn;

        private Charge(String account) {
            this.account = account;
        }

        /** Counts the bytes unless the overdraft is already used up, and returns whether it did. */
        public boolean tryAdd(long bytes) {
            if (bytes <= 0) {
                return true;
            }
            boolean isAdded = requests.tryOverdraw(account, bytes);
            heldBytes += isAdded ? bytes : 0;
            return isAdded;
        }

        /** Joins the queue. The result completes when this write has the turn, and never fails. Call it only once. */
        public CompletableFuture<Void> awaitTurn() {
            turn = new CompletableFuture<>();
            return lastTurn.getAndSet(turn);
        }

        /** Counts the bytes of the write that has the turn. If {@link #tryAdd} would fail, it keeps the turn. */
        public void addInTurn(long bytes) {
            if (tryAdd(bytes)) {
                passTurn();
            } else {
                requests.add(account, bytes);
                heldBytes += bytes;
            }
        }

        /** Releases the bytes, because a later step now counts them. */
        public void release() {
            requests.add(account, -heldBytes);
            heldBytes = 0;
        }

        @Override
        public void close() {
            release();
            passTurn();
        }

        private void passTurn() {
            if (turn != null) {
                turn.complete(null);
            }
        }
    }
}
