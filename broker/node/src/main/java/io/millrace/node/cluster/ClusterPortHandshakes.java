package io.millrace.node.cluster;

import io.millrace.common.net.RateLimitedLog;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.channels.SocketChannel;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Queue;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The deadline and the limit for TLS handshakes on the cluster port. Artery has neither, and it allocates more than 100
 * KiB for each connection. At the limit the oldest handshake is aborted, so silent connections cannot lock out a broker.
 *
 * <p>Akka shows an accepted socket only to {@code ConnectionLimitMailbox}, and later asks for a TLS engine without
 * naming the socket. To pair the two, this class passes sockets to Akka one at a time: the next engine belongs to the
 * socket that was passed last. The pairing decides only which socket is closed, never which one is trusted.
 *
 * <p>Thread-safe.
 */
public final class ClusterPortHandshakes {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterPortHandshakes.class);

    private record Accepted(SocketChannel socket, Runnable passToAkka) {}

    private static final class Pending {
        final SocketChannel socket;
        final @Nullable InetAddress address;
        final long startNanos;
        BooleanSupplier isAuthenticated = () -> false;

        Pending(SocketChannel socket, long startNanos) {
            this.socket = socket;
            this.address = socket.socket().getInetAddress();
            this.startNanos = startNanos;
        }
    }

    private final int handshakesMax;
    private final Duration timeout;
    private final LongSupplier nanoClock;
    private final RateLimitedLog limitLog = new RateLimitedLog(LOG);
    private final RateLimitedLog timeoutLog = new RateLimitedLog(LOG);

    /** Holds at most one socket in practice, because Akka accepts the next only after it has received this one. */
    private final Queue<Accepted> waiting = new ArrayDeque<>();

    /** Oldest first. */
    private final List<Pending> pending = new ArrayList<>();

    private @Nullable Pending awaitingEngine;

    public ClusterPortHandshakes(int handshakesMax, Duration timeout, LongSupplier nanoClock) {
        this.handshakesMax = handshakesMax;
        this.timeout = timeout;
        this.nanoClock = nanoClock;
    }

    /** Runs {@code passToAkka}, which must not block, as soon as all earlier sockets have their engines. */
    public synchronized void onAccepted(SocketChannel socket, Runnable passToAkka) {
        waiting.add(new Accepted(socket, passToAkka));
        passNext();
    }

    /**
     * Reports that Akka has created a server engine.
     *
     * @param isAuthenticated tests without blocking whether the engine has completed its handshake with a broker
     */
    synchronized void onEngineCreated(BooleanSupplier isAuthenticated) {
        if (awaitingEngine != null) {
            awaitingEngine.isAuthenticated = isAuthenticated;
            awaitingEngine = null;
            passNext();
        }
    }

    /** Aborts the handshakes that have missed the deadline. Call it periodically. */
    synchronized void abortExpired() {
        removeFinished();
        long now = nanoClock.getAsLong();
        while (!pending.isEmpty() && now - pending.get(0).startNanos >= timeout.toNanos()) {
            timeoutLog.warn(
                    "Closed a connection from {} to the cluster port: no TLS handshake with a broker certificate after"
                            + " {} ms",
                    pending.get(0).address,
                    timeout.toMillis());
            abort(pending.get(0));
        }
        if (awaitingEngine != null && now - awaitingEngine.startNanos >= timeout.toNanos()) {
            awaitingEngine = null;
            passNext();
        }
    }

    private void passNext() {
        if (awaitingEngine != null || waiting.isEmpty()) {
            return;
        }
        Accepted next = waiting.remove();
        Pending started = new Pending(next.socket(), nanoClock.getAsLong());
        abortOldestIfAtLimit(started.address);
        pending.add(started);
        awaitingEngine = started;
        next.passToAkka().run();
    }

    /** One address may use half of the limit. */
    private void abortOldestIfAtLimit(@Nullable InetAddress address) {
        removeFinished();
        List<Pending> sameAddress = pending.stream()
                .filter(other -> Objects.equals(other.address, address))
                .toList();
        boolean isAddressAtLimit = sameAddress.size() >= Math.max(1, handshakesMax / 2);
        if (isAddressAtLimit || pending.size() >= handshakesMax) {
            List<Pending> candidates = isAddressAtLimit ? sameAddress : pending;
            limitLog.warn(
                    "millrace.cluster.port has {} connections without a TLS handshake, which is the limit. Closing the"
                            + " oldest ones, such as from {}. Only brokers should be able to reach this port",
                    candidates.size(),
                    candidates.get(0).address);
            abort(candidates.get(0));
        }
    }

    private void removeFinished() {
        pending.removeIf(handshake -> !handshake.socket.isOpen() || handshake.isAuthenticated.getAsBoolean());
    }

    /** Ends the input, so that Akka closes the socket. Akka would not notice a closed socket, and keep its actors. */
    private void abort(Pending handshake) {
        pending.remove(handshake);
        try {
            handshake.socket.shutdownInput();
        } catch (IOException e) {
            // The connection has already ended.
        }
    }
}
