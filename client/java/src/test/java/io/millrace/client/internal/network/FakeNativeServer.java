package io.millrace.client.internal.network;

import io.grpc.stub.StreamObserver;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/** A native protocol listener for tests. It uses blocking sockets and adapts them to a gRPC stream service. */
final class FakeNativeServer implements AutoCloseable {
    interface Service {
        StreamObserver<ProduceStreamRequest> open(StreamObserver<ProduceStreamResponse> responses);
    }

    private final ServerSocket serverSocket = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    private final List<Socket> clients = new CopyOnWriteArrayList<>();

    /** What the server does with a new connection. */
    enum Behavior {
        SERVE,
        /** Sends an HTTP/2 SETTINGS frame, as an HTTP/2 proxy does. */
        SEND_HTTP2,
        DISCONNECT,
        STAY_SILENT,
        /** Completes the handshake, and then reads nothing. */
        STOP_READING,
        SEND_OVERSIZED_RESPONSE
    }

    volatile Behavior behavior = Behavior.SERVE;
    volatile NativeHandshakeResponse handshakeResponse =
            NativeHandshakeResponse.newBuilder().setVersion(1).build();
    final List<NativeHandshakeRequest> handshakes = new CopyOnWriteArrayList<>();

    FakeNativeServer(Service service) throws IOException {
        start(() -> {
            while (true) {
                Socket client = serverSocket.accept();
                clients.add(client);
                Behavior current = behavior;
                start(() -> serve(client, current, service));
            }
        });
    }

    int port() {
        return serverSocket.getLocalPort();
    }

    int connections() {
        return clients.size();
    }

    private void serve(Socket client, Behavior current, Service service) throws IOException {
        DataInputStream in = new DataInputStream(client.getInputStream());
        DataOutputStream out = new DataOutputStream(client.getOutputStream());
        if (!new String(in.readNBytes(4), StandardCharsets.US_ASCII).equals("MLRC")) {
            client.close();
            return;
        }
        handshakes.add(NativeHandshakeRequest.parseFrom(in.readNBytes(in.readInt())));
        switch (current) {
            case SERVE -> {
                acceptHandshake(out);
                serveRequests(in, service.open(new ResponseWriter(client, out)));
            }
            case SEND_HTTP2 -> out.write(new byte[] {0, 0, 0, 4, 0, 0, 0, 0, 0});
            case DISCONNECT -> client.close();
            case STAY_SILENT -> {}
            case STOP_READING -> acceptHandshake(out);
            case SEND_OVERSIZED_RESPONSE -> {
                acceptHandshake(out);
                in.skipNBytes(in.readInt());
                out.writeInt(TransportFactory.RESPONSE_BYTES_MAX + 1);
            }
        }
    }

    private void acceptHandshake(DataOutputStream out) throws IOException {
        NativeHandshakeResponse response = handshakeResponse;
        out.writeBytes("MLRC");
        out.writeInt(response.getSerializedSize());
        response.writeTo(out);
    }

    private static void serveRequests(DataInputStream in, StreamObserver<ProduceStreamRequest> requests) {
        try {
            while (true) {
                requests.onNext(ProduceStreamRequest.parseFrom(in.readNBytes(in.readInt())));
            }
        } catch (IOException closedByClient) {
            requests.onError(closedByClient);
        }
    }

    private record ResponseWriter(Socket client, DataOutputStream out)
            implements StreamObserver<ProduceStreamResponse> {
        @Override
        public void onNext(ProduceStreamResponse response) {
            try {
                out.writeInt(response.getSerializedSize());
                response.writeTo(out);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        @Override
        public void onError(Throwable thrown) {
            throw new UnsupportedOperationException(thrown);
        }

        @Override
        public void onCompleted() {
            try {
                client.shutdownOutput();
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }
    }

    private interface Work {
        void run() throws IOException;
    }

    private static void start(Work work) {
        ClientThreads.named("fake-native-server")
                .newThread(() -> {
                    try {
                        work.run();
                    } catch (IOException closed) {
                        // closed by the test or by the client
                    }
                })
                .start();
    }

    @Override
    public void close() throws IOException {
        serverSocket.close();
        for (Socket client : clients) {
            client.close();
        }
    }
}
