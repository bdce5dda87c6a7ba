package io.millrace.broker;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;
import javax.net.SocketFactory;

/** A native protocol connection on a plain socket, as specified in {@code native.proto}. */
final class RawNativeConnection implements AutoCloseable {
    private final Socket socket;
    private final DataInputStream in;
    private final DataOutputStream out;

    /** Connects without sending the handshake. */
    RawNativeConnection(TestBroker broker) throws IOException {
        this(broker, SocketFactory.getDefault());
    }

    RawNativeConnection(TestBroker broker, SocketFactory sockets) throws IOException {
        socket = sockets.createSocket(
                InetAddress.getLoopbackAddress(),
                broker.settings().clientListener().address().port());
        in = new DataInputStream(socket.getInputStream());
        out = new DataOutputStream(socket.getOutputStream());
    }

    static RawNativeConnection open(TestBroker broker, String method) throws IOException {
        RawNativeConnection connection = new RawNativeConnection(broker);
        NativeHandshakeResponse response = connection.handshake(method, "");
        if (response.hasError()) {
            throw new IOException("the broker rejected the handshake: " + response);
        }
        return connection;
    }

    NativeHandshakeResponse handshake(String method, String clusterId) throws IOException {
        return handshake(method, clusterId, "");
    }

    NativeHandshakeResponse handshake(String method, String clusterId, String authorization) throws IOException {
        out.writeBytes("MLRC");
        send(NativeHandshakeRequest.newBuilder()
                .setVersion(1)
                .setMethod(method)
                .setClusterId(clusterId)
                .setAuthorization(authorization)
                .build());
        if (!new String(in.readNBytes(4), StandardCharsets.US_ASCII).equals("MLRC")) {
            throw new IOException("the broker did not respond with the magic");
        }
        return receive(NativeHandshakeResponse.parser());
    }

    void send(MessageLite message) throws IOException {
        send(message.toByteArray());
    }

    void send(byte[] frame) throws IOException {
        out.writeInt(frame.length);
        out.write(frame);
        out.flush();
    }

    /** Sends the bytes without framing. */
    void sendRaw(byte[] bytes) throws IOException {
        out.write(bytes);
        out.flush();
    }

    <T> T receive(Parser<T> parser) throws IOException {
        return parser.parseFrom(receive());
    }

    /** Returns the next frame unparsed. */
    byte[] receive() throws IOException {
        return in.readNBytes(in.readInt());
    }

    /** Discards all input and returns true once the broker has closed the connection. */
    boolean awaitClose() {
        try {
            while (in.read() >= 0) {}
            return true;
        } catch (IOException e) {
            return true; // connection reset, because the broker had unread input
        }
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
