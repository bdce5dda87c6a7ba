package io.millrace.node.cluster.membership;

import akka.actor.Address;
import akka.event.EventStream;
import akka.remote.FailureDetector;
import akka.remote.FailureDetectorRegistry;
import com.typesafe.config.Config;
import org.jspecify.annotations.Nullable;

/**
 * Akka's failure detector for one member. It ignores Akka's own heartbeats, and repeats what {@link MembershipRules}
 * concludes from the peer connections. Thread-safe.
 */
public final class PeerFailureDetector implements FailureDetector {
    /**
     * The value that {@link #report} passes to a detector. Akka 2.8 does not give a detector the address of its member,
     * so the detector cannot look the value up. Instead, {@code report} sends a heartbeat for that address, and Akka's
     * registry calls the right detector on the same thread. For Akka's own heartbeats, the value is null.
     */
    private static final ThreadLocal<@Nullable Boolean> REPORT = new ThreadLocal<>();

    private volatile boolean available = true;

    /** Called by Akka. */
    public PeerFailureDetector(Config config, EventStream events) {}

    static void report(FailureDetectorRegistry<Address> registry, Address member, boolean available) {
        REPORT.set(available);
        try {
            registry.heartbeat(member);
        } finally {
            REPORT.remove();
        }
    }

    @Override
    public void heartbeat() {
        Boolean report = REPORT.get();
        if (report != null) {
            available = report;
        }
    }

    @Override
    public boolean isAvailable() {
        return available;
    }

    @Override
    public boolean isMonitoring() {
        return true;
    }
}
