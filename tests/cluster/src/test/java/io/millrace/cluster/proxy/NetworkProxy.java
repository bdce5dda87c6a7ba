package io.millrace.cluster.proxy;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.function.ToIntFunction;

/**
 * A simulated network between brokers 1 to n. Each broker port has a proxy to which the other brokers connect. A link
 * carries all traffic from one broker to another, on connections opened by either. Each link can be cut separately.
 *
 * <p>The proxy identifies a broker by its source loopback address ({@link #hostOf}), which Linux provides without
 * configuration. A cut link holds back data, closes and refusals, as a network that drops packets does. When it is
 * healed, pending data is delivered late, or dropped if the connections are reset. Unlike on a real network, a TCP
 * connect succeeds during a cut, and the opposite direction keeps flowing because the proxy acknowledges its packets.
 */
public final class NetworkProxy implements Closeable {
    private static final int HOST_BASE = 10;
    private static final int BUFFER_BYTES = 64 * 1024;

    private final List<ServerSocket> listeners = new ArrayList<>();
    private final Link[][] links;
    private final ToIntFunction<Socket> callerId;
    private volatile boolean closed;

    /** Creates a proxy for brokers that connect from the addresses of {@link #hostOf}, which macOS does not have. */
    public NetworkProxy(int size) {
        this(size, NetworkProxy::brokerAtSourceAddress);
    }

    /** Creates a proxy with a function that returns the id of the broker that has opened an accepted connection. */
    NetworkProxy(int size, ToIntFunction<Socket> callerId) {
        this.callerId = callerId;
        links = new Link[size][size];
        for (int from = 0; from < size; from++) {
            for (int to = 0; to < size; to++) {
                links[from][to] = new Link();
            }
        }
    }

    /**
     * Opens one proxy port per broker.
     *
     * @param targetPorts the ports on which the brokers listen, starting with broker 1
     * @return the ports to which other brokers connect, which ascend with the broker id
     */
    public int[] open(int... targetPorts) throws IOException {
        List<ServerSocket> opened = new ArrayList<>();
        while (opened.size() < targetPorts.length) {
            opened.add(new ServerSocket(0, 128, InetAddress.getLoopbackAddress()));
        }
        opened.sort(Comparator.comparingInt(ServerSocket::getLocalPort));
        listeners.addAll(opened);
        for (int i = 0; i < targetPorts.length; i++) {
            int broker = i + 1;
            daemon("accept-" + broker, () -> acceptLoop(opened.get(broker - 1), broker, targetPorts[broker - 1]));
        }
        return opened.stream().mapToInt(ServerSocket::getLocalPort).toArray();
    }

    /** Returns the source address from which a broker must connect. */
    public static String hostOf(int broker) {
        return "127.0.0." + (HOST_BASE + broker);
    }

    private static int brokerAtSourceAddress(Socket caller) {
        byte[] address = caller.getInetAddress().getAddress();
        return address[address.length - 1] - HOST_BASE;
    }

    public boolean isCut(int from, int to) {
        return link(from, to).isCut();
    }

    public void cut(int from, int to) {
        link(from, to).cut();
    }

    public void heal(int from, int to, boolean breakConnections) {
        link(from, to).heal(breakConnections);
    }

    private Link link(int from, int to) {
        return links[from - 1][to - 1];
    }

    private void acceptLoop(ServerSocket listener, int to, int targetPort) {
        while (!closed) {
            try {
                Socket caller = listener.accept();
                int from = callerId.applyAsInt(caller);
                if (from < 1 || from > links.length) {
                    caller.close(); // not one of our brokers
                    continue;
                }
                daemon("link-" + from + "-" + to, () -> connect(link(from, to), link(to, from), caller, targetPort));
            } catch (IOException e) {
                if (!closed) {
                    throw new UncheckedIOException(e);
                }
            }
        }
    }

    private static void connect(Link forward, Link back, Socket caller, int targetPort) {
        Socket target = new Socket();
        forward.register(target);
        back.register(caller);
        try {
            forward.awaitHealed();
            caller.setTcpNoDelay(true);
            target.setTcpNoDelay(true);
            target.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), targetPort));
            Thread responses = daemon("back", () -> pump(back, forward, target, caller));
            pump(forward, back, caller, target);
            responses.join();
        } catch (IOException | InterruptedException e) {
            // The target is not listening.
        } finally {
            back.closeWhenHealed(caller);
            forward.closeWhenHealed(target);
        }
    }

    private static void pump(Link forward, Link back, Socket source, Socket sink) {
        try {
            byte[] buffer = new byte[BUFFER_BYTES];
            InputStream in = source.getInputStream();
            for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                forward.awaitHealed();
                sink.getOutputStream().write(buffer, 0, read);
            }
            forward.awaitHealed();
            sink.shutdownOutput();
        } catch (IOException e) {
            forward.closeWhenHealed(sink);
            back.closeWhenHealed(source);
        }
    }

    public static Thread daemon(String name, Runnable work) {
        Thread thread = new Thread(work, name);
        thread.setDaemon(true);
        thread.start();
        return thread;
    }

    @Override
    public void close() throws IOException {
        closed = true;
        for (ServerSocket listener : listeners) {
            listener.close();
        }
        for (Link[] from : links) {
            for (Link link : from) {
                do {
                    link.heal(true);
                } while (link.isCut());
            }
        }
    }

    /** The traffic from one broker to another. */
    public static final class Link {
        /** The sockets to which this link delivers. */
        private final List<Socket> sockets = new ArrayList<>();
        /** The number of active faults that cut this link. */
        private int cuts;

        public synchronized void cut() {
            cuts++;
        }

        public synchronized void heal(boolean breakConnections) {
            cuts = Math.max(0, cuts - 1);
            if (breakConnections && cuts == 0) {
                List.copyOf(sockets).forEach(Link::closeQuietly);
                sockets.clear();
            }
            notifyAll();
        }

        public synchronized boolean isCut() {
            return cuts > 0;
        }

        public synchronized void awaitHealed() {
            try {
                while (cuts > 0) {
                    wait();
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
            }
        }

        public synchronized void register(Socket socket) {
            sockets.add(socket);
        }

        public synchronized void closeWhenHealed(Socket socket) {
            awaitHealed();
            closeQuietly(socket);
            sockets.remove(socket);
        }

        private static void closeQuietly(Socket socket) {
            try {
                socket.close();
            } catch (IOException e) {
                // The socket is unusable either way.
            }
        }
    }
}
