package io.millrace.broker;

import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.millrace.protocol.v1.GetNativeEndpointRequest;
import io.millrace.protocol.v1.GetNativeEndpointResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.nio.charset.StandardCharsets;

/** A native protocol connection on a plain socket, as specified in {@code messages.proto}. */
final class RawNativeConnection implements AutoCloseable {
    private final String identity;
    private final Socket socket;
    private final DataInputStream in;
    private final DataOutputStream out;

    /** Connects without sending the handshake. */
    RawNativeConnection(TestBroker broker) throws IOException {
        GetNativeEndpointResponse endpoint = MessageServiceGrpc.newBlockingStub(broker.channel())
                .getNativeEndpoint(GetNativeEndpointRequest.getDefaultInstance());
        identity = endpoint.getIdentity();
        socket = new Socket(InetAddress.getLoopbackAddress(), endpoint.getPort());
        in = new DataInputStream(socket.getInputStream());
        out = new DataOutputStream(socket.getOutputStream());
    }

    static RawNativeConnection open(TestBroker broker, String method) throws IOException {
        RawNativeConnection endpoint = new RawNativeConnection(broker);
        endpoint.send(method.getBytes(StandardCharsets.UTF_8));
        if (!new String(endpoint.receive(), StandardCharsets.UTF_8).equals(endpoint.identity)) {
            throw new IOException("unexpected broker identity");
        }
        return endpoint;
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
