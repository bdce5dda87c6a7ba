package io.millrace.protocol.net;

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
public final class Acceptor implements ChannelHandler {
    /** Receives accepted connections. Each is in non-blocking mode and is not yet registered with a selector. */
    @FunctionalInterface
    public interface ConnectionHandler {
        void onAccepted(SocketChannel socket) throws IOException;
    }

    private final ServerSocketChannel channel;
    private final Predicate<SocketChannel> admission;
    private final Consumer<IOException> onError;
    private boolean failing;
    private @Nullable SelectionKey key;
    private @Nullable ConnectionHandler handler;

    private Acceptor(ServerSocketChannel channel, Predicate<SocketChannel> admission, Consumer<IOException> onError) {
        this.channel = channel;
        this.admission = admission;
        this.onError = onError;
    }

    /**
     * Binds the port. Connections are not accepted until {@link #register} is called.
     *
     * @param address the address to bind; port 0 selects any free port
     * @param admission decides whether to keep a newly accepted connection; a rejected connection is closed
     * @param onError receives the first of consecutive accept failures, such as "Too many open files"
     * @throws IOException if the address cannot be bound
     */
    public static Acceptor bind(
            InetSocketAddress address, Predicate<SocketChannel> admission, Consumer<IOException> onError)
            throws IOException {
        ServerSocketChannel channel = ServerSocketChannel.open();
        try {
            channel.bind(address);
            channel.configureBlocking(false);
            return new Acceptor(channel, admission, onError);
        } catch (IOException e) {
            ChannelHandler.closeQuietly(channel);
            throw e;
        }
    }

    public int port() {
        return channel.socket().getLocalPort();
    }

    /** Registers with the event loop. Must be called before the loop starts. */
    public void register(EventLoop loop, ConnectionHandler newHandler) {
        handler = newHandler;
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
        ConnectionHandler currentHandler = handler;
        try {
            SocketChannel socket = channel.accept();
            if (socket != null && currentHandler != null) {
                admit(socket, currentHandler);
            }
            failing = false;
        } catch (IOException e) {
            if (!failing) {
                onError.accept(e);
            }
            failing = true;
            if (open != null) {
                open.interestOps(0); // until the next retry
            }
        }
    }

    private void admit(SocketChannel socket, ConnectionHandler handler) throws IOException {
        if (!admission.test(socket)) {
            ChannelHandler.closeQuietly(socket);
            return;
        }
        try {
            socket.configureBlocking(false);
            socket.setOption(StandardSocketOptions.TCP_NODELAY, true);
            handler.onAccepted(socket);
        } catch (IOException | RuntimeException e) {
            ChannelHandler.closeQuietly(socket);
            throw e;
        }
    }

    @Override
    public void close() {
        ChannelHandler.closeQuietly(channel);
    }
}
