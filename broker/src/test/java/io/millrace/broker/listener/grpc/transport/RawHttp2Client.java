package io.millrace.broker.listener.grpc.transport;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.embedded.EmbeddedChannel;
import io.netty.handler.codec.http2.DefaultHttp2Headers;
import io.netty.handler.codec.http2.DefaultHttp2HeadersDecoder;
import io.netty.handler.codec.http2.DefaultHttp2HeadersEncoder;
import io.netty.handler.codec.http2.Http2CodecUtil;
import io.netty.handler.codec.http2.Http2Error;
import io.netty.handler.codec.http2.Http2Exception;
import io.netty.handler.codec.http2.Http2Flags;
import io.netty.handler.codec.http2.Http2FrameTypes;
import io.netty.handler.codec.http2.Http2Headers;
import io.netty.handler.codec.http2.Http2HeadersEncoder;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.Arrays;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;

/** An HTTP/2 client that sends any frames to an embedded channel, and records what it receives. */
final class RawHttp2Client {
    static final int FRAME_BYTES_MAX = Http2CodecUtil.DEFAULT_MAX_FRAME_SIZE;

    /** What the server has sent on one stream. */
    static final class Response {
        final Http2Headers headers = new DefaultHttp2Headers(false);
        final ByteArrayOutputStream data = new ByteArrayOutputStream();
        long windowReturned;
        int largestFrameBytes;

        @Nullable Http2Error reset;

        String header(String name) {
            return headers.get(name, "").toString();
        }
    }

    final EmbeddedChannel channel;

    private final Http2HeadersEncoder encoder =
            new DefaultHttp2HeadersEncoder(Http2HeadersEncoder.NEVER_SENSITIVE, true);
    private final DefaultHttp2HeadersDecoder decoder = new DefaultHttp2HeadersDecoder(false);
    private final ByteBuf received = Unpooled.buffer();
    private final Map<Integer, Response> responses = new HashMap<>();
    private @Nullable Http2Error goAway;
    private int pings;
    private int lastStreamId = -1;

    RawHttp2Client(EmbeddedChannel channel) {
        this.channel = channel;
        channel.writeInbound(Http2CodecUtil.connectionPrefaceBuf());
        send(Http2FrameTypes.SETTINGS, 0, 0, new byte[0]);
        send(Http2FrameTypes.SETTINGS, Http2Flags.ACK, 0, new byte[0]);
    }

    static Http2Headers headersFor(String path) {
        return new DefaultHttp2Headers()
                .method("POST")
                .scheme("http")
                .authority("localhost")
                .path(path)
                .add("content-type", "application/grpc");
    }

    static byte[] message(byte[] payload) {
        return message(0, payload.length, payload);
    }

    static byte[] message(int flag, int declaredLength, byte[] payload) {
        return ByteBuffer.allocate(5 + payload.length)
                .put((byte) flag)
                .putInt(declaredLength)
                .put(payload)
                .array();
    }

    static byte[] gzipMessage(byte[] payload) {
        byte[] compressed = gzip(payload);
        return message(1, compressed.length, compressed);
    }

