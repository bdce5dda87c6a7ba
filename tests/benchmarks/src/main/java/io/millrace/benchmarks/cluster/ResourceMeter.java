package io.millrace.benchmarks.cluster;

import io.millrace.benchmarks.machine.ProcessUsage;
import io.millrace.cli.load.LoadGenerator;
import java.util.List;

/** The resource usage of the server and client processes during a measurement. */
final class ResourceMeter implements LoadGenerator.Listener {
    private final Task task;
    private final List<Long> self = List.of(ProcessHandle.current().pid());
    private ProcessUsage server = ProcessUsage.NONE;
    private double clientCpuSeconds;

    ResourceMeter(Task task) {
        this.task = task;
    }

    @Override
    public void onMeasurementStart() {
        read(-1);
    }

    @Override
    public void onMeasurementEnd() {
        read(1);
    }

    private void read(int sign) {
        ProcessUsage now = ProcessUsage.of(task.serverPids());
        server = new ProcessUsage(
                server.cpuSeconds() + sign * now.cpuSeconds(),
                now.rssBytes(),
                server.readBytes() + sign * now.readBytes(),
                server.writeCalls() + sign * now.writeCalls());
        clientCpuSeconds += sign * ProcessUsage.of(self).cpuSeconds();
    }

    double serverCpuSeconds() {
        return server.cpuSeconds();
    }

    double serverRssMebibytes() {
        return server.rssBytes() / 1048576.0;
    }

    /** Returns the bytes that all servers read from disk, excluding page cache hits. */
    long serverReadBytes() {
        return server.readBytes();
    }

    long serverWriteCalls() {
        return server.writeCalls();
    }

    double clientCpuSeconds() {
        return clientCpuSeconds;
    }
}
