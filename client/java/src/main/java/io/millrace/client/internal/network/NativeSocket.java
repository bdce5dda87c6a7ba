package io.millrace.client.internal.network;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import io.millrace.client.common.HostPort;
import io.millrace.client.internal.security.ClientTls;
import io.millrace.client.internal.security.TlsErrors;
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
import java.net.SocketTimeoutException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import javax.net.ssl.SSLSocket;
import jdk.net.ExtendedSocketOptions;
import org.jspecify.annotations.Nullable;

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

    /** The content type of a TLS alert record (RFC 8446, 5.1). */
    private static final int TLS_ALERT = 0x15;

    private final HostPort address;
    /** The TCP socket, also if TLS is layered over it. */
    private final Socket socket;
    /** The TLS socket, or else the TCP socket. */
    private final Socket outer;

    private final DataInputStream in;
    private final DataOutputStream out;

    private NativeSocket(HostPort address, Socket socket, Socket outer) throws IOException {
        this.address = address;
        this.socket = socket;
        this.outer = outer;
        this.in = new DataInputStream(new BufferedInputStream(outer.getInputStream(), READ_BUFFER_BYTES));
        this.out = new DataOutputStream(new BufferedOutputStream(outer.getOutputStream(), WRITE_BUFFER_BYTES));
    }

    /** Resolves the address and connects. Without {@code tls}, the connection uses plaintext. */
    static NativeSocket connect(HostPort address, @Nullable ClientTls tls, Duration timeout) throws IOException {
        Socket socket = tls == null ? new Socket() : new BufferedSocket();
        try {
            socket.setTcpNoDelay(true);
            enableKeepAlive(socket);
            socket.connect(new InetSocketAddress(address.host(), address.port()), (int) timeout.toMillis());
            return new NativeSocket(address, socket, tls == null ? socket : tls.newSocket(socket, address));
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
     * Performs the TLS handshake, if any, and the native one. The request is sent only to a verified broker.
     *
     * @param timeout the limit for both handshakes together. Later reads have no timeout
     * @throws ProtocolException if the peer responds in another protocol
     */
    NativeHandshakeResponse handshake(NativeHandshakeRequest request, Duration timeout) throws IOException {
        CompletableFuture<Boolean> inTime = new CompletableFuture<>();
        var unused = inTime.completeOnTimeout(false, timeout.toNanos(), TimeUnit.NANOSECONDS)
                .thenAccept(completed -> {
                    if (!completed) {
                        close();
                    }
                });
        try {
            NativeHandshakeResponse response = exchange(request);
            if (inTime.complete(true)) {
                return response;
            }
        } catch (IOException e) {
            if (inTime.complete(true)) {
                throw e;
            }
        }
        throw new SocketTimeoutException("the handshake timed out after " + timeout.toMillis() + " ms");
    }

    private NativeHandshakeResponse exchange(NativeHandshakeRequest request) throws IOException {
        if (outer instanceof SSLSocket tls) {
            tls.startHandshake();
        }
        out.writeInt(NativeHandshake.MAGIC);
        write(request);
        flush();
        int magic = in.readInt();
        if (magic >>> 24 == TLS_ALERT && !(outer instanceof SSLSocket)) {
            throw TlsErrors.tlsRequired(address);
        }
        if (magic != NativeHandshake.MAGIC) {
            throw new ProtocolException("it responded in another protocol");
        }
        return read(NativeHandshakeResponse.parser(), NativeHandshake.BYTES_MAX);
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
        if (socket instanceof BufferedSocket buffered) {
            buffered.cork();
        }
        out.writeInt(message.getSerializedSize());
        for (ByteBuffer part : ByteStrings.encode(message)) {
            out.write(part.array(), part.arrayOffset() + part.position(), part.remaining());
        }
    }

    void flush() throws IOException {
        out.flush();
        if (socket instanceof BufferedSocket buffered) {
            buffered.uncork();
        }
    }

    /**
     * Closes the TCP socket, which never blocks. Closing the TLS socket would wait for a write in progress. The broker
     * does not need TLS's close_notify, because it detects a truncated frame by its length.
     */
    @Override
    public void close() {
        try {
            socket.close();
        } catch (IOException e) {
            // The socket is unusable either way.
        }
    }
}
