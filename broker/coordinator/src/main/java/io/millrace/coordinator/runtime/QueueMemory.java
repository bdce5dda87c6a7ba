package io.millrace.coordinator.runtime;

import io.millrace.common.dispatch.Tenant;
import io.millrace.common.memory.MemoryPool;
import java.util.List;

/**
 * The in-flight memory that requests take in all coordinators of a broker (docs/dev/coordinators.md#queues).
 * Thread-safe.
 *
 * <p>Commands and deferred requests are separate kinds of the pool. Neither deferred requests nor the other requests of
 * clients can therefore take the memory that heartbeats, commits and transaction markers need.
 */
public final class QueueMemory {
    /** Waiting commands, their uncommitted records, and the responses that wait for those records. */
    private final InFlightWork commands;

    private final MemoryPool.Kind waits;

    public QueueMemory(MemoryPool inFlight) {
        this.commands = new InFlightWork(inFlight.kind("coordinator_queue_bytes"));
        this.waits = inFlight.kind("coordinator_wait_bytes");
    }

    public List<MemoryPool.Kind> kinds() {
        return List.of(commands.kind(), waits);
    }

    long limit() {
        return waits.pool().limit();
    }

    /** Returns whether a tenant may queue or run another command. */
    boolean admits(Tenant tenant) {
        return commands.admits(tenant);
    }

    /** Counts bytes without checking the limit. A negative amount releases them. */
    void add(Tenant tenant, long bytes) {
        commands.add(tenant, bytes);
    }

    /** Counts a deferred request if it fits, and returns whether it did. */
    boolean tryAddWait(Tenant tenant, long bytes) {
        return waits.tryAdd(tenant.name(), bytes);
    }

    void removeWait(Tenant tenant, long bytes) {
        waits.add(tenant.name(), -bytes);
    }
}
