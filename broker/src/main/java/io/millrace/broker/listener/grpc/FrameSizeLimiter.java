package io.millrace.broker.listener.grpc;

import akka.http.javadsl.model.HttpEntities;
import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.RequestEntity;
import akka.stream.Attributes;
import akka.stream.FlowShape;
import akka.stream.Inlet;
import akka.stream.Outlet;
import akka.stream.javadsl.Source;
import akka.stream.stage.AbstractInHandler;
import akka.stream.stage.AbstractOutHandler;
import akka.stream.stage.GraphStage;
import akka.stream.stage.GraphStageLogic;
import akka.util.ByteString;
import akka.util.ByteStringBuilder;
import io.millrace.broker.api.memory.RequestMemoryPool;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.zip.GZIPInputStream;

/**
 * A size limit for each gRPC message of a request, which Akka gRPC does not provide.
 *
 * <p>On the wire, a message is a frame: a compression flag of one byte, a length of four bytes, and the payload. An
 * oversized message is rejected by its length, before any of it is buffered. Compressed messages are inflated here, and
 * only up to the limit, because a few kilobytes of gzip can expand to gigabytes. Later stages see an uncompressed
 * request.
 */
final class FrameSizeLimiter {
    private static final String ENCODING = "grpc-encoding";
    private static final int HEADER_SIZE = 5;
    private static final long DROPPED_BYTES_MAX = 256L << 20;

    private final int messageBytesMax;

    FrameSizeLimiter(int messageBytesMax) {
        this.messageBytesMax = messageBytesMax;
    }

    /**
     * Returns the request without compression. Reading its entity fails if a message is too large or does not fit into
     * memory.
     *
     * @param memory the lease that accounts for its messages
     */
    HttpRequest applyTo(HttpRequest request, RequestMemoryPool.Lease memory) {
        boolean gzip = request.getHeader(ENCODING)
                .map(header -> header.value().equalsIgnoreCase("gzip"))
                .orElse(false);
        RequestEntity limited = limit(request.entity(), gzip, memory);
        return gzip ? request.removeHeader(ENCODING).withEntity(limited) : request.withEntity(limited);
    }

    private RequestEntity limit(RequestEntity entity, boolean gzip, RequestMemoryPool.Lease memory) {
        if (entity instanceof HttpEntity.Strict strict) {
            ByteString data = strict.getData();
            ByteStringBuilder plain = new ByteStringBuilder();
            try {
                new FrameParser(gzip, memory).accept(data).forEach(plain::append);
            } catch (ApiException e) {
                return HttpEntities.createChunked(entity.getContentType(), Source.failed(e));
            } finally {
                memory.onInputEnd();
            }
            return gzip ? HttpEntities.create(entity.getContentType(), plain.result()) : entity;
        }
        return HttpEntities.createChunked(
                entity.getContentType(),
                entity.withoutSizeLimit().getDataBytes().via(new LimitStage(gzip, memory)));
    }

    /**
     * A stage that passes the entity's bytes through {@link FrameParser}. After a failure here or downstream, it reads and
     * discards a limited amount of further input. Cancelling the entity at once would make Akka HTTP reset the stream,
     * and the client would see CANCELLED instead of the error.
     */
    private final class LimitStage extends GraphStage<FlowShape<ByteString, ByteString>> {
        private final Inlet<ByteString> in = Inlet.create("bytes.in");
        private final Outlet<ByteString> out = Outlet.create("bytes.out");
        private final FlowShape<ByteString, ByteString> shape = FlowShape.of(in, out);
        private final boolean gzip;
        private final RequestMemoryPool.Lease memory;

        LimitStage(boolean gzip, RequestMemoryPool.Lease memory) {
            this.gzip = gzip;
            this.memory = memory;
        }

        @Override
        public FlowShape<ByteString, ByteString> shape() {
            return shape;
        }

        @Override
        public GraphStageLogic createLogic(Attributes attributes) {
            return new Logic();
        }

        private final class Logic extends GraphStageLogic {
            private final FrameParser parser = new FrameParser(gzip, memory);
            private long dropped;

            Logic() {
                super(shape);
                setHandler(in, new AbstractInHandler() {
                    @Override
                    public void onPush() {
                        onBytes(grab(in));
                    }
                });
                setHandler(out, new AbstractOutHandler() {
                    @Override
                    public void onPull() {
                        pull(in);
                    }

                    @Override
                    public void onDownstreamFinish(Throwable cause) {
                        if (!hasBeenPulled(in)) {
                            tryPull(in); // keep reading in order to discard
                        }
                    }
                });
            }

            @Override
            public void postStop() {
                memory.onInputEnd();
            }

