package io.millrace.node.capacity;

import java.util.ArrayDeque;
import java.util.Deque;
import java.util.HashMap;
import java.util.Map;

/**
 * The bytes that each owner has added on this broker in the last seconds, for pools that several brokers fill.
 * Thread-safe.
 *
 * <p>A broker learns late what the others have admitted. It assumes that each of them has just admitted as much as it
 * has itself. Together they then stay within the owner's share, even if the owner sends requests to all of them at once.
 */
public final class RecentGrowth {
    /** The current round and two complete ones. By then, the reports of the other brokers have arrived. */
    private static final int ROUNDS = 3;

    /** The growth by account in each round, newest first. */
    private final Deque<Map<String, Long>> rounds = new ArrayDeque<>();

    private int otherBrokers;

    public RecentGrowth() {
        startRound(0);
    }

    /**
     * Forgets the oldest growth. Call it in each round of the exchange of reports.
     *
     * @param otherBrokers the number of other brokers that fill the same pools
     */
    public synchronized void startRound(int otherBrokers) {
        this.otherBrokers = otherBrokers;
        rounds.addFirst(new HashMap<>());
        if (rounds.size() > ROUNDS) {
            rounds.removeLast();
        }
    }

    synchronized void add(Owner owner, long bytes) {
        rounds.getFirst().merge(owner.account(), bytes, Long::sum);
    }

    /** Returns what the other brokers may have admitted for the owner without having reported it. */
    synchronized long unreportedBytes(Owner owner) {
        long bytes = 0;
        for (Map<String, Long> round : rounds) {
            bytes += round.getOrDefault(owner.account(), 0L);
        }
        return Math.max(0, bytes) * otherBrokers;
    }

    /** Returns the bytes that a request takes if every broker admits one like it. */
    synchronized long onAllBrokers(long bytes) {
        return bytes * (otherBrokers + 1);
    }
}
