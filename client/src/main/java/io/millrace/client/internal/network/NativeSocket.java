package io.millrace.client.internal.network;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.NativeHandshake;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.NativeHandshakeRequest;
import io.millrace.protocol.v1.NativeHandshakeResponse;
import java.io.BufferedInputStream;
import java.io.BufferedOutputStream;
import java.io.Closeable;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.net.ProtocolException;
import java.net.Socket;
import java.nio.ByteBuffer;
import java.time.Duration;
import jdk.net.ExtendedSocketOptions;

/**
 * A blocking socket that sends and receives the frames of the native protocol ({@code native.proto}). One thread may
 * read while another one writes. Any thread may close the socket, which ends both.
 */
final class NativeSocket implements Closeable {
    /** Small, because the bytes of a large response that pass through this buffer are copied once more. */
    private static final int READ_BUFFER_BYTES = 16 * 1024;
    /** The size of the JDK's largest single write. */
    private static final int WRITE_BUFFER_BYTES = 128 * 1024;

    private static final int KEEP_ALIVE_IDLE_SECONDS = 30;
    private static final int KEEP_ALIVE_INTERVAL_SECONDS = 10;
    private static final int KEEP_ALIVE_PROBES = 3;

    private final Socket socket;
    private final DataInputStream in;
    private final DataOutputStream out;

    private NativeSocket(Socket socket) throws IOException {
        this.socket = socket;
        this.in = new DataInputStream(new BufferedInputStream(socket.getInputStream(), READ_BUFFER_BYTES));
        this.out = new DataOutputStream(new BufferedOutputStream(socket.getOutputStream(), WRITE_BUFFER_BYTES));
    }

    /** Resolves the address and connects. The timeout also applies to each read of the handshake. */
    static NativeSocket connect(HostPort address, Duration timeout) throws IOException {
        Socket socket = new Socket();
        try {
            socket.setTcpNoDelay(true);
            enableKeepAlive(socket);
            socket.setSoTimeout((int) timeout.toMillis());
            socket.connect(new InetSocketAddress(address.host(), address.port()), (int) timeout.toMillis());
            return new NativeSocket(socket);
        } catch (IOException | RuntimeException e) {
            socket.close();
            throw e;
        }
    }

    /** TCP keep-alive (RFC 9293, 3.8.4) preserves NAT mappings and detects a crashed host within a minute. */
    private static void enableKeepAlive(Socket socket) throws IOException {
        socket.setKeepAlive(true);
        if (socket.supportedOptions().contains(ExtendedSocketOptions.TCP_KEEPIDLE)) {
            socket.setOption(ExtendedSocketOptions.TCP_KEEPIDLE, KEEP_ALIVE_IDLE_SECONDS);
            socket.setOption(ExtendedSocketOptions.TCP_KEEPINTERVAL, KEEP_ALIVE_INTERVAL_SECONDS);
            socket.setOption(ExtendedSocketOptions.TCP_KEEPCOUNT, KEEP_ALIVE_PROBES);
        }
    }

    /**
     * Performs the handshake. Later reads have no timeout.
     *
     * @throws ProtocolException if the peer responds in another protocol
     */
    NativeHandshakeResponse handshake(NativeHandshakeRequest request) throws IOException {
        out.writeInt(NativeHandshake.MAGIC);
        write(request);
        flush();
        if (in.readInt() != NativeHandshake.MAGIC) {
            throw new ProtocolException("it responded in another protocol");
        }
        NativeHandshakeResponse response = read(NativeHandshakeResponse.parser(), NativeHandshake.BYTES_MAX);
        socket.setSoTimeout(0);
        return response;
    }

    /**
     * Reads one frame. The {@code bytes} fields of the result alias the frame.
     *
     * @throws ProtocolException if the frame is too large or malformed
     */
    <T> T read(Parser<T> parser, int bytesMax) throws IOException {
        int bytes = in.readInt();
        if (bytes < 0 || bytes > bytesMax) {
            throw new ProtocolException("its response is too large: " + Integer.toUnsignedString(bytes)
                    + " bytes; the limit is " + bytesMax);
        }
        byte[] frame = new byte[bytes];
        in.readFully(frame);
        try {
            return ByteStrings.parseAliased(parser, frame);
        } catch (InvalidProtocolBufferException e) {
            throw new ProtocolException("its response is malformed: " + e.getMessage());
        }
    }

    /** Writes one frame, which may stay buffered until {@link #flush}. */
    void write(MessageLite message) throws IOException {
        out.writeInt(message.getSerializedSize());
        for (ByteBuffer part : ByteStrings.encode(message)) {
            out.write(part.array(), part.arrayOffset() + part.position(), part.remaining());
        }
    }

    void flush() throws IOException {
        out.flush();
    }

    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            // The socket is unusable either way.
        }
    }
}
