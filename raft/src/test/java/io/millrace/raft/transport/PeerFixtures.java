package io.millrace.raft.transport;

import io.millrace.raft.routing.GroupKey;
import java.io.DataInputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.util.List;

/** Helpers for tests of the peer protocol, including its frames on a plain socket. */
final class PeerFixtures {
    static final GroupKey GROUP = new GroupKey(17, 3);
    static final String CLUSTER = "a cluster";

    private PeerFixtures() {}

    static PeerId id(int brokerId, int port) {
        return new PeerId(brokerId, brokerId, "127.0.0.1", port);
    }

    static ByteBuffer concat(List<ByteBuffer> parts) {
        ByteBuffer whole = ByteBuffer.allocate(
                parts.stream().mapToInt(ByteBuffer::remaining).sum());
        parts.forEach(whole::put);
        return whole.flip();
    }

    static void write(Socket socket, int declaredLength, byte[] bytes) throws IOException {
        socket.getOutputStream()
                .write(ByteBuffer.allocate(Integer.BYTES + bytes.length)
                        .putInt(declaredLength)
                        .put(bytes)
                        .array());
    }

    static void write(Socket socket, Handshake handshake) throws IOException {
        byte[] frame = concat(List.of(handshake.toFrame())).array();
        write(socket, frame.length, frame);
    }

    static void write(Socket socket, FrameHeader header, int messageBytes) throws IOException {
        byte[] frame = concat(header.prependTo(List.of(ByteBuffer.allocate(messageBytes))))
                .array();
        write(socket, frame.length, frame);
    }

    static Heartbeat readHeartbeat(Socket socket) throws IOException {
        DataInputStream in = new DataInputStream(socket.getInputStream());
        return Heartbeat.parse(ByteBuffer.wrap(in.readNBytes(in.readInt())), null);
    }

    /** Skips heartbeats until the other side closes the connection. */
    static void awaitClosed(Socket socket) throws IOException {
        socket.setSoTimeout(60_000);
        socket.getInputStream().transferTo(OutputStream.nullOutputStream());
    }
}
