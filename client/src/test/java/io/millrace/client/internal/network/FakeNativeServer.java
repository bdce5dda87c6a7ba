package io.millrace.client.internal.network;

import io.grpc.stub.StreamObserver;
import io.millrace.client.internal.util.ClientThreads;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.util.concurrent.atomic.AtomicInteger;

/** A native protocol listener for tests. It uses blocking sockets and adapts them to a gRPC stream service. */
final class FakeNativeServer implements AutoCloseable {
    interface Service {
        StreamObserver<ProduceStreamRequest> open(StreamObserver<ProduceStreamResponse> responses);
    }

    private final ServerSocket serverSocket = new ServerSocket(0, 10, InetAddress.getLoopbackAddress());
    private final AtomicInteger connections = new AtomicInteger();

    private FakeNativeServer() throws IOException {}

    FakeNativeServer(Service service) throws IOException {
        start(() -> {
            while (true) {
                Socket client = serverSocket.accept();
                connections.incrementAndGet();
                start(() -> serve(client, service));
            }
        });
    }

    /** Returns a server that accepts connections but never responds. */
    static FakeNativeServer unresponsive() throws IOException {
        return new FakeNativeServer();
    }

    int port() {
        return serverSocket.getLocalPort();
    }

    int connections() {
        return connections.get();
    }

    private static void serve(Socket client, Service service) throws IOException {
        try (client) {
            DataInputStream in = new DataInputStream(client.getInputStream());
            DataOutputStream out = new DataOutputStream(client.getOutputStream());
            if (!new String(in.readNBytes(in.readInt()), java.nio.charset.StandardCharsets.UTF_8)
                    .equals("ProduceStream")) {
                return;
            }
            out.writeInt(0);
            StreamObserver<ProduceStreamRequest> requests = service.open(new ResponseWriter(client, out));
            try {
                while (true) {
                    requests.onNext(ProduceStreamRequest.parseFrom(in.readNBytes(in.readInt())));
                }
            } catch (EOFException closedByClient) {
                requests.onError(closedByClient);
            }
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
        ClientThreads.named("link-server")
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
    }
}
