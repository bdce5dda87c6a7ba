package io.millrace.cluster.attack;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;

/** One way in which a hostile tenant loads the brokers, with the count of its outcomes. */
abstract class Attack {
    private static final int REFUSAL_LENGTH_MAX = 200;

    private final String name;
    private final AtomicInteger accepted = new AtomicInteger();

    /** The number of refusals by error code. */
    private final Map<String, Integer> refused = new ConcurrentHashMap<>();

    private volatile String lastRefusal = "";

    Attack(String name) {
        this.name = name;
    }

    final String name() {
        return name;
    }

    /**
     * Runs the attack once in its smallest form, and returns whether it had the expected outcome. Otherwise the larger
     * forms would not reach the code that they are meant to load.
     */
    abstract boolean probe(int connection);

    /** Repeats the attack in its largest forms. The connections stay open. */
    abstract void flood();

    /** Counts a reply, and returns whether it was accepted. */
    final boolean count(Reply reply) {
        String refusal = reply.refusal().orElse(null);
        if (refusal == null) {
            accepted.incrementAndGet();
        } else {
            refused.merge(refusal.split(" ", 2)[0], 1, Integer::sum);
            lastRefusal = refusal.substring(0, Math.min(refusal.length(), REFUSAL_LENGTH_MAX));
        }
        return refusal == null;
    }

    final String lastRefusal() {
        return lastRefusal;
    }

    /** Returns the counts since the previous call of this method. */
    final String takeCounts() {
        String counts = accepted.getAndSet(0) + " accepted, refused " + refused;
        refused.clear();
        return counts;
    }
}
