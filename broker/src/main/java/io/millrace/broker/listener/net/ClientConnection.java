package io.millrace.broker.listener.net;

import io.millrace.common.net.EventLoops;
import io.millrace.common.net.PeriodicTask;
import io.millrace.common.net.ReceiveMemoryPool;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.config.BrokerSettings.PortLimits;
import io.millrace.node.config.NamedListener;
import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.quota.ConnectionQuota;
import io.millrace.protocol.security.ListenerSecurity;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import io.netty.channel.Channel;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.socket.DuplexChannel;
import io.netty.handler.ssl.SslHandler;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * One connection of a client, as its protocol sees it. It enforces the handshake deadline and the idle timeout.
 *
 * <p>The accessors and {@link #close} are thread-safe. Call the other methods on the connection's event loop.
 */
public final class ClientConnection {
    /** The approximate heap size of a connection with its socket and its address, without TLS and its protocol. */
    static final int HEAP_BYTES = 2 << 10;

    /** How long a refused client has to send its first call, and to read the reason. */
    private static final Duration REFUSAL_TIME = Duration.ofSeconds(2);

    /** What the connection is charged in the memory pool. The registry's lock guards it. */
    int chargedBytes;

    private final Channel channel;
    private final InetSocketAddress remoteAddress;
    /** Empty for the default listener. */
    private final Optional<NamedListener> listener;

    private final String id;
    private final ClientConnectionRegistry registry;
    private final PortLimits limits;

    private volatile @Nullable SSLSession tlsSession;
    private volatile @Nullable Owner owner;
    private volatile boolean hasInputEnded;
    private @Nullable Future<?> timer;
    private ConnectionQuota.@Nullable Lease quotaLease;
    private boolean handshakeCompleted;

    /** Null unless the port had no space for this connection. It then stays open only to report that. */
    private ClientConnectionRegistry.@Nullable Refusal refusal;

    /** Whether the registry lists this connection as unused or idle, so that a new one may replace it. */
    private boolean replaceable = true;

    private boolean closing;
    private boolean closeRecorded;
    private int requestsInFlight;
    private long idleSinceNanos;

    ClientConnection(
            Channel channel,
            InetSocketAddress remoteAddress,
            Optional<NamedListener> listener,
            ClientConnectionRegistry registry) {
        this.listener = listener;
        this.channel = channel;
        this.remoteAddress = remoteAddress;
        this.id = remoteAddress.getAddress().getHostAddress() + ":" + remoteAddress.getPort();
        this.registry = registry;
        this.limits = registry.limits();
    }

    public InetSocketAddress remoteAddress() {
        return remoteAddress;
    }

    /** Returns the client's address and port, which identify the connection in logs and in memory accounting. */
    public String id() {
        return id;
    }

    /**
     * Returns false once either side has closed the connection. That includes a client that has closed only its output,
     * because the broker cannot distinguish it from one that has gone.
     */
    public boolean isOpen() {
        return channel.isOpen() && !hasInputEnded;
    }

    /** Records that the client has closed its output, for a protocol that still responds then. */
    public void onInputEnded() {
        hasInputEnded = true;
    }

    /** Returns the context of a request on this connection. */
    public RequestContext contextOf(Session session) {
        return RequestContext.of(
                session,
                new ConnectionId(
                        remoteAddress, listener.map(NamedListener::name).orElse(NamedListener.DEFAULT)));
    }

    /** Returns the security protocol of a named listener. The default listener accepts all credentials. */
    public Optional<ListenerSecurity> security() {
        return listener.map(NamedListener::security);
    }

    /** Returns the setting that determines whether this connection needs TLS and credentials. */
    public String securitySetting() {
        return "millrace."
                + listener.map(named -> named.key("security-protocol")).orElse("security.enabled");
    }

    /**
     * Identifies the client as {@link Authenticator#authenticate} does, but only by the kind of credentials that its
     * listener accepts. Thread-safe.
     */
    public CompletionStage<Session> authenticate(Authenticator authenticator, String authorization) {
        ListenerSecurity security = security().orElse(null);
        if (security != null && authenticator.isEnabled()) {
            if (security.usesSasl() == authorization.isEmpty()) {
                return authenticator.refuse(
                        "this listener uses " + security + ", which "
                                + (security.usesSasl() ? "requires a" : "accepts no") + " password or token",
                        remoteAddress);
            } else if (security == ListenerSecurity.PLAINTEXT) {
                return authenticator.admitAnonymous(remoteAddress);
            }
        }
        return authenticator.authenticate(authorization, tlsSession(), remoteAddress);
    }

    /** Returns the TLS session, which is established before a protocol is installed. Empty without TLS. */
    public Optional<SSLSession> tlsSession() {
        return Optional.ofNullable(tlsSession);
    }

    /** Returns the pool for partly received frames, which all connections of the port share. */
    public ReceiveMemoryPool receiveMemory() {
        return registry.receiveMemory();
    }

    /** Returns the holder of this connection's receive memory: its owner, or its address while it has none. */
    public Object memoryHolder() {
        Owner first = owner;
        return first == null || first.principal().isEmpty() ? remoteAddress.getAddress() : first;
    }

    /** Returns a principal as an owner of memory. Thread-safe. */
    public Owner ownerOf(Principal principal) {
        return registry.ownerOf(principal);
    }

    /** Returns the deadline of a partly received frame. */
    public Duration receiveTimeout() {
        return limits.receiveTimeout();
    }

    public Duration idleTimeout() {
        return limits.idleTimeout();
    }

    /** Returns the text that names the setting of a timeout in a log line. Those of the HTTP port have no setting. */
    String settingHint(String name) {
        return registry.isHttpPort() ? "" : " (millrace.client." + name + ")";
    }

    /** Replaces the handshake deadline with the idle timeout. The first request has the same effect. */
    public void handshakeCompleted() {
        if (!handshakeCompleted && refusal == null) {
            handshakeCompleted = true;
            idleSinceNanos = nowNanos();
            scheduleIdleCheck(limits.idleTimeout().toNanos());
        }
    }

    /**
     * Counts this connection against the quota of a principal that has authenticated on it, until it closes.
     *
     * @throws io.millrace.errors.ApiException QUOTA_EXCEEDED or OVERLOADED if the principal or the port may have no
     *     more
     */
    public void countFor(Principal principal) {
        if (refusal != null) {
            throw new RequestError.Overloaded(refusal.reason(), 0).asException();
        }
        ConnectionQuota quota = registry.quota();
        if (quota == null) {
            return;
        }
        if (quotaLease == null) {
            ConnectionQuota.Lease lease = quota.open(
                    () -> close(CloseCause.QUOTA_LOWERED, "its principal has more connections than its quota allows"));
            quotaLease = lease;
            var _ = channel.closeFuture().addListener(closed -> lease.close());
        }
        quotaLease.admit(principal);
        registry.assign(this, principal);
    }

    /** Records a request on the HTTP port, which decides which connection a new one replaces. Thread-safe. */
    public void usedBy(Principal principal) {
        registry.markUsedBy(this, principal);
    }

    /** Returns the first principal that has authenticated on this connection. */
    public Optional<Owner> owner() {
        return Optional.ofNullable(owner);
    }

    void setOwner(Owner first) {
        owner = first;
    }

    /** Records the start of a request or stream. The connection is not idle until {@link #requestFinished}. */
    public void requestStarted() {
        requestsInFlight++;
        if (replaceable) {
            replaceable = false;
            handshakeCompleted();
            registry.markUsed(this);
        }
    }

    public void requestFinished() {
        if (--requestsInFlight == 0) {
            idleSinceNanos = nowNanos();
        }
    }

    /**
     * Closes the connection without waiting for unsent data. The first call is counted and logged.
     *
     * @param detail what happened, for the log; text from the client must already be escaped
     */
    public void close(CloseCause cause, String detail) {
        EventLoops.run(channel.eventLoop(), () -> {
            if (closing || !channel.isOpen()) {
                return;
            }
            closing = true;
            recordClose(cause, detail);
            // The first close lets the protocol notify the client. The second one bypasses a handler that delays it.
            // Kafka's Java client takes a TLS alert during the handshake for a failed authentication, and gives up.
            if (tlsSession != null
                    || channel.pipeline().get(SslHandler.class) == null
                    || cause == CloseCause.TLS_ERROR) {
                var _ = channel.close();
            }
            ChannelHandlerContext first = channel.pipeline().firstContext();
            if (first != null) {
                var unusedToo = first.close();
            }
        });
    }

    /** Ends the output after the data that has been written. The client can still read it, and then closes. */
    public void shutdownOutput() {
        SslHandler ssl = channel.pipeline().get(SslHandler.class);
        if (ssl == null) {
            shutdownSocketOutput();
        } else {
            var _ = ssl.closeOutbound().addListener(notified -> shutdownSocketOutput());
        }
    }

    private void shutdownSocketOutput() {
        var _ = channel instanceof DuplexChannel duplex ? duplex.shutdownOutput() : channel.close();
    }

    /** Counts and logs the first reason for closing the connection, without closing it. */
    void recordClose(CloseCause cause, String detail) {
        if (!closeRecorded) {
            closeRecorded = true;
            registry.recordClose(this, cause, detail);
        }
    }

    void onTlsEstablished(SSLSession session) {
        tlsSession = session;
    }

    /** Counts and logs a refusal, and makes every call fail with it. Call it before {@link #start}. */
    void refuse(ClientConnectionRegistry.Refusal why) {
        refusal = why;
        recordClose(why.cause(), why.reason());
    }

    /** Closes the connection if it was refused, and returns whether it was. */
    boolean closeIfRefused() {
        if (refusal != null) {
            close(refusal.cause(), refusal.reason());
        }
        return refusal != null;
    }

    void start() {
        schedule((refusal == null ? limits.receiveTimeout() : REFUSAL_TIME).toNanos());
        var _ = channel.closeFuture().addListener(closed -> cancelTimer());
    }

    private void onTimer() {
        if (closeIfRefused()) {
            return;
        } else if (!handshakeCompleted) {
            close(
                    CloseCause.HANDSHAKE_TIMEOUT,
                    "no handshake within " + limits.receiveTimeout().toMillis() + " ms"
                            + settingHint("receive-timeout"));
            return;
        }
        long idleNanos = requestsInFlight > 0 ? 0 : nowNanos() - idleSinceNanos;
        long remainingNanos = limits.idleTimeout().toNanos() - idleNanos;
        if (remainingNanos > 0) {
            if (!replaceable && idleNanos >= limits.receiveTimeout().toNanos()) {
                replaceable = true;
                registry.markIdle(this);
            }
            scheduleIdleCheck(remainingNanos);
        } else {
            close(
                    CloseCause.IDLE_TIMEOUT,
                    "no request for " + limits.idleTimeout().toSeconds() + " s" + settingHint("idle-timeout"));
        }
    }

    private void scheduleIdleCheck(long remainingNanos) {
        schedule(Math.min(remainingNanos, limits.receiveTimeout().toNanos()));
    }

    private void schedule(long delayNanos) {
        cancelTimer();
        if (channel.isOpen()) {
            timer = channel.eventLoop()
                    .schedule(PeriodicTask.closing(channel, this::onTimer), delayNanos, TimeUnit.NANOSECONDS);
        }
    }

    private void cancelTimer() {
        if (timer != null) {
            timer.cancel(false);
        }
    }

    private long nowNanos() {
        return channel.eventLoop().ticker().nanoTime();
    }
}
