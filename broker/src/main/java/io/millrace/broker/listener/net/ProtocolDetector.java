package io.millrace.broker.listener.net;

import static java.nio.charset.StandardCharsets.US_ASCII;

import io.netty.buffer.ByteBuf;
import io.netty.buffer.ByteBufUtil;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelHandlerContext;
import io.netty.channel.ChannelInboundHandlerAdapter;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;

/** The handler that reads the first four bytes of plaintext, and replaces itself with the matching protocol. */
final class ProtocolDetector extends ChannelInboundHandlerAdapter {
    private static final int PREFIX_BYTES = 4;
    private static final int TLS_MAJOR_VERSION = 3;
    private static final Set<String> HTTP1_PREFIXES =
            Set.of("GET ", "HEAD", "POST", "PUT ", "DELE", "OPTI", "PATC", "CONN", "TRAC");
    private static final String HTTP1_BODY = "This is Millrace's client port, which serves gRPC over HTTP/2."
            + " The HTTP API is on millrace.http.port (9192 by default).\n";
    private static final String HTTP1_RESPONSE = "HTTP/1.1 505 HTTP Version Not Supported\r\n"
            + "Content-Type: text/plain\r\n"
            + "Content-Length: " + HTTP1_BODY.length() + "\r\n"
            + "Connection: close\r\n\r\n"
            + HTTP1_BODY;

    /** Any text will do: a TLS client reports a response that is not a TLS record as a plaintext server. */
    private static final String TLS_RESPONSE = "This port does not use TLS.\n";

    private final List<ClientProtocol> protocols;
    private final ClientConnection connection;
    private final Consumer<ClientProtocol> onDetected;
    /** A copy, so that a stalled connection does not hold a pooled buffer. */
    private final ByteBuf prefix =
            Unpooled.wrappedBuffer(new byte[PREFIX_BYTES]).clear();

    ProtocolDetector(List<ClientProtocol> protocols, ClientConnection connection, Consumer<ClientProtocol> onDetected) {
        this.protocols = protocols;
        this.connection = connection;
        this.onDetected = onDetected;
    }

    @Override
    public void channelRead(ChannelHandlerContext context, Object message) {
        ByteBuf bytes = (ByteBuf) message;
        int earlierBytes = prefix.readableBytes();
        prefix.writeBytes(bytes, bytes.readerIndex(), Math.min(prefix.writableBytes(), bytes.readableBytes()));
        if (prefix.isWritable() || earlierBytes == PREFIX_BYTES) {
            bytes.release();
            return;
        }
        for (ClientProtocol protocol : protocols) {
            if (protocol.matches(prefix.asReadOnly())) {
                if (!protocol.reportsRefusals() && connection.closeIfRefused()) {
                    bytes.release();
                    return;
                }
                onDetected.accept(protocol);
                protocol.install(context.pipeline(), connection);
                context.pipeline().remove(this);
                if (earlierBytes > 0) {
                    context.fireChannelRead(Unpooled.copiedBuffer(prefix.array(), 0, earlierBytes));
                }
                context.fireChannelRead(bytes);
                return;
            }
        }
        bytes.release();
        reject(context);
    }

    private void reject(ChannelHandlerContext context) {
        if (HTTP1_PREFIXES.contains(prefix.toString(US_ASCII))) {
            // The socket's send buffer is empty, so the response is written before the connection is closed.
            var _ = context.writeAndFlush(Unpooled.copiedBuffer(HTTP1_RESPONSE, US_ASCII));
            connection.close(CloseCause.UNKNOWN_PROTOCOL, "it sent HTTP/1, which is served on millrace.http.port");
        } else if (isTlsHandshake() && connection.tlsSession().isEmpty()) {
            var _ = context.writeAndFlush(Unpooled.copiedBuffer(TLS_RESPONSE, US_ASCII));
            connection.close(
                    CloseCause.TLS_MISMATCH,
                    "it started a TLS handshake, but the port has no TLS (" + connection.securitySetting()
                            + "). Disable TLS in the client");
        } else {
            connection.close(
                    CloseCause.UNKNOWN_PROTOCOL,
                    "it starts with 0x" + ByteBufUtil.hexDump(prefix) + ", which is not a supported protocol");
        }
    }

    private boolean isTlsHandshake() {
        return prefix.getByte(0) == TlsRecordDecoder.HANDSHAKE_RECORD && prefix.getByte(1) == TLS_MAJOR_VERSION;
    }

    /** Handles an I/O error, such as a connection reset by a port scanner or a TCP health check. */
    @Override
    public void exceptionCaught(ChannelHandlerContext context, Throwable cause) {
        var _ = context.close();
    }
}
