package io.millrace.broker;

import io.millrace.broker.listener.net.ClientConnectionRegistry;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.requests.health.OverloadHealth;
import io.millrace.requests.health.Problem;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.metrics.OverloadMeters;
import java.util.List;

/** The wiring of the health findings and metrics for shed load and for a slow disk. */
final class OverloadMonitoring {
    /** A displaced connection is not included, because it is usually idle. */
    private static final List<CloseCause> REFUSALS =
            List.of(CloseCause.CONNECTION_LIMIT, CloseCause.ADDRESS_LIMIT, CloseCause.HANDSHAKE_LIMIT);

    private OverloadMonitoring() {}

    static void register(OverloadHealth health, ProcessResources resources, ResponseMemoryPool responses) {
        OverloadMeters meters = resources.metrics.overload();
        ClientConnectionRegistry clients = resources.listeners.limits().clients();
        ReceiveMemoryPool peers = resources.listeners.peers().receiveMemory();
        meters.registerPort("client", clients.receiveMemory());
        meters.registerPort("replication", peers);
        meters.registerResponses(responses);
        meters.registerDisk(resources.progress);

        watchPort(health, clients.receiveMemory(), "memory for requests");
        watchPort(health, peers, "millrace.cluster.receive-memory");
        health.watch(
                Problem.LOAD_SHED,
                "it has refused connections",
                OverloadHealth.rises(
                        () -> REFUSALS.stream().mapToLong(clients::closeCount).sum()));
        health.watchSustained(
                Problem.LOAD_SHED,
                "it keeps rejecting requests with OVERLOADED",
                OverloadHealth.rises(() -> resources.metrics.requests().errorCount("OVERLOADED")));
        health.watchSustained(
                Problem.LOAD_SHED, "fetches keep waiting for memory for responses", responses::isExhausted);
        health.watchSustained(
                Problem.DISK_SLOW,
                "disk operations keep taking about a second or more",
                OverloadHealth.rises(resources.progress::slowDiskOperations));
    }

    private static void watchPort(OverloadHealth health, ReceiveMemoryPool pool, String setting) {
        health.watch(
                Problem.LOAD_SHED,
                "it has ended connections or calls to free " + setting,
                OverloadHealth.rises(pool::evictions));
        health.watchSustained(
                Problem.LOAD_SHED, "requests keep waiting for " + setting, () -> pool.waitingFrames() > 0);
    }
}
