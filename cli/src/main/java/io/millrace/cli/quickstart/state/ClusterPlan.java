package io.millrace.cli.quickstart.state;

import io.millrace.client.common.HostPort;
import java.util.List;
import java.util.stream.Collectors;

/**
 * The cluster that a start of the quickstart should result in.
 *
 * @param voters the HOCON list of the voters that the cluster is or was bootstrapped with
 */
public record ClusterPlan(
        QuickstartDirectory directory, int brokers, BasePorts ports, String voters, boolean secure, boolean tiered) {
    /** The number of brokers that tolerates one failure. Two tolerate no more failures than one. */
    public static final int FAULT_TOLERANT_BROKERS = 3;

    /**
     * Returns a plan that keeps the security, the object store and the initial voters of the directory. The setting for
     * those voters must not change; the controller promotes new brokers.
     */
    public static ClusterPlan of(
            QuickstartDirectory directory, int brokers, BasePorts ports, boolean secure, boolean tiered) {
        String voters = directory
                .config(directory.brokers())
                .voters()
                .orElse(brokers >= FAULT_TOLERANT_BROKERS ? "[1, 2, 3]" : "[1]");
        return new ClusterPlan(
                directory, brokers, ports, voters, secure || directory.isSecure(), tiered || directory.isTiered());
    }

    public List<Integer> ids() {
        return BasePorts.ids(brokers);
    }

    public List<HostPort> bootstrap() {
        return ports.bootstrap(brokers);
    }

    /** Returns the client addresses as {@code --bootstrap-server} takes them. */
    public String bootstrapText() {
        return bootstrap().stream().map(HostPort::toString).collect(Collectors.joining(","));
    }

    public boolean isFaultTolerant() {
        return brokers >= FAULT_TOLERANT_BROKERS;
    }

    /**
     * Returns whether the brokers should run without the optimizing compiler. Without a spare core, it delays the start
     * and the first requests. TLS needs it, because only optimized code uses the CPU's AES instructions.
     */
    public boolean prefersQuickCompiler(int cores) {
        return !secure && cores < 2 * brokers;
    }

    public int replicationFactor() {
        return isFaultTolerant() ? FAULT_TOLERANT_BROKERS : 1;
    }
}
