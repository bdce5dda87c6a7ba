package io.millrace.embedded;

import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/**
 * A running broker in this JVM. The signatures have only JDK types, because the broker has its own copy of every
 * library. Thread-safe.
 */
public interface EmbeddedBroker extends AutoCloseable {
    /**
     * Validates the settings of a broker, without starting it.
     *
     * @param file a configuration file, which {@code settings} override
     * @throws IllegalArgumentException if a setting is invalid
     */
    static Launcher configure(Optional<Path> file, Map<String, String> settings) {
        return BrokerClassLoader.factory().configure(file, settings);
    }

    /** Returns a future that completes when the broker serves clients. */
    CompletableFuture<Void> whenReady();

    /** Returns a future that completes with the reason when the broker has stopped. */
    CompletableFuture<String> whenTerminated();

    /** Describes why the broker is not ready. */
    String unmetConditions();

    /** Returns the index of the last entry of the metadata log that the broker has applied. */
    long appliedMetadataIndex();

    /** Shuts the broker down gracefully, and waits until it has stopped. */
    @Override
    void close();

    /**
     * A configured broker.
     *
     * @param clientAddress the client listener, as {@code host:port}
     * @param starter starts the broker; it can be called again after the broker has stopped
     */
    record Launcher(String clientAddress, URI http, Path dataDirectory, Supplier<EmbeddedBroker> starter) {}

    /** The entry point into the broker's class loader. */
    interface Factory {
        /** Implements {@link EmbeddedBroker#configure}. */
        Launcher configure(Optional<Path> file, Map<String, String> settings);
    }
}
