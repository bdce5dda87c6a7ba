package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.node.cluster.progress.ProgressMonitor;
import io.millrace.requests.memory.ResponseMemoryPool;

/** The metrics behind the health problems LOAD_SHED and DISK_SLOW. The broker must keep their sources reachable. */
public final class OverloadMeters {
    private final MeterRegistry registry;

    OverloadMeters(MeterRegistry registry) {
        this.registry = registry;
    }

    public void registerPort(String port, ReceiveMemoryPool pool) {
        Gauge.builder("millrace.receive.waiting.frames", pool::waitingFrames)
                .description("Large requests that are not read until receive memory is free, for each port.")
                .tag("port", port)
                .register(registry);
        FunctionCounter.builder("millrace.receive.evictions", pool, ReceiveMemoryPool::evictions)
                .description("Connections and calls that were ended to free receive memory, for each port.")
                .tag("port", port)
                .register(registry);
    }

    public void registerResponses(ResponseMemoryPool pool) {
        Gauge.builder("millrace.response.waiting.reads", pool::waitingReads)
                .description("Fetches that wait for response memory.")
                .register(registry);
    }

    public void registerDisk(ProgressMonitor progress) {
        FunctionCounter.builder("millrace.disk.slow.operations", progress, ProgressMonitor::slowDiskOperations)
                .description("Disk operations, such as fsyncs, that took about a second or more.")
                .register(registry);
    }
}
