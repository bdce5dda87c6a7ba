package io.millrace.broker.listener.kafka;

import io.millrace.shaded.kafka.common.message.RequestHeaderData;
import io.millrace.shaded.kafka.common.message.ResponseHeaderData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import io.millrace.shaded.kafka.common.protocol.ByteBufferAccessor;
import io.millrace.shaded.kafka.common.protocol.MessageUtil;
import java.io.DataInputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.net.Socket;
import java.net.SocketException;
import java.nio.ByteBuffer;
import java.util.Properties;

/** A blocking Kafka connection that sends any message at any version, and raw bytes. */
public final class KafkaTestClient implements AutoCloseable {
    private static final int TIMEOUT_MILLIS = 60_000;

    /** A request that was sent. */
    public record Sent(ApiKeys key, short version, int correlationId) {}

    private final Socket socket;
    private final DataInputStream in;
    private int nextCorrelationId = 1;

    /** Connects to a loopback port without TLS. */
    public KafkaTestClient(int port) throws IOException {
        this(new Socket(InetAddress.getLoopbackAddress(), port));
    }

    public KafkaTestClient(Socket socket) throws IOException {
        this.socket = socket;
        socket.setSoTimeout(TIMEOUT_MILLIS);
        socket.setTcpNoDelay(true);
        this.in = new DataInputStream(socket.getInputStream());
    }

    /** Returns the properties that connect a real Kafka client to a loopback port without TLS. */
    public static Properties properties(int port) {
        Properties properties = new Properties();
        properties.put("bootstrap.servers", "127.0.0.1:" + port);
        return properties;
    }

    /** Sends a request and returns its response. */
    public <R extends ApiMessage> R call(ApiMessage request, int version, Class<R> responseType) throws IOException {
        return receive(send(request, version), responseType);
    }

    /** Sends a request without waiting for its response. */
    public Sent send(ApiMessage request, int version) throws IOException {
        Sent sent = new Sent(ApiKeys.forId(request.apiKey()), (short) version, nextCorrelationId++);
        sendRaw(encode(request, version, sent.correlationId()));
        return sent;
    }

    /** Reads the next response, which must belong to the given request. */
    public <R extends ApiMessage> R receive(Sent sent, Class<R> responseType) throws IOException {
        return responseType.cast(decode(receiveFrame(), sent));
    }

    public void sendRaw(byte[] bytes) throws IOException {
        socket.getOutputStream().write(bytes);
    }

    /** Reads the next frame, without its length prefix. */
    public ByteBuffer receiveFrame() throws IOException {
        byte[] frame = new byte[in.readInt()];
        in.readFully(frame);
        return ByteBuffer.wrap(frame);
    }

    /** Waits for the next event, and returns whether it is the end of the connection instead of a response. */
    public boolean isClosedByBroker() throws IOException {
        try {
            return in.read() < 0;
        } catch (SocketException reset) {
            return true;
        }
    }

    /** Returns a request with its length prefix and header. */
    public static byte[] encode(ApiMessage request, int version, int correlationId) {
        RequestHeaderData header = new RequestHeaderData()
                .setRequestApiKey(request.apiKey())
                .setRequestApiVersion((short) version)
                .setCorrelationId(correlationId)
                .setClientId("test");
        short headerVersion = ApiKeys.forId(request.apiKey()).requestHeaderVersion((short) version);
        ByteBuffer head =
                MessageUtil.toByteBufferAccessor(header, headerVersion).buffer();
        ByteBuffer body =
                MessageUtil.toByteBufferAccessor(request, (short) version).buffer();
        int size = head.remaining() + body.remaining();
        return ByteBuffer.allocate(Integer.BYTES + size)
                .putInt(size)
                .put(head)
                .put(body)
                .array();
    }

    /** Parses a frame without its length prefix, and checks its correlation id and its size. */
    public static ApiMessage decode(ByteBuffer frame, Sent sent) {
        ByteBufferAccessor reader = new ByteBufferAccessor(frame);
        int correlationId =
                new ResponseHeaderData(reader, sent.key().responseHeaderVersion(sent.version())).correlationId();
        if (correlationId != sent.correlationId()) {
            throw new AssertionError("Expected the response to " + sent + ", but got correlation id " + correlationId);
        }
        ApiMessage response = sent.key().messageType.newResponse();
        response.read(reader, sent.version());
        if (frame.hasRemaining()) {
            throw new AssertionError("The response to " + sent + " has " + frame.remaining() + " trailing bytes");
        }
        return response;
    }

    @Override
    public void close() throws IOException {
        socket.close();
    }
}
