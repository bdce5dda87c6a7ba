package io.millrace.common.net;

import java.net.InetAddress;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The memory limit for the partly received frames of one port.
 *
 * <p>A full pool does not reject the newcomer, because stalled connections could then block all others. It evicts
 * accounts of the principal or address that holds the most memory, starting with the one that has waited longest for
 * the end of a frame. The frames of a well-behaved sender complete quickly, so it is served even if it shares its
 * address with an attacker.
 *
 * <p>Thread-safe.
 */
public final class ReceiveMemoryPool {
    /** The accounts of one principal or address that hold memory, oldest first. */
    private static final class Holders {
        final Set<Account> accounts = new LinkedHashSet<>();
        long bytes;
    }

    final LargeFrameQueue largeFrames;
    private final long bytesMax;
    private final Map<Object, Holders> groups = new HashMap<>();
    private long usedBytes;

    /** Creates a pool. It must be at least as large as the largest frame, or that frame can never be received. */
    public ReceiveMemoryPool(long bytesMax) {
        if (bytesMax <= 0) {
            throw new IllegalArgumentException("Receive memory must be positive: " + bytesMax + " bytes");
        }
        this.bytesMax = bytesMax;
        this.largeFrames = new LargeFrameQueue(bytesMax / 4 * 3);
    }

    /**
     * Opens an account for a connection or a stream. An account that holds no memory is never evicted.
     *
     * @param onEvicted must make the owner drop its buffers; called at most once, on the thread of any caller of {@link
     *     Account#charge}, without a lock held
     */
    public Account open(InetAddress peer, Runnable onEvicted) {
        return open(() -> peer, onEvicted);
    }

    /** Opens an account whose holder can change. Each charge and release reads the holder, under the pool's lock. */
    public Account open(Supplier<?> holder, Runnable onEvicted) {
        return new Account(holder, onEvicted);
    }

    /** Returns the bytes that all accounts hold. */
    public synchronized long bytes() {
        return usedBytes;
    }

    public long bytesMax() {
        return bytesMax;
    }

    private Account nextVictim() {
        Holders largest = Collections.max(groups.values(), Comparator.comparingLong(each -> each.bytes));
        return largest.accounts.iterator().next();
    }

    /** The memory that one connection or stream holds. */
    public final class Account implements AutoCloseable {
        private final Supplier<?> holder;
        private final Runnable onEvicted;
        private @Nullable Object chargedHolder;
        private long heldBytes;
        private boolean closed;

        private Account(Supplier<?> holder, Runnable onEvicted) {
            this.holder = holder;
            this.onEvicted = onEvicted;
        }

        /**
         * Charges memory for bytes that have arrived, and evicts accounts until the pool is within its limit. Never
         * charge a length that the sender has only declared.
         *
         * @return false if this account is closed or was evicted, by this call or earlier; it then holds nothing
         */
        public boolean charge(long bytes) {
            List<Account> evicted = new ArrayList<>(0);
            boolean isCharged;
            synchronized (ReceiveMemoryPool.this) {
                if (closed) {
                    return false;
                }
                add(bytes);
                while (usedBytes > bytesMax) {
                    Account victim = heldBytes > bytesMax ? this : nextVictim();
                    victim.close();
                    evicted.add(victim);
                }
                isCharged = !closed;
            }
            evicted.forEach(victim -> victim.onEvicted.run());
            return isCharged;
        }

        /** Releases the memory of a completed frame. If the account holds more, it now counts as the youngest. */
        public void release(long bytes) {
            synchronized (ReceiveMemoryPool.this) {
                long remaining = Math.max(0, heldBytes - bytes);
                releaseAll();
                add(remaining);
            }
        }

        /** Releases all memory. Later charges fail. Idempotent. */
        @Override
        public void close() {
            synchronized (ReceiveMemoryPool.this) {
                closed = true;
                releaseAll();
            }
        }

        private void add(long addedBytes) {
            long bytes = addedBytes;
            Object current = holder.get();
            if (!current.equals(chargedHolder)) {
                bytes += heldBytes;
                releaseAll();
                chargedHolder = current;
            }
            if (bytes > 0) {
                Holders holders = groups.computeIfAbsent(current, key -> new Holders());
                holders.accounts.add(this);
                holders.bytes += bytes;
                heldBytes += bytes;
                usedBytes += bytes;
            }
        }

        private void releaseAll() {
            Holders holders = groups.get(chargedHolder);
            if (holders != null && holders.accounts.remove(this)) {
                holders.bytes -= heldBytes;
                usedBytes -= heldBytes;
                heldBytes = 0;
                if (holders.accounts.isEmpty()) {
                    groups.remove(chargedHolder);
                }
            }
        }
    }
}