    static byte[] gzip(byte[] payload) {
        ByteArrayOutputStream compressed = new ByteArrayOutputStream();
        try (GZIPOutputStream out = new GZIPOutputStream(compressed)) {
            out.write(payload);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        return compressed.toByteArray();
    }

    static ByteBuf frame(int type, int flags, int streamId, byte[] payload) {
        return Unpooled.buffer(9 + payload.length)
                .writeMedium(payload.length)
                .writeByte(type)
                .writeByte(flags)
                .writeInt(streamId)
                .writeBytes(payload);
    }

    void send(int type, int flags, int streamId, byte[] payload) {
        if (channel.isOpen()) {
            channel.writeInbound(frame(type, flags, streamId, payload));
        }
    }

    int open(String path) {
        return open(headersFor(path));
    }

    int open(Http2Headers headers) {
        lastStreamId += 2;
        ByteBuf block = Unpooled.buffer();
        try {
            encoder.encodeHeaders(lastStreamId, headers, block);
        } catch (Http2Exception e) {
            throw new AssertionError(e);
        }
        send(Http2FrameTypes.HEADERS, Http2Flags.END_HEADERS, lastStreamId, ByteBufUtil.getBytes(block));
        return lastStreamId;
    }

    /** Sends data in frames of the maximum size. */
    void data(int streamId, byte[] bytes) {
        for (int start = 0; start < bytes.length; start += FRAME_BYTES_MAX) {
            int end = Math.min(bytes.length, start + FRAME_BYTES_MAX);
            send(Http2FrameTypes.DATA, 0, streamId, Arrays.copyOfRange(bytes, start, end));
        }
    }

    void halfClose(int streamId) {
        send(Http2FrameTypes.DATA, Http2Flags.END_STREAM, streamId, new byte[0]);
    }

    /** Sends a complete request, and returns its stream id. */
    int call(Http2Headers headers, byte[] bytes) {
        int streamId = open(headers);
        data(streamId, bytes);
        halfClose(streamId);
        return streamId;
    }

    int call(String path, byte[] bytes) {
        return call(headersFor(path), bytes);
    }

    void cancel(int streamId) {
        send(Http2FrameTypes.RST_STREAM, 0, streamId, intBytes((int) Http2Error.CANCEL.code()));
    }

    /** Lets the server send more bytes on a stream. */
    void grantWindow(int streamId, int bytes) {
        send(Http2FrameTypes.WINDOW_UPDATE, 0, 0, intBytes(bytes));
        send(Http2FrameTypes.WINDOW_UPDATE, 0, streamId, intBytes(bytes));
    }

    void changeSetting(char id, int value) {
        send(
                Http2FrameTypes.SETTINGS,
                0,
                0,
                ByteBuffer.allocate(6).putChar(id).putInt(value).array());
    }

    void advance(Duration duration) {
        for (long second = 0; second < duration.toSeconds(); second++) {
            channel.advanceTimeBy(1, TimeUnit.SECONDS);
            channel.runPendingTasks();
        }
    }

    Response response(int streamId) {
        receive();
        return responseOf(streamId);
    }

    @Nullable Http2Error goAway() {
        receive();
        return goAway;
    }

    int pings() {
        receive();
        return pings;
    }

    private Response responseOf(int streamId) {
        return responses.computeIfAbsent(streamId, id -> new Response());
    }

    private void receive() {
        channel.runPendingTasks();
        for (ByteBuf bytes = channel.readOutbound(); bytes != null; bytes = channel.readOutbound()) {
            received.writeBytes(bytes);
            bytes.release();
        }
        while (received.isReadable()) {
            int length = received.readUnsignedMedium();
            byte type = received.readByte();
            int streamId = received.skipBytes(1).readInt();
            try {
                onFrame(type, streamId, received.readSlice(length));
            } catch (Http2Exception e) {
                throw new AssertionError(e);
            }
        }
    }

    private void onFrame(byte type, int streamId, ByteBuf payload) throws Http2Exception {
        Response response = responseOf(streamId);
        switch (type) {
            case Http2FrameTypes.HEADERS -> response.headers.add(decoder.decodeHeaders(streamId, payload));
            case Http2FrameTypes.DATA -> {
                response.largestFrameBytes = Math.max(response.largestFrameBytes, payload.readableBytes());
                response.data.writeBytes(ByteBufUtil.getBytes(payload));
            }
            case Http2FrameTypes.WINDOW_UPDATE -> response.windowReturned += payload.readInt();
            case Http2FrameTypes.RST_STREAM -> response.reset = Http2Error.valueOf(payload.readInt());
            case Http2FrameTypes.GO_AWAY -> goAway = Http2Error.valueOf(payload.getInt(4));
            case Http2FrameTypes.PING -> pings++;
            default -> {}
        }
    }

    private static byte[] intBytes(int value) {
        return ByteBuffer.allocate(Integer.BYTES).putInt(value).array();
    }
}
