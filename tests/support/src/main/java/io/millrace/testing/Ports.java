package io.millrace.testing;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.DatagramSocket;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;

/**
 * A reservation of TCP ports on the loopback addresses, for servers that are told their port before they start.
 *
 * <p>A port stays reserved while its server is starting, stopped or killed. The reservation is a UDP socket with the
 * same number, so it excludes the tests in all processes on the machine, and ends with its process. The ports are below
 * the ephemeral range, so outgoing connections and servers on port 0 cannot take them either.
 */
public final class Ports implements AutoCloseable {
    /** Above the ports of the quickstart, the benchmarks and the scripts in {@code .ci}. */
    private static final int PORT_MIN = 21_000;

    private static final int PORT_MAX = 32_000;
    private static final int ATTEMPTS_MAX = 10_000;

    /** Keeps open reservations reachable, because the garbage collector closes sockets. */
    private static final Set<Ports> OPEN = ConcurrentHashMap.newKeySet();

    private final List<DatagramSocket> locks = new ArrayList<>();

    private Ports() {}

    /** Reserves one port until this JVM exits. */
    public static int reserveOne() {
        return reserve(1).get(0);
    }

    /**
     * Reserves ports until {@link #close} is called or this JVM exits.
     *
     * @throws UncheckedIOException if there are not enough free ports
     */
    public static Ports reserve(int count) {
        Ports ports = new Ports();
        for (int failures = 0; ports.locks.size() < count; ) {
            try {
                ports.locks.add(lock(ThreadLocalRandom.current().nextInt(PORT_MIN, PORT_MAX)));
            } catch (IOException e) {
                if (++failures == ATTEMPTS_MAX) {
                    ports.close();
                    throw new UncheckedIOException("No free port from " + PORT_MIN + " to " + PORT_MAX, e);
                }
            }
        }
        ports.locks.sort(Comparator.comparingInt(DatagramSocket::getLocalPort));
        OPEN.add(ports);
        return ports;
    }

    /** Throws if the port is reserved, or if a server listens on it. */
    static DatagramSocket lock(int port) throws IOException {
        DatagramSocket lock = new DatagramSocket(port, InetAddress.getLoopbackAddress());
        try {
            new ServerSocket(port, 1, InetAddress.getLoopbackAddress()).close();
            return lock;
        } catch (IOException e) {
            lock.close();
            throw e;
        }
    }

    /** Returns one of the ports, which are in ascending order. */
    public int get(int index) {
        return locks.get(index).getLocalPort();
    }

    @Override
    public void close() {
        OPEN.remove(this);
        locks.forEach(DatagramSocket::close);
    }
}
