package io.millrace.client.internal.queue;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.SessionStream;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.v1.QueueSubscription;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The stream of one queue consumer. It reconnects with the same member id until an error is permanent. It also waits
 * while none of its topics exists, and moves to another broker when its connector asks for that. All methods and all listener calls run under the consumer's lock.
 */
final class QueueConnection {
    private static final Logger LOG = LoggerFactory.getLogger(QueueConnection.class);

    /** Opens a stream, with retries until the client's timeout. */
    interface Connector {
        CompletableFuture<SessionStream<ReceiveRequest, ReceiveResponse>> connect(
                String memberId, Consumer<ReceiveResponse> onResponse);

        /** Sees each response, and runs the action, on any thread, if the next stream would be at a better broker. */
        default void considerMove(ReceiveResponse response, Runnable move) {}
    }

    interface Listener {
        void onConnected(ReceiveResponse firstResponse);

        void onResponse(ReceiveResponse response);

        /** Reports that the credits and the request in flight are lost. */
        void onDisconnected();

        void onFailed(MillraceException failure);
    }

    private final Object lock;
    private final Connector connector;
    private final Timers timers;
    private final IntFunction<Duration> backoff;
    private final Listener listener;
    private final String group;
    private final ClientSettings settings;
    private final ThrottledLog retries;
    private @Nullable SessionStream<ReceiveRequest, ReceiveResponse> stream;
    private String memberId = "";
    private int failures;
    private boolean closed;

    /** Set from the start of a move until the next stream has opened or failed. It then completes. */
    private @Nullable CompletableFuture<Void> move;

    QueueConnection(
            Object lock,
            String group,
            ClientSettings settings,
            Connector connector,
            Timers timers,
            IntFunction<Duration> backoff,
            Listener listener) {
        this.lock = lock;
        this.group = group;
        this.settings = settings;
        this.retries = new ThrottledLog(QueueConnection.class, timers);
        this.connector = connector;
        this.timers = timers;
        this.backoff = backoff;
        this.listener = listener;
    }

    static Connector connector(
            QueueSubscription subscription, ClientSettings settings, RetryingCaller caller, Timers timers) {
        return new QueueConnector(subscription, settings, caller, timers);
    }

    static boolean isTransient(MillraceException failure) {
        return RetryRules.isOutage(failure) || failure.errorCode() == ErrorCode.INTERNAL_ERROR;
    }

    void connect() {
        synchronized (lock) {
            if (!closed) {
                Futures.onComplete(connector.connect(memberId, this::onResponse), this::onOpened, this::onEnded);
            }
        }
    }

    /** Returns the stream, or null while there is none. */
    @Nullable SessionStream<ReceiveRequest, ReceiveResponse> stream() {
        return stream;
    }

    /** Leaves the group. The callback runs when the stream has ended, which is at the latest after the timeout. */
    void close(Duration timeout, Runnable onClosed) {
        if (closed) {
            return;
        } else if (move != null) {
            var _ = move.thenRun(() -> close(timeout, onClosed)); // Only the next stream can leave the group.
            return;
        }
        closed = true;
        var last = stream;
        stream = null;
        if (last == null) {
            onClosed.run();
            return;
        }
        last.halfClose();
        timers.schedule(timeout, () -> last.cancel("Timed out leaving the share group"));
        Futures.onComplete(last.ended(), done -> onClosed.run(), failure -> onClosed.run());
    }

    private void onOpened(SessionStream<ReceiveRequest, ReceiveResponse> opened) {
        synchronized (lock) {
            if (closed) {
                opened.halfClose();
                return;
            }
            stream = opened;
            memberId = opened.firstResponse().getSubscribed().getMemberId();
            LOG.info("Client {} is connected to share group {} as member {}", settings.clientId(), group, memberId);
            listener.onConnected(opened.firstResponse());
            endMove();
            considerMove(opened.firstResponse());
            Futures.onComplete(opened.ended(), done -> onCompleted(), this::onEnded);
        }
    }

    private void considerMove(ReceiveResponse response) {
        var current = stream;
        if (current != null) {
            connector.considerMove(response, () -> startMove(current));
        }
    }

    /**
     * Asks the broker to end the stream after its last response. A cancellation could lose messages in flight, which
     * would then wait until their leases expire.
     */
    private void startMove(SessionStream<ReceiveRequest, ReceiveResponse> from) {
        synchronized (lock) {
            if (from.equals(stream)) {
                stream = null;
                move = new CompletableFuture<>();
                from.send(ReceiveRequest.newBuilder().setKeepLeases(true).build());
                from.halfClose();
                timers.schedule(settings.attemptTimeout(), () -> from.cancel("Timed out moving to another broker"));
            }
        }
    }

    private void endMove() {
        CompletableFuture<Void> ended = move;
        move = null;
        if (ended != null) {
            ended.complete(null);
        }
    }

    private void onCompleted() {
        synchronized (lock) {
            if (move == null) {
                onEnded(new MillraceException(ErrorCode.CONNECTION_LOST, "the broker ended the stream", Map.of()));
            } else {
                listener.onDisconnected();
                connect();
            }
        }
    }

    private void onResponse(ReceiveResponse response) {
        synchronized (lock) {
            if (!closed) {
                failures = 0;
                listener.onResponse(response);
                considerMove(response);
            }
        }
    }

    private void onEnded(MillraceException failure) {
        synchronized (lock) {
            endMove();
            if (closed) {
                return;
            }
            stream = null;
            listener.onDisconnected();
            boolean mustFailFast = memberId.isEmpty() && settings.firstContactTimeout() != null;
            boolean canPass = isTransient(failure)
                    || failure.errorCode() == ErrorCode.UNKNOWN_MEMBER
                    || RetryRules.mayBeStaleMetadata(failure);
            if (canPass && !mustFailFast) {
                retries.warn("Not connected to share group {}, retrying: {}", group, failure.getMessage());
                timers.schedule(backoff.apply(++failures), this::connect);
            } else {
                listener.onFailed(failure);
            }
        }
    }
}
