package io.millrace.requests.health;

import io.millrace.errors.ClusterError;
import java.util.EnumSet;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The conditions that this broker must meet before it can serve clients. In this class, "ready" means that it serves
 * clients. The probe {@code /ready} is stricter: it also waits until {@link #replicasBehind} is 0. Thread-safe.
 */
public final class Readiness {
    /** A readiness condition. The constants are in the order in which they are usually met. */
    public enum Condition {
        /** Met from the start, and lost for as long as the directory must not replace the registered one. */
        DIRECTORY("its data directory is empty or outdated, and the cluster needs its real data; see its log"),
        FILES("it has not checked the files of its passive replicas"),
        JOINED("it has not joined the cluster"),
        METADATA("it has not loaded the cluster metadata"),
        REGISTERED("the controller has not registered it"),
        SERVING("the client port is not open"),
        /** Met from the start, and lost for as long as the broker has withdrawn. */
        PROGRESS("it has withdrawn from the cluster, because it makes no progress");

        private final String missing;

        Condition(String missing) {
            this.missing = missing;
        }

        public String missing() {
            return missing;
        }
    }

    /** Replaced and never modified, because every request reads it. */
    private volatile EnumSet<Condition> met = EnumSet.of(Condition.DIRECTORY, Condition.PROGRESS);

    private final CompletableFuture<Void> ready = new CompletableFuture<>();

    private final CompletableFuture<Void> caughtUp = new CompletableFuture<>();

    /** The metadata replica is the only one that is known at first. */
    private volatile int replicasBehind = 1;

    public void markMet(Condition condition) {
        set(condition, true);
        if (missing().isEmpty()) {
            ready.complete(null);
        }
    }

    /** Marks the broker as not ready, because a graceful shutdown has started. */
    public void stopServing() {
        set(Condition.SERVING, false);
    }

    /** Marks the broker as not ready until {@link Condition#PROGRESS} is met again. */
    public void withdraw() {
        set(Condition.PROGRESS, false);
    }

    /** Marks the broker as not ready until {@link Condition#DIRECTORY} is met again. */
    public void holdDirectory() {
        set(Condition.DIRECTORY, false);
    }

    private synchronized void set(Condition condition, boolean isMet) {
        EnumSet<Condition> next = EnumSet.copyOf(met);
        if (isMet ? next.add(condition) : next.remove(condition)) {
            met = next;
        }
    }

    /** Returns the unmet conditions. The list is empty if the broker is ready. */
    public List<Condition> missing() {
        return List.copyOf(EnumSet.complementOf(met));
    }

    public boolean isReady() {
        return missing().isEmpty();
    }

    /** Returns a stage that completes when all conditions are met for the first time. */
    public CompletionStage<Void> whenReady() {
        return ready.minimalCompletionStage();
    }

    /** Returns the number of replicas that have not caught up since the broker's start. Once it is 0, it stays 0. */
    public int replicasBehind() {
        return replicasBehind;
    }

    void setReplicasBehind(int count) {
        replicasBehind = count;
        if (count == 0) {
            caughtUp.complete(null);
        }
    }

    /** Returns a stage that completes when {@link #replicasBehind} has become 0. */
    public CompletionStage<Void> whenCaughtUp() {
        return caughtUp.minimalCompletionStage();
    }

    /**
     * Checks that a condition is met.
     *
     * @throws ApiException {@code BROKER_NOT_READY} if it is not; the error lists all unmet conditions
     */
    public void require(Condition condition) {
        if (!met.contains(condition)) {
            throw new ClusterError.BrokerNotReady(
                            missing().stream().map(Condition::missing).toList())
                    .asException();
        }
    }
}
