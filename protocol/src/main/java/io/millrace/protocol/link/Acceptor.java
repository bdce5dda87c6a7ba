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

/** Lets others in, at one port. */
public final class Acceptor implements LinkChannel {
    /** Who takes a connection, which does not block, and is registered nowhere. */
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
     * Has the port from now on; lets nobody in yet.
     *
     * @param address with port 0: any that is free
     * @param admission whether to keep a connection that was just accepted; it is closed otherwise
     * @param onTrouble receives the first of consecutive accept failures, such as "Too many open files"
     * @throws IOException if nobody can listen there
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

    /** Before the loop starts. */
    public void open(ChannelLoop loop, Host newHost) {
        host = newHost;
        try {
            key = loop.register(channel, SelectionKey.OP_ACCEPT, this);
        } catch (ClosedChannelException e) {
            throw new IllegalStateException("the port was given back", e);
        }
    }

    /** Tries again after trouble: to be called now and then, by the loop's thread. */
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
