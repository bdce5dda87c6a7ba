package io.millrace.embedded.runtime;

import io.millrace.broker.Broker;
import io.millrace.embedded.EmbeddedBroker;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.InvalidSettingsException;
import io.millrace.node.config.SettingsLoader;
import io.millrace.node.storage.StartupException;
import java.net.URI;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;

/** The adapter from {@link Broker} to {@link EmbeddedBroker}. It is created by name. Thread-safe. */
public final class BrokerFactory implements EmbeddedBroker.Factory {
    @Override
    public EmbeddedBroker.Launcher configure(Optional<Path> file, Map<String, String> overrides) {
        BrokerSettings settings = withBrokerClassLoader(() -> SettingsLoader.load(file, Map.of(), overrides));
        return new EmbeddedBroker.Launcher(
                settings.clientListener().address().toString(),
                URI.create(settings.security().httpScheme() + "://"
                        + settings.http().advertised()),
                settings.dataDir(),
                () -> new Running(withBrokerClassLoader(() -> Broker.start(settings))));
    }

    /**
     * Runs code of the broker on a thread of the application. Libraries find their plugins through the thread's context
     * class loader, and new threads inherit it. The broker's exceptions become ones that the application can name.
     */
    private static <T> T withBrokerClassLoader(Supplier<T> action) {
        Thread thread = Thread.currentThread();
        ClassLoader previous = thread.getContextClassLoader();
        thread.setContextClassLoader(BrokerFactory.class.getClassLoader());
        try {
            return action.get();
        } catch (InvalidSettingsException e) {
            throw new IllegalArgumentException(e.getMessage(), e);
        } catch (StartupException e) {
            throw new IllegalStateException(e.getMessage(), e);
        } finally {
            thread.setContextClassLoader(previous);
        }
    }

    private record Running(Broker broker) implements EmbeddedBroker {
        @Override
        public CompletableFuture<Void> whenReady() {
            return broker.whenReady().toCompletableFuture();
        }

        @Override
        public CompletableFuture<String> whenTerminated() {
            return broker.whenTerminated().thenApply(Broker.Termination::reason).toCompletableFuture();
        }

        @Override
        public String unmetConditions() {
            return broker.readiness().missing().toString();
        }

        @Override
        public long appliedMetadataIndex() {
            return broker.appliedMetadataIndex();
        }

        @Override
        public void close() {
            broker.close();
        }
    }
}
