package io.millrace.cluster.proxy;

import io.millrace.cluster.chaos.Fault;
import io.millrace.testing.Ports;
import java.io.Closeable;
import java.io.IOException;
import java.io.InputStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/**
 * A TCP proxy in front of an S3 server, which injects one outage at a time. A request that was held back is delivered
 * late, even if its broker has given up or was killed.
 */
public final class StoreProxy implements Closeable {
    private static final String BEFORE_ACCESS_KEY = "Credential=";

    private final int port = Ports.reserveOne();
    private final int targetPort;
    private final NetworkProxy.Link link = new NetworkProxy.Link();
    private volatile ServerSocket listener;
    private volatile boolean corruptsCredentials;

    public StoreProxy(int targetPort) throws IOException {
        this.targetPort = targetPort;
        this.listener = listen();
    }

    public int port() {
        return port;
    }

    public void begin(Fault.Kind outage) throws IOException {
        switch (outage) {
            case STORE_DOWN -> close();
            case STORE_HANGS -> link.cut();
            case STORE_DENIES -> corruptsCredentials = true;
            default -> throw new IllegalArgumentException(outage + " is not a store outage");
        }
    }

    public void heal() throws IOException {
        corruptsCredentials = false;
        link.heal(false);
        if (listener.isClosed()) {
            listener = listen();
        }
    }

    private ServerSocket listen() throws IOException {
        ServerSocket opened = new ServerSocket(port, 128, InetAddress.getLoopbackAddress());
        NetworkProxy.daemon("store-accept", () -> {
            try {
                while (true) {
                    Socket caller = opened.accept();
                    NetworkProxy.daemon("store-requests", () -> serve(caller));
                }
            } catch (IOException e) {
                // The listener was closed.
            }
        });
        return opened;
    }

    private void serve(Socket caller) {
        link.register(caller);
        try (Socket target = new Socket(InetAddress.getLoopbackAddress(), targetPort)) {
            NetworkProxy.daemon("store-responses", () -> {
                pump(target, caller);
                link.closeWhenHealed(caller);
            });
            pump(caller, target);
        } catch (IOException e) {
            link.closeWhenHealed(caller);
        }
    }

    private void pump(Socket source, Socket sink) {
        try {
            sink.setTcpNoDelay(true);
            byte[] buffer = new byte[64 * 1024];
            InputStream in = source.getInputStream();
            for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                link.awaitHealed();
                if (corruptsCredentials) {
                    int at = new String(buffer, 0, read - 1, StandardCharsets.ISO_8859_1).indexOf(BEFORE_ACCESS_KEY);
                    if (at >= 0) {
                        buffer[at + BEFORE_ACCESS_KEY.length()] = '_';
                    }
                }
                sink.getOutputStream().write(buffer, 0, read);
            }
        } catch (IOException e) {
            // One side has closed the connection.
        }
    }

    @Override
    public void close() throws IOException {
        listener.close();
        link.heal(true);
    }
}
