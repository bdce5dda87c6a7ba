package io.millrace.benchmarks.servers;

import java.io.IOException;
import java.util.List;
import java.util.Optional;

/** A cluster of three servers of one kind, each in its own process on loopback, and their data on disk. */
public interface ServerCluster extends AutoCloseable {
    int COUNT = 3;

    /** The number of ports reserved for each cluster. */
    int PORTS = 20;

    /**
     * Checks whether the servers can be started on this machine.
     *
     * @return the reason why not, or empty if they can
     */
    Optional<String> unavailableReason();

    /** Starts the servers. They may need some time before a topic can be created. */
    void start() throws Exception;

    /** Returns the bootstrap addresses as a comma-separated list of {@code host:port}. */
    String bootstrap();

    List<Long> pids();

    /** Returns the name and version of the system. */
    String description();

    /** Stops the servers. */
    @Override
    void close() throws IOException;
}
