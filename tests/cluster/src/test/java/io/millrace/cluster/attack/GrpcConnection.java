package io.millrace.cluster.attack;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.Unpooled;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.Http2Exception;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.BooleanSupplier;
import java.util.zip.GZIPOutputStream;

/**
 * A minimal gRPC client that writes HTTP/2 frames (RFC 9113) by hand. It obeys flow control, so that the broker has no
 * protocol error as a reason to close the connection. It reads only while a method waits. Not thread-safe.
 */
final class GrpcConnection {
    static final byte[] PREFACE = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n".getBytes(US_ASCII);
    static final int FRAME_BYTES_MAX = 16_384;

    private static final int DATA = 0;
    private static final int HEADERS = 1;
    private static final int RST_STREAM = 3;
    private static final int SETTINGS = 4;
    private static final int PING = 6;
    private static final int WINDOW_UPDATE = 8;
    private static final int CONTINUATION = 9;

    private static final int END_STREAM = 1;
    private static final int ACK = 1;
    private static final int END_HEADERS = 4;
    private static final short INITIAL_WINDOW_SIZE = 4;
    private static final int DEFAULT_WINDOW = 65_535;
    private static final int RECEIVE_WINDOW = 1 << 30;

    /** One call, and what the broker has sent on its stream. */
    static final class Call {
        private final int stream;
        private final Map<String, String> headers = new HashMap<>();
        private ByteArrayOutputStream data = new ByteArrayOutputStream();
        /** Window updates minus the bytes sent. */
        private long credit;

        private boolean ended;
        private boolean discarding;

        private Call(int stream) {
            this.stream = stream;
        }

        boolean hasEnded() {
            return ended;
        }

        /** Drops the response messages, including those that arrive later. */
        void discardMessages() {
            discarding = true;
            data = new ByteArrayOutputStream();
        }

        /** Returns a response header or trailer, or an empty string. */
        String header(String name) {
            return headers.getOrDefault(name, "");
        }

        /** Returns the response messages that have arrived completely. */
        List<byte[]> messages() {
            List<byte[]> messages = new ArrayList<>();
            ByteBuffer rest = ByteBuffer.wrap(data.toByteArray());
            while (rest.remaining() >= 5 && rest.remaining() - 5 >= rest.getInt(rest.position() + 1)) {
                byte[] message = new byte[rest.position(rest.position() + 1).getInt()];
                rest.get(message);
                messages.add(message);
            }
            return messages;
        }
    }

    private final RawConnection connection;
    private final DefaultHttp2HeadersDecoder hpack = new DefaultHttp2HeadersDecoder(false);
    private final Map<Integer, Call> calls = new HashMap<>();
    private byte[] credentials = new byte[0];
    private long connectionWindow = DEFAULT_WINDOW;
    private int initialStreamWindow = DEFAULT_WINDOW;
    private boolean pingPending;
    private boolean closed;

    /** Sends the preface and waits for the broker's settings. */
    GrpcConnection(RawConnection connection) throws IOException {
        this.connection = connection;
        connection.write(PREFACE);
        writeFrame(
                SETTINGS,
                0,
                0,
                ByteBuffer.allocate(6)
                        .putShort(INITIAL_WINDOW_SIZE)
                        .putInt(RECEIVE_WINDOW)
                        .array());
        writeFrame(
                WINDOW_UPDATE,
                0,
                0,
                ByteBuffer.allocate(4).putInt(RECEIVE_WINDOW).array());
        ping();
    }

    /** Returns a gRPC message with its 5-byte prefix. */
    static byte[] message(byte[] body) {
        return prefixed(0, body);
    }

    /** Returns a compressed gRPC message with its 5-byte prefix. */
    static byte[] gzipMessage(byte[] body) throws IOException {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (GZIPOutputStream gzip = new GZIPOutputStream(compressed)) {
            gzip.write(body);
        }
        return prefixed(1, compressed.toByteArray());
    }

    private static byte[] prefixed(int flag, byte[] body) {
        return ByteBuffer.allocate(5 + body.length)
                .put((byte) flag)
                .putInt(body.length)
                .put(body)
                .array();
    }

    /** Encodes names and values of up to 126 bytes as HPACK literals without indexing (RFC 7541, section 6.2.2). */
    static byte[] literalHeaders(String... namesAndValues) {
        ByteArrayOutputStream block = new ByteArrayOutputStream();
        for (int i = 0; i < namesAndValues.length; i++) {
            if (i % 2 == 0) {
                block.write(0);
            }
            block.write(namesAndValues[i].length());
            block.writeBytes(namesAndValues[i].getBytes(US_ASCII));
        }
        return block.toByteArray();
    }

    /** Adds an authorization header to all later calls. */
    GrpcConnection withAuthorization(String value) {
        credentials = literalHeaders("authorization", value);
        return this;
    }

    /** Starts a call of a method such as {@code MessageService/Fetch}. Its messages may be compressed with gzip. */
    Call start(String method) throws IOException {
        return start(method, END_HEADERS);
    }

    /** Starts a call whose header block is to be continued by {@link #continueHeaders}. */
    Call startWithoutEndOfHeaders(String method) throws IOException {
        return start(method, 0);
    }

