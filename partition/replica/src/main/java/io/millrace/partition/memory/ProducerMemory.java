package io.millrace.partition.memory;

import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.LongStream;

/**
 * The budget for the producer state of all replicas of a broker, leaders and followers. A replica's state has two
 * parts, one for retries and one for transactions. They can be evicted at different ages, so each gets a share of its
 * own.
 *
 * <p>Thread-safe. While no broker is over its budget, the cost does not depend on the number of replicas.
 */
public final class ProducerMemory {
    /** The share of a broker that is within its budget. */
    public static final long UNLIMITED = Long.MAX_VALUE;

    /** The receiver of a leader's share. It is called from another thread, and must not block. */
    public interface ShareListener {
        void onShare(long shareBytes, long monotonicMillis);
    }

    private final long budgetBytes;
    private final long retryAgeMillis;
    private final AtomicLong usedBytes = new AtomicLong();
    private final Set<Account> accounts = ConcurrentHashMap.newKeySet();
    private final ResumeGuards resumeGuards = new ResumeGuards();
    /** The leaders that were above their share at the last call of {@link #enforce}. */
    private Set<Account> limited = Set.of();

    public ProducerMemory(long budgetBytes, long retryAgeMillis) {
        this.budgetBytes = budgetBytes;
        this.retryAgeMillis = retryAgeMillis;
    }

    /** Adds a replica, which must close the account when it stops. */
    public Account open(ShareListener listener) {
        Account account = new Account(listener);
        accounts.add(account);
        return account;
    }

    public ResumeGuards resumeGuards() {
        return resumeGuards;
    }

    public long budgetBytes() {
        return budgetBytes;
    }

    /**
     * Returns how long sequence numbers and content hashes are kept even above the budget, because clients may retry.
     */
    public long retryAgeMillis() {
        return retryAgeMillis;
    }

    public long usedBytes() {
        return usedBytes.get();
    }

    /**
     * Returns the size to which the largest parts must shrink, so that the smaller ones can stay as they are (max-min
     * fairness).
     *
     * <p>Recent state cannot be evicted, so the small parts may grow while the large ones have not shrunk yet. The
     * target is therefore as far below the budget as the total is above it. At twice the budget, the share is 0.
     */
    public long shareBytes() {
        long excessBytes = usedBytes() - budgetBytes;
        if (excessBytes <= 0) {
            return UNLIMITED;
        }
        long[] sizes = accounts.stream()
                .flatMapToLong(account -> LongStream.of(account.retryBytes, account.transactionBytes))
                .sorted()
                .toArray();
        long remainingBytes = Math.max(0, budgetBytes - excessBytes);
        for (int i = 0; i < sizes.length; i++) {
            long equalBytes = remainingBytes / (sizes.length - i);
            if (sizes[i] > equalBytes) {
                return equalBytes;
            }
            remainingBytes -= sizes[i];
        }
        return UNLIMITED; // The replicas have shrunk since the total was read.
    }

    /**
     * Notifies the leaders that are above their share, and once more those that no longer are.
     *
     * @param shares the shares of the brokers that are over their budgets, by broker id; may include this broker
     */
    public synchronized void enforce(Map<Integer, Long> shares, long monotonicMillis) {
        Set<Account> above = new HashSet<>();
        for (Account account : shares.isEmpty() ? limited : accounts) {
            long shareBytes = UNLIMITED;
            for (int brokerId : account.replicaBrokersIfLeader) {
                shareBytes = Math.min(shareBytes, shares.getOrDefault(brokerId, UNLIMITED));
            }
            if (Math.max(account.retryBytes, account.transactionBytes) > EvictionPlanner.allowedBytes(shareBytes)) {
                above.add(account);
            }
            if (above.contains(account) || limited.contains(account)) {
                account.listener.onShare(shareBytes, monotonicMillis);
            }
        }
        limited = above;
    }

    /** The memory of one replica. Only that replica's actor calls its methods. */
    public final class Account {
        private final ShareListener listener;
        private volatile long retryBytes;
        private volatile long transactionBytes;
        private volatile List<Integer> replicaBrokersIfLeader = List.of();

        private Account(ShareListener listener) {
            this.listener = listener;
        }

        public void setSize(long newRetryBytes, long newTransactionBytes) {
            if (newRetryBytes != retryBytes || newTransactionBytes != transactionBytes) {
                usedBytes.addAndGet(newRetryBytes - retryBytes + newTransactionBytes - transactionBytes);
                retryBytes = newRetryBytes;
                transactionBytes = newTransactionBytes;
            }
        }

        /** Sets the brokers of all replicas of the partition if this one leads it, and otherwise an empty list. */
        public void setLedBrokers(List<Integer> brokerIds) {
            replicaBrokersIfLeader = brokerIds;
        }

        public void close() {
            setSize(0, 0);
            accounts.remove(this);
        }
    }
}
