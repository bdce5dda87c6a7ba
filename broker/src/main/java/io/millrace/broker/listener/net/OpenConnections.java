package io.millrace.broker.listener.net;

import io.netty.channel.Channel;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;

/** The open connections of one protocol, which a graceful shutdown stops and waits for. Thread-safe. */
public final class OpenConnections {
    private final Map<Channel, Runnable> stopActions = new ConcurrentHashMap<>();
    private final CompletableFuture<Void> allClosed = new CompletableFuture<>();
    private volatile boolean stopping;

    /** Adds a connection until it closes. The action must be thread-safe and idempotent. */
    public void add(Channel channel, Runnable stop) {
        stopActions.put(channel, stop);
        var _ = channel.closeFuture().addListener(closed -> {
            stopActions.remove(channel);
            completeIfDrained();
        });
        if (stopping) {
            stop.run();
        }
    }

    /** Stops all current and future connections. The stage completes when all are closed. */
    public CompletionStage<Void> drain() {
        stopping = true;
        stopActions.values().forEach(Runnable::run);
        completeIfDrained();
        return allClosed.minimalCompletionStage();
    }

    private void completeIfDrained() {
        if (stopping && stopActions.isEmpty()) {
            allClosed.complete(null);
        }
    }
}
