package io.millrace.cluster.chaos;

import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.ArrayList;
import java.util.List;

/**
 * A simulated network between brokers 1 to n. Each broker port has a proxy to which the other brokers connect. A link
 * consists of the connections from one broker to another, and each link can be cut separately.
 *
 * <p>The proxy identifies a broker by its source loopback address ({@link #hostOf}), which Linux provides without
 * configuration. While a link is cut, its connections stay open but carry no data, as on a network that drops packets.
 * When it is healed, pending data is delivered late, or dropped if the connections are reset.
 */
final class NetworkProxy implements Closeable {
    private static final int HOST_BASE = 10;
    private static final int BUFFER_BYTES = 64 * 1024;

    private final List<ServerSocket> listeners = new ArrayList<>();
    private final Link[][] links;
    private volatile boolean closed;

    /**
     * Opens one proxy port per broker.
     *
     * @param targetPorts the ports on which the brokers listen, starting with broker 1
     */
    NetworkProxy(int... targetPorts) throws IOException {
        int size = targetPorts.length;
        links = new Link[size][size];
        for (int from = 0; from < size; from++) {
            for (int to = 0; to < size; to++) {
                links[from][to] = new Link();
            }
        }
        for (int broker = 1; broker <= size; broker++) {
            open(broker, targetPorts[broker - 1]);
        }
    }

    /**
     * Opens a proxy for another port of a broker. It uses the same links.
     *
     * @return the port to which other brokers connect
     */
    int open(int broker, int targetPort) throws IOException {
        ServerSocket listener = new ServerSocket(0, 128, InetAddress.getLoopbackAddress());
        listeners.add(listener);
        daemon("door-" + broker, () -> acceptLoop(listener, broker, targetPort));
        return listener.getLocalPort();
    }

    /** Returns the source address from which a broker must connect. */
    static String hostOf(int broker) {
        return "127.0.0." + (HOST_BASE + broker);
    }

    /** Returns the first proxy port of a broker. */
    int portOf(int broker) {
        return listeners.get(broker - 1).getLocalPort();
    }

    void cut(int from, int to) {
        link(from, to).cut();
    }

    void heal(int from, int to, boolean breakConnections) {
        link(from, to).heal(breakConnections);
    }

    private Link link(int from, int to) {
        return links[from - 1][to - 1];
    }

    private void acceptLoop(ServerSocket listener, int to, int targetPort) {
        while (!closed) {
            try {
                Socket caller = listener.accept();
                byte[] address = caller.getInetAddress().getAddress();
                int from = address[address.length - 1] - HOST_BASE;
                if (from < 1 || from > links.length) {
                    caller.close(); // not one of our brokers
                    continue;
                }
                daemon("link-" + from + "-" + to, () -> connect(link(from, to), caller, targetPort));
            } catch (IOException e) {
                if (!closed) {
                    throw new UncheckedIOException(e);
                }
            }
        }
    }

    private static void connect(Link link, Socket caller, int targetPort) {
        Socket target = new Socket();
        link.register(caller, target);
        try {
            link.awaitHealed();
            caller.setTcpNoDelay(true);
            target.setTcpNoDelay(true);
            target.connect(new InetSocketAddress(InetAddress.getLoopbackAddress(), targetPort));
            daemon("back", () -> pump(link, target, caller));
            pump(link, caller, target);
        } catch (IOException | InterruptedException e) {
            link.closeBoth(caller, target); // the target is not listening, so close the caller's connection
        }
    }

    private static void pump(Link link, Socket source, Socket sink) {
        try {
            byte[] buffer = new byte[BUFFER_BYTES];
            InputStream in = source.getInputStream();
            OutputStream out = sink.getOutputStream();
            for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                link.awaitHealed();
                out.write(buffer, 0, read);
            }
        } catch (IOException | InterruptedException e) {
            // Treated as end of stream.
        } finally {
            link.closeBoth(source, sink);
        }
    }

    private static void daemon(String name, Runnable work) {
        Thread thread = new Thread(work, name);
        thread.setDaemon(true);
        thread.start();
    }

    @Override
    public void close() throws IOException {
        closed = true;
        for (ServerSocket listener : listeners) {
            listener.close();
        }
        for (Link[] from : links) {
            for (Link link : from) {
                link.heal(true);
            }
        }
    }

    /** The connections from one broker to another. */
    private static final class Link {
        private final List<Socket> sockets = new ArrayList<>();
        /** The number of active faults that cut this link. */
        private int cuts;

        synchronized void cut() {
            cuts++;
        }

        synchronized void heal(boolean breakConnections) {
            cuts = Math.max(0, cuts - 1);
            if (breakConnections) {
                List.copyOf(sockets).forEach(Link::closeQuietly);
                sockets.clear();
            }
            notifyAll();
        }

        synchronized void awaitHealed() throws InterruptedException {
            while (cuts > 0) {
                wait();
            }
        }

        synchronized void register(Socket one, Socket other) {
            sockets.add(one);
            sockets.add(other);
        }

        synchronized void closeBoth(Socket one, Socket other) {
            closeQuietly(one);
            closeQuietly(other);
            sockets.remove(one);
            sockets.remove(other);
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