    private Call start(String method, int flags) throws IOException {
        Call call = new Call(2 * calls.size() + 1);
        calls.put(call.stream, call);
        byte[] headers = literalHeaders(
                ":method", "POST",
                ":scheme", "http",
                ":path", "/millrace.v1." + method,
                ":authority", "127.0.0.1",
                "content-type", "application/grpc",
                "te", "trailers",
                "grpc-encoding", "gzip");
        writeFrame(
                HEADERS,
                flags,
                call.stream,
                ByteBuffer.allocate(headers.length + credentials.length)
                        .put(headers)
                        .put(credentials)
                        .array());
        return call;
    }

    /** Sends a CONTINUATION frame, and returns false if the broker has closed the connection. */
    boolean continueHeaders(Call call, byte[] fragment) throws IOException {
        return writeFrame(CONTINUATION, 0, call.stream, fragment);
    }

    /** Sends request bytes. Stops early if the broker ends the call. */
    void send(Call call, byte[] bytes) throws IOException {
        int sent = 0;
        while (sent < bytes.length) {
            await(() -> call.ended || window(call) > 0);
            if (call.ended) {
                return;
            }
            int count = (int) Math.min(Math.min(bytes.length - sent, FRAME_BYTES_MAX), window(call));
            writeFrame(DATA, 0, call.stream, Arrays.copyOfRange(bytes, sent, sent + count));
            connectionWindow -= count;
            call.credit -= count;
            sent += count;
        }
    }

    private long window(Call call) {
        return Math.min(connectionWindow, initialStreamWindow + call.credit);
    }

    /** Ends the request side of a call. */
    void halfClose(Call call) throws IOException {
        if (!call.ended) {
            writeFrame(DATA, END_STREAM, call.stream, new byte[0]);
        }
    }

    /** Starts a call and sends its whole request. */
    Call request(String method, byte[] bytes) throws IOException {
        Call call = start(method);
        send(call, bytes);
        halfClose(call);
        return call;
    }

    /** Sets the window of all streams to zero, so that the broker cannot send response messages. */
    GrpcConnection withoutWindow() throws IOException {
        writeFrame(
                SETTINGS,
                0,
                0,
                ByteBuffer.allocate(6).putShort(INITIAL_WINDOW_SIZE).array());
        return this;
    }

    /** Waits until the broker has read all frames sent so far. */
    void ping() throws IOException {
        pingPending = true;
        writeFrame(PING, 0, 0, new byte[8]);
        await(() -> !pingPending);
    }

    /**
     * Reads frames until the condition holds.
     *
     * @throws EOFException if the broker closes the connection first
     */
    void await(BooleanSupplier condition) throws IOException {
        while (!condition.getAsBoolean()) {
            if (closed) {
                throw new EOFException("The broker has closed the connection");
            }
            try {
                readFrame();
            } catch (EOFException e) {
                closed = true;
                calls.values().forEach(call -> call.ended = true);
            }
        }
    }

    boolean hasOpenCalls() {
        return calls.values().stream().anyMatch(call -> !call.ended);
    }

    void awaitClosed() throws IOException {
        await(() -> closed);
    }

    private boolean writeFrame(int type, int flags, int stream, byte[] payload) throws IOException {
        return connection.write(ByteBuffer.allocate(9 + payload.length)
                .putInt(payload.length << 8 | type)
                .put((byte) flags)
                .putInt(stream)
                .put(payload)
                .array());
    }

    private void readFrame() throws IOException {
        ByteBuffer head = ByteBuffer.wrap(connection.read(9));
        int type = head.get(3);
        int flags = head.get(4);
        int stream = head.getInt(5);
        byte[] payload = connection.read(head.getInt(0) >>> 8);
        Call call = calls.get(stream);
        if (call == null) {
            onConnectionFrame(type, flags, ByteBuffer.wrap(payload));
            return;
        }
        switch (type) {
            case DATA -> call.data.write(payload, 0, call.discarding ? 0 : payload.length);
            case HEADERS -> decodeHeaders(call, payload);
            case WINDOW_UPDATE -> call.credit += ByteBuffer.wrap(payload).getInt();
            default -> {}
        }
        call.ended |= type == RST_STREAM || ((type == DATA || type == HEADERS) && (flags & END_STREAM) != 0);
    }

    private void onConnectionFrame(int type, int flags, ByteBuffer payload) throws IOException {
        if (type == WINDOW_UPDATE) {
            connectionWindow += payload.getInt();
        } else if (type == PING && flags == ACK) {
            pingPending = false;
        } else if (type == SETTINGS && flags != ACK) {
            for (int at = 0; at < payload.limit(); at += 6) {
                if (payload.getShort(at) == INITIAL_WINDOW_SIZE) {
                    initialStreamWindow = payload.getInt(at + 2);
                }
            }
            writeFrame(SETTINGS, ACK, 0, new byte[0]);
        }
    }

    private void decodeHeaders(Call call, byte[] block) throws IOException {
        try {
            hpack.decodeHeaders(call.stream, Unpooled.wrappedBuffer(block))
                    .forEach(header -> call.headers.put(
                            header.getKey().toString(), header.getValue().toString()));
        } catch (Http2Exception e) {
            throw new IOException(e);
        }
    }
}
