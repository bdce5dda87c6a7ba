package io.millrace.protocol.link;

import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.StandardSocketOptions;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.SelectionKey;
import java.nio.channels.ServerSocketChannel;
import java.nio.channels.SocketChannel;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/** Accepts TCP connections on one port. */
public final class Acceptor implements LinkChannel {
    /** Receives accepted connections. Each is in non-blocking mode and is not yet registered with a selector. */
    @FunctionalInterface
    public interface Host {
        void welcome(SocketChannel caller) throws IOException;
    }

    private final ServerSocketChannel channel;
    private final Predicate<SocketChannel> admission;
    private final Consumer<IOException> onTrouble;
    private boolean failing;
    private @Nullable SelectionKey key;
    private @Nullable Host host;

    private Acceptor(ServerSocketChannel channel, Predicate<SocketChannel> admission, Consumer<IOException> onTrouble) {
        this.channel = channel;
        this.admission = admission;
        this.onTrouble = onTrouble;
    }

    /**
     * Binds the port. Connections are not accepted until {@link #open} is called.
     *
     * @param address the address to bind; port 0 selects any free port
     * @param admission decides whether to keep a newly accepted connection; a rejected connection is closed
     * @param onTrouble receives the first of consecutive accept failures, such as "Too many open files"
     * @throws IOException if the address cannot be bound
     */
    public static Acceptor bind(
            InetSocketAddress address, Predicate<SocketChannel> admission, Consumer<IOException> onTrouble)
            throws IOException {
        ServerSocketChannel channel = ServerSocketChannel.open();
        try {
            channel.bind(address);
            channel.configureBlocking(false);
            return new Acceptor(channel, admission, onTrouble);
        } catch (IOException e) {
            LinkChannel.closeQuietly(channel);
            throw e;
        }
    }

    public int port() {
        return channel.socket().getLocalPort();
    }

    /** Registers with the event loop. Must be called before the loop starts. */
    public void open(ChannelLoop loop, Host newHost) {
        host = newHost;
        try {
            key = loop.register(channel, SelectionKey.OP_ACCEPT, this);
        } catch (ClosedChannelException e) {
            throw new IllegalStateException("the server socket is already closed", e);
        }
    }

    /** Resumes accepting after a failure. Must be called periodically on the event loop thread. */
    public void retry() {
        SelectionKey open = key;
        if (open != null && open.isValid()) {
            open.interestOps(SelectionKey.OP_ACCEPT);
        }
    }

    @Override
    public void onReady() {
        SelectionKey open = key;
        Host takes = host;
        try {
            SocketChannel caller = channel.accept();
            if (caller != null && takes != null) {
                letIn(caller, takes);
            }
            failing = false;
        } catch (IOException e) {
            if (!failing) {
                onTrouble.accept(e);
            }
            failing = true;
            if (open != null) {
                open.interestOps(0); // until the next retry
            }
        }
    }

    private void letIn(SocketChannel caller, Host host) throws IOException {
        if (!admission.test(caller)) {
            LinkChannel.closeQuietly(caller);
            return;
        }
        try {
            caller.configureBlocking(false);
            caller.setOption(StandardSocketOptions.TCP_NODELAY, true);
            host.welcome(caller);
        } catch (IOException | RuntimeException e) {
            LinkChannel.closeQuietly(caller);
            throw e;
        }
    }

    @Override
    public void close() {
        LinkChannel.closeQuietly(channel);
    }
}
