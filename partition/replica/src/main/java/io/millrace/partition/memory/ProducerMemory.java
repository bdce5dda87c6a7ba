package io.millrace.partition.memory;

import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * The budget for the producer state of all replicas of a broker, leaders and followers
 * (docs/design/partitions.md#the-memory-budget). It is divided among the owners of the topics, and each owner's part
 * among its replicas. A replica's state has two parts, one for retries and one for transactions. They can be evicted at
 * different ages, so each gets a share of its own.
 *
 * <p>Above the budget, {@link #shares} make the largest owners evict their old state. That takes a moment, in which one
 * write can add megabytes. {@link Account#mayGrowBy} therefore applies a hard limit at once.
 *
 * <p>Thread-safe. While no broker is over its budget, the cost does not depend on the number of replicas.
 */
public final class ProducerMemory {
    /** The share of an owner that need not shrink. */
    public static final long UNLIMITED = Long.MAX_VALUE;

    /** The shortest time for which a leader keeps its state while others wait to load theirs. */
    static final long TURN_MILLIS = 1_000;

    private static final long NOT_LOADED = Long.MIN_VALUE;

    /** The receiver of a leader's share. It is called from another thread, and must not block. */
    public interface ShareListener {
        void onShare(long shareBytes, long monotonicMillis);
    }

    private final long budgetBytes;
    private final long retryAgeMillis;
    private final UnaryOperator<String> ownerOfTopic;
    private final Usage ofAllReplicas = new Usage();
    private final Usage ofLeaders = new Usage();
    private final Set<Account> accounts = ConcurrentHashMap.newKeySet();
    private final Set<Account> waiting = ConcurrentHashMap.newKeySet();
    private final ResumeGuards resumeGuards = new ResumeGuards();

    /** The leaders that were above their share at the last call of {@link #enforce}. */
    private Set<Account> limited = Set.of();

    /** @param ownerOfTopic returns the principal that owns a topic. All topics without one have the empty string. */
    public ProducerMemory(long budgetBytes, long retryAgeMillis, UnaryOperator<String> ownerOfTopic) {
        this.budgetBytes = budgetBytes;
        this.retryAgeMillis = retryAgeMillis;
        this.ownerOfTopic = ownerOfTopic;
    }

    /** Adds a replica, which must close the account when it stops. */
    public Account open(ReplicaId replica, ShareListener listener) {
        Account account = new Account(replica, listener);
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
        return ofAllReplicas.total.get();
    }

    /** Returns a snapshot of the bytes of each owner that has any. */
    public Map<String, Long> bytesByOwner() {
        return Map.copyOf(ofAllReplicas.byOwner);
    }

    /**
     * Returns the size to which each owner's largest parts must shrink. Owners that need not shrink are omitted.
     *
     * <p>Recent state cannot be evicted, so an owner's small parts may grow while its large ones have not shrunk yet.
     * To compensate, an owner that exceeds its part of the budget by some amount must shrink to that amount below its
     * part. At twice its part, its share is 0. Other owners are not affected by this.
     */
    public Map<String, Long> shares() {
        if (usedBytes() <= budgetBytes) {
            return Map.of();
        }
        Map<String, List<Long>> partsByOwner = new HashMap<>();
        accounts.forEach(account -> account.addPartsTo(partsByOwner));
        long ownerBytesMax = maxMinShare(
                partsByOwner.values().stream().map(ProducerMemory::sum).toList(), budgetBytes);
        Map<String, Long> shares = new HashMap<>();
        partsByOwner.forEach((owner, parts) -> {
            long excessBytes = sum(parts) - ownerBytesMax;
            if (excessBytes > 0) {
                shares.put(owner, maxMinShare(parts, Math.max(0, ownerBytesMax - excessBytes)));
            }
        });
        return shares;
    }

    /** Returns the size to which the largest must shrink so that all fit, while the smaller ones stay as they are. */
    private static long maxMinShare(List<Long> sizes, long totalBytes) {
        long[] sorted = sizes.stream().mapToLong(Long::longValue).sorted().toArray();
        long remainingBytes = totalBytes;
        for (int i = 0; i < sorted.length; i++) {
            long equalBytes = remainingBytes / (sorted.length - i);
            if (sorted[i] > equalBytes) {
                return equalBytes;
            }
            remainingBytes -= sorted[i];
        }
        return UNLIMITED;
    }

    private static long sum(List<Long> sizes) {
        return sizes.stream().mapToLong(Long::longValue).sum();
    }

    /**
     * Notifies the leaders that are above their share, and once more those that no longer are.
     *
     * @param shares the {@link #shares} of the brokers that are over their budgets, by broker id; may include this one
     */
    public synchronized void enforce(Map<Integer, Map<String, Long>> shares, long monotonicMillis) {
        Set<Account> above = new HashSet<>();
        for (Account account : shares.isEmpty() ? limited : accounts) {
            long shareBytes = UNLIMITED;
            for (int brokerId : account.replicaBrokersIfLeader) {
                shareBytes = Math.min(
                        shareBytes, shares.getOrDefault(brokerId, Map.of()).getOrDefault(account.owner, UNLIMITED));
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

    /**
     * Returns the leaders that must stop, so that waiting leaders can load their state. Without this, a partition could
     * be unavailable for as long as others are in use, because some state can never be evicted.
     *
     * <p>They belong to the owner with the most state, including the state that it waits to load. Only the most
     * recently loaded quarter of its leaders can be stopped. A stop resets the age of the producer state, so the other
     * leaders must keep running until their state is old enough to be evicted.
     */
    public synchronized List<ReplicaId> replicasToStop(long monotonicMillis) {
        Map<String, List<Account>> waitingByOwner = waiting.stream()
                .filter(account -> account.isLeader() && !account.fits(account.wantedBytes))
                .collect(Collectors.groupingBy(account -> account.owner));
        List<ReplicaId> stopped = new ArrayList<>();
        waitingByOwner.forEach((owner, waiters) -> {
            List<Account> loaded =
                    loadedLeadersOf(ownerThatYieldsTo(owner, waiters.get(0).wantedBytes), monotonicMillis);
            loaded.stream()
                    .sorted(Comparator.<Account>comparingLong(account -> account.loadedMillis)
                            .thenComparing(account -> account.replica.group())
                            .reversed())
                    .limit(Math.min(waiters.size(), Math.max(1, loaded.size() / 4)))
                    .filter(account -> monotonicMillis - account.loadedMillis >= TURN_MILLIS)
                    .forEach(account -> stopped.add(account.replica));
        });
        return stopped;
    }

    private String ownerThatYieldsTo(String owner, long wantedBytes) {
        long ownBytes = ofLeaders.byOwner.getOrDefault(owner, 0L) + Math.min(wantedBytes, budgetBytes / 3);
        return ofLeaders.byOwner.entrySet().stream()
                .filter(other -> other.getValue() > ownBytes)
                .max(Map.Entry.comparingByValue())
                .map(Map.Entry::getKey)
                .orElse(owner);
    }

    private List<Account> loadedLeadersOf(String owner, long monotonicMillis) {
        List<Account> loaded = accounts.stream()
                .filter(account -> account.owner.equals(owner)
                        && account.isLeader()
                        && account.sizeBytes() > EvictionPlanner.SHARE_BYTES_MIN
                        && !TopicName.isInternal(account.replica.topic()))
                .toList();
        for (Account account : loaded) {
            if (account.loadedMillis == NOT_LOADED) {
                account.loadedMillis = monotonicMillis;
            }
        }
        return loaded;
    }

    /** The bytes of some replicas, in total and for each owner. */
    private final class Usage {
        final AtomicLong total = new AtomicLong();
        final Map<String, Long> byOwner = new ConcurrentHashMap<>();

        void add(String owner, long bytes) {
            if (bytes != 0) {
                total.addAndGet(bytes);
                byOwner.merge(owner, bytes, (held, more) -> held + more == 0 ? null : held + more);
            }
        }

        /**
         * Returns whether an owner may add this many bytes. It may hold two thirds of the difference between twice the
         * budget and the state of all other owners. A single owner can therefore exceed the budget by a third, which
         * starts the evictions. A loaded state can exceed that limit and leave nothing for other owners, so an eighth
         * of the budget is divided equally among the owners as a guaranteed minimum.
         */
        boolean allows(String owner, long bytes) {
            long totalBytes = total.get() + bytes;
            if (totalBytes <= budgetBytes) {
                return true;
            }
            long guaranteedBytes = budgetBytes / 8 / (byOwner.size() + 1);
            return byOwner.getOrDefault(owner, 0L) + bytes
                    <= Math.max(2 * (2 * budgetBytes - totalBytes), guaranteedBytes);
        }
    }

    /** The memory of one replica. Only that replica's actor calls its public methods. */
    public final class Account {
        private final ReplicaId replica;
        private final ShareListener listener;
        private volatile String owner;
        private volatile long retryBytes;
        private volatile long transactionBytes;
        private volatile List<Integer> replicaBrokersIfLeader = List.of();

        /** The size of the stored state that the replica waits to load, or 0. */
        private volatile long wantedBytes;

        /** When {@link #replicasToStop} first saw this state loaded. Only that method uses it. */
        private long loadedMillis = NOT_LOADED;

        private Account(ReplicaId replica, ShareListener listener) {
            this.replica = replica;
            this.listener = listener;
            this.owner = ownerOfTopic.apply(replica.topic());
        }

        /**
         * Returns whether a write may add this much. A small state may always grow, so that its producers can start.
         */
        public boolean mayGrowBy(long bytes) {
            return ofAllReplicas.allows(owner, bytes) || sizeBytes() + bytes <= EvictionPlanner.SHARE_BYTES_MIN;
        }

        /**
         * Returns whether the replica may load a stored state of this size now. Stopped replicas are not counted, so
         * their states together can be far larger than the heap.
         *
         * <p>Only a leader that has loaded its state can evict it. A leader therefore waits only for other leaders. If
         * it waited for followers, the leaders of two brokers could wait for each other.
         */
        public boolean mayLoad(long bytes) {
            boolean fits = fits(bytes);
            wantedBytes = fits ? 0 : bytes;
            if (fits) {
                waiting.remove(this);
            } else {
                waiting.add(this);
            }
            return fits;
        }

        private boolean fits(long bytes) {
            Usage competing = isLeader() ? ofLeaders : ofAllReplicas;
            // Evictions free memory only down to the budget, so a larger state could otherwise wait forever.
            return bytes <= EvictionPlanner.SHARE_BYTES_MIN
                    || competing.allows(owner, Math.min(bytes, budgetBytes / 3) - sizeBytes());
        }

        public void setSize(long newRetryBytes, long newTransactionBytes) {
            if (newRetryBytes != retryBytes || newTransactionBytes != transactionBytes) {
                update(newRetryBytes, newTransactionBytes, replicaBrokersIfLeader);
            }
        }

        /** Sets the brokers of all replicas of the partition if this one leads it, and otherwise an empty list. */
        public void setLedBrokers(List<Integer> brokerIds) {
            update(retryBytes, transactionBytes, brokerIds);
        }

        public void close() {
            setSize(0, 0);
            accounts.remove(this);
            waiting.remove(this);
        }

        /** Also looks up the owner again, because an administrator can change it while the replica is idle. */
        private synchronized void addPartsTo(Map<String, List<Long>> partsByOwner) {
            update(retryBytes, transactionBytes, replicaBrokersIfLeader);
            Collections.addAll(
                    partsByOwner.computeIfAbsent(owner, any -> new ArrayList<>()), retryBytes, transactionBytes);
        }

        private synchronized void update(long newRetryBytes, long newTransactionBytes, List<Integer> ledBrokers) {
            String newOwner = ownerOfTopic.apply(replica.topic());
            long newBytes = newRetryBytes + newTransactionBytes;
            move(ofAllReplicas, sizeBytes(), newOwner, newBytes);
            move(ofLeaders, isLeader() ? sizeBytes() : 0, newOwner, ledBrokers.isEmpty() ? 0 : newBytes);
            owner = newOwner;
            retryBytes = newRetryBytes;
            transactionBytes = newTransactionBytes;
            replicaBrokersIfLeader = ledBrokers;
        }

        private void move(Usage usage, long oldBytes, String newOwner, long newBytes) {
            if (newOwner.equals(owner)) {
                usage.add(owner, newBytes - oldBytes);
            } else {
                usage.add(newOwner, newBytes);
                usage.add(owner, -oldBytes);
            }
        }

        private boolean isLeader() {
            return !replicaBrokersIfLeader.isEmpty();
        }

        private long sizeBytes() {
            return retryBytes + transactionBytes;
        }
    }
}