            private void onBytes(ByteString bytes) {
                if (isClosed(out)) {
                    drop(bytes);
                    return;
                }
                try {
                    ByteString passed = ByteString.emptyByteString();
                    for (ByteString part : parser.accept(bytes)) {
                        passed = passed.concat(part);
                    }
                    if (passed.isEmpty()) {
                        pull(in);
                    } else {
                        push(out, passed);
                    }
                } catch (ApiException e) {
                    parser.discardBuffer(); // free the buffer, because the client may keep sending for a long time
                    fail(out, e);
                    drop(bytes);
                }
            }

            private void drop(ByteString bytes) {
                dropped += bytes.size();
                if (dropped > DROPPED_BYTES_MAX) {
                    completeStage();
                } else {
                    tryPull(in);
                }
            }
        }
    }

    /** An incremental parser of frame headers. */
    private final class FrameParser {
        private final boolean gzip;
        /** The bytes received so far of a header or a compressed message. */
        private ByteString buffered = ByteString.emptyByteString();
        /** The number of bytes that remain of the current uncompressed message. */
        private int remainingBytes;

        private final RequestMemoryPool.Lease memory;
        /** Whether memory is reserved for the current compressed message. */
        private boolean reserved;

        FrameParser(boolean gzip, RequestMemoryPool.Lease memory) {
            this.gzip = gzip;
            this.memory = memory;
        }

        Iterable<ByteString> accept(ByteString bytes) {
            List<ByteString> out = new ArrayList<>(2);
            ByteString rest = bytes;
            while (!rest.isEmpty()) {
                if (remainingBytes > 0) {
                    int size = Math.min(remainingBytes, rest.size());
                    out.add(rest.take(size));
                    remainingBytes -= size;
                    rest = rest.drop(size);
                    completedIfAllPassed();
                } else {
                    buffered = buffered.concat(rest);
                    rest = ByteString.emptyByteString();
                    if (buffered.size() >= HEADER_SIZE) {
                        rest = onHeader(out);
                    }
                }
            }
            return out;
        }

        void discardBuffer() {
            buffered = ByteString.emptyByteString();
        }

        /**
         * Processes a complete header. Returns the remaining input, which is empty if the buffered message is
         * incomplete.
         */
        private ByteString onHeader(List<ByteString> out) {
            boolean compressed = buffered.apply(0) != 0;
            long length = 0;
            for (int i = 1; i < HEADER_SIZE; i++) {
                length = (length << 8) | (buffered.apply(i) & 0xff);
            }
            if (length > messageBytesMax) {
                throw tooLarge(length);
            }
            ByteString all = buffered;
            if (!compressed || !gzip) {
                memory.reserve(length);
                buffered = ByteString.emptyByteString();
                remainingBytes = (int) length;
                out.add(all.take(HEADER_SIZE));
                completedIfAllPassed();
                return all.drop(HEADER_SIZE);
            }
            if (!reserved) {
                memory.reserve(length);
                reserved = true;
            }
            int end = HEADER_SIZE + (int) length;
            if (all.size() < end) {
                return ByteString.emptyByteString();
            }
            buffered = ByteString.emptyByteString();
            byte[] plain = inflate(all.slice(HEADER_SIZE, end).toArray());
            memory.reserve(plain.length);
            out.add(frame(plain));
            reserved = false;
            memory.onMessageComplete();
            return all.drop(end);
        }

        private void completedIfAllPassed() {
            if (remainingBytes == 0) {
                memory.onMessageComplete();
            }
        }

        private byte[] inflate(byte[] compressed) {
            ByteArrayOutputStream plain =
                    new ByteArrayOutputStream(Math.min(messageBytesMax, 4 * compressed.length + 64));
            byte[] buffer = new byte[8192];
            try (GZIPInputStream in = new GZIPInputStream(new ByteArrayInputStream(compressed))) {
                for (int read = in.read(buffer); read >= 0; read = in.read(buffer)) {
                    if (plain.size() + read > messageBytesMax) {
                        throw tooLarge(plain.size() + (long) read);
                    }
                    plain.write(buffer, 0, read);
                }
            } catch (IOException e) {
                String reason = e instanceof EOFException ? "the data is truncated" : e.getMessage();
                throw new ApiError.InvalidRequest("grpc-encoding", "the message is not valid gzip: " + reason)
                        .asException();
            }
            return plain.toByteArray();
        }

        private ByteString frame(byte[] message) {
            byte[] header = {
                0,
                (byte) (message.length >>> 24),
                (byte) (message.length >>> 16),
                (byte) (message.length >>> 8),
                (byte) message.length
            };
            return ByteString.fromArrayUnsafe(header).concat(ByteString.fromArrayUnsafe(message));
        }

        private RuntimeException tooLarge(long size) {
            return new ApiError.MessageTooLarge("the gRPC message", size, messageBytesMax).asException();
        }
    }
}
