package io.millrace.client.internal.queue;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.consumer.MissingTopics;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.SessionStream;
import io.millrace.client.internal.util.ThrottledLog;
import io.millrace.client.internal.util.Timers;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.QueueSubscription;
import io.millrace.protocol.v1.ReceiveRequest;
import io.millrace.protocol.v1.ReceiveResponse;
import java.time.Duration;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The stream of one queue consumer. It reconnects with the same member id until an error is permanent. It also waits
 * while none of its topics exists. All methods and all listener calls run under the consumer's lock.
 */
final class QueueConnection {
    private static final Logger LOG = LoggerFactory.getLogger(QueueConnection.class);

    /** Opens a stream, with retries until the client's timeout. */
    interface Connector {
        CompletableFuture<SessionStream<ReceiveRequest, ReceiveResponse>> connect(
                String memberId, Consumer<ReceiveResponse> onResponse);
    }

    interface Listener {
        void onConnected();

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
        MissingTopics missingTopics = new MissingTopics(subscription.getGroup(), caller.metadata(), timers);
        Set<String> topics = Set.copyOf(subscription.getTopicsList());
        return (memberId, onResponse) -> {
            // The metadata names the other brokers, which are needed if the bootstrap broker fails.
            var _ = caller.metadata().refresh(subscription.getTopics(0));
            missingTopics.check(topics);
            Consumer<ReceiveResponse> responses = onResponse.andThen(response -> missingTopics.check(topics));
            RetryingCaller.Exchange<ReceiveRequest, SessionStream<ReceiveRequest, ReceiveResponse>> open =
                    (connections, address, request, timeout) -> connections.openSession(
                            address, QueueServiceGrpc.getReceiveMethod(), request, timeout, responses);
            return caller.call(new RetryingCaller.Request<>(
                            open,
                            ReceiveRequest.newBuilder()
                                    .setSubscribe(subscription.toBuilder().setMemberId(memberId))
                                    .build(),
                            RetryingCaller.Route.AnyBroker.ANY,
                            true,
                            settings.attemptTimeout(),
                            settings.timeout()))
                    .thenApply(RetryingCaller.Reply::message);
        };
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
            listener.onConnected();
            Futures.onComplete(
                    opened.ended(),
                    done -> onEnded(
                            new MillraceException(ErrorCode.CONNECTION_LOST, "the broker ended the stream", Map.of())),
                    this::onEnded);
        }
    }

    private void onResponse(ReceiveResponse response) {
        synchronized (lock) {
            if (!closed) {
                failures = 0;
                listener.onResponse(response);
            }
        }
    }

    private void onEnded(MillraceException failure) {
        synchronized (lock) {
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
