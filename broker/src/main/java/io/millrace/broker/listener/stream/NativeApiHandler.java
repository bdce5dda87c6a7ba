package io.millrace.broker.listener.stream;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.Message;
import com.google.protobuf.MessageLite;
import com.google.protobuf.WireFormat;
import io.millrace.broker.api.Apis;
import io.millrace.broker.api.fetch.FetchApi;
import io.millrace.broker.api.fetch.ReadContext;
import io.millrace.broker.api.memory.OutboundResponse;
import io.millrace.broker.api.memory.RequestMemoryPool;
import io.millrace.broker.api.produce.ProduceApi;
import io.millrace.broker.api.produce.WriteContext;
import io.millrace.broker.api.request.ConnectionId;
import io.millrace.broker.api.request.ErrorDescriptions;
import io.millrace.broker.api.request.ExceptionMapper;
import io.millrace.broker.api.request.RequestContext;
import io.millrace.broker.api.request.RequestParser;
import io.millrace.broker.error.ApiError;
import io.millrace.broker.error.ApiException;
import io.millrace.partition.raft.log.FileSlice;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import org.jspecify.annotations.Nullable;

/**
 * {@code ProduceStream} and {@code FetchStream} over the native protocol, with the same messages and services as gRPC.
 */
public final class NativeApiHandler implements NativeService {
    /**
     * The size limit of a fetch request, which is not accounted for while it arrives. It is enough for 1,000
     * partitions.
     */
    private static final int FETCH_BYTES_MAX = 64 << 10;

    /** The protobuf tag of {@code correlation_id}, which is the first field of every request. */
    private static final int ID_TAG = 1 << 3;

    private final ProduceApi produceApi;
    private final FetchApi fetchApi;
    private final RequestMemoryPool memory;
    private final ExceptionMapper exceptionMapper;
    private final int requestBytesMax;

    public NativeApiHandler(Apis apis, RequestMemoryPool memory, int requestBytesMax) {
        this.produceApi = apis.produce();
        this.fetchApi = apis.fetch();
        this.memory = memory;
        this.exceptionMapper = apis.errors();
        this.requestBytesMax = requestBytesMax;
    }

    @Override
    public @Nullable Session open(String method, String client) {
        return switch (method) {
            case "ProduceStream" -> new ProduceSession(client);
            case "FetchStream" -> new FetchSession(client);
            default -> null;
        };
    }

    private static RequestContext callerOf(String client) {
        return RequestContext.anonymous(new ConnectionId(InetSocketAddress.createUnresolved(client, 0)));
    }

    private abstract static class AbstractSession<Q extends Message> implements Session {
        private final Q prototype;
        private final int bytesMax;
        private @Nullable ApiError refusal;
        private volatile boolean stopping;

        AbstractSession(Q prototype, int bytesMax) {
            this.prototype = prototype;
            this.bytesMax = bytesMax;
        }

        @Override
        public boolean admits(int bytes) {
            try {
                if (stopping) {
                    throw ApiError.BrokerNotReady.STOPPING.asException();
                }
                if (bytes > bytesMax) {
                    throw new ApiError.MessageTooLarge("the request", bytes, bytesMax).asException();
                }
                reserve(bytes);
                return true;
            } catch (ApiException e) {
                refusal = e.error();
                return false;
            }
        }

        @Override
        public void stop() {
            stopping = true;
        }

        /**
         * Reserves memory for an incoming request.
         *
         * @throws ApiException if there is not enough
         */
        abstract void reserve(int bytes);

        @Override
        public Reply rejection(ByteBuffer start) {
            ApiError error = refusal;
            if (error == null) {
                throw new IllegalStateException("no request was rejected");
            }
            return reply(new OutboundResponse<>(failed(correlationIdOf(start), error.asException()), () -> {}));
        }

        private static long correlationIdOf(ByteBuffer start) {
            try {
                CodedInputStream in = CodedInputStream.newInstance(start);
                return in.readTag() == ID_TAG ? in.readUInt64() : 0;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        abstract MessageLite failed(long id, Throwable thrown);

        Q parse(ByteBuffer request) {
            return RequestParser.parse(prototype, request);
        }

        Reply reply(OutboundResponse<? extends MessageLite> outbound) {
            return new Reply(ByteStrings.encode(outbound.message()), null, outbound.onSent());
        }
    }

    private final class ProduceSession extends AbstractSession<ProduceStreamRequest> {
        private final String client;
        private final WriteContext writes;
        /** The memory leases of the requests that have not been dispatched yet, in order. */
        private final Queue<RequestMemoryPool.Lease> leases = new ConcurrentLinkedQueue<>();

        private volatile boolean closed;

        ProduceSession(String client) {
            super(ProduceStreamRequest.getDefaultInstance(), requestBytesMax);
            this.client = client;
            this.writes = produceApi.open(callerOf(client));
        }

        @Override
        void reserve(int bytes) {
            RequestMemoryPool.Lease lease = memory.open(client);
            lease.reserve(bytes);
            leases.add(lease);
            if (closed) {
                releaseAll(); // another thread closed the session while this one was reading
            }
        }

        @Override
        public CompletionStage<Reply> handle(ByteBuffer request) {
            try {
                return produceApi.produceOne(parse(request), writes).thenApply(this::reply);
            } finally {
                release();
            }
        }

        /** Releases the oldest lease. From here on, its request is accounted for as waiting for a leader. */
        private void release() {
            RequestMemoryPool.Lease first = leases.poll();
            if (first != null) {
                first.onInputEnd();
            }
        }

        @Override
        MessageLite failed(long id, Throwable thrown) {
            return ProduceStreamResponse.newBuilder()
                    .setCorrelationId(id)
                    .setError(ErrorDescriptions.toErrorMessage(exceptionMapper.toApiError(thrown)))
                    .build();
        }

        @Override
        public boolean drainsOnShutdown() {
            return true;
        }

        @Override
        public void close() {
            closed = true;
            writes.close();
            releaseAll();
        }

        private void releaseAll() {
            while (!leases.isEmpty()) {
                release();
            }
        }
    }

    private final class FetchSession extends AbstractSession<FetchStreamRequest> {
        private final ReadContext client;
        /** The file slices of responses that have not been written to the socket yet. */
        private final Set<FileSlice> sending = ConcurrentHashMap.newKeySet();

        private volatile boolean closed;

        FetchSession(String client) {
            super(FetchStreamRequest.getDefaultInstance(), FETCH_BYTES_MAX);
            this.client = fetchApi.open(callerOf(client), true);
        }

        @Override
        void reserve(int bytes) {
            // Fetch requests are small, and must still get through when producers have filled the memory.
        }

        @Override
        public CompletionStage<Reply> handle(ByteBuffer request) {
            return fetchApi.fetchOne(parse(request), client).thenApply(outbound -> {
                FileSlice files = outbound.files();
                // If the files were deleted since the read, the response is empty, and the client's next fetch gets the
                // error.
                return files != null && files.open() ? reply(outbound, files) : reply(outbound);
            });
        }

        private Reply reply(OutboundResponse<FetchStreamResponse> outbound, FileSlice files) {
            sending.add(files);
            if (closed) {
                files.close(); // another thread closed the session meanwhile
            }
            return new Reply(List.of(encodeHead(outbound.message(), files.sizeBytes())), files, () -> {
                sending.remove(files);
                files.close();
                outbound.onSent().run();
            });
        }

        /** Encodes the response without its batches, which follow as the last field. */
        private static ByteBuffer encodeHead(FetchStreamResponse outbound, int batchesBytes) {
            FetchResponse response = outbound.getResponse();
            int field = CodedOutputStream.computeTagSize(FetchResponse.RECORD_BATCHES_FIELD_NUMBER)
                    + CodedOutputStream.computeUInt32SizeNoTag(batchesBytes);
            ByteArrayOutputStream head = new ByteArrayOutputStream();
            CodedOutputStream out = CodedOutputStream.newInstance(head);
            try {
                out.writeUInt64(FetchStreamResponse.CORRELATION_ID_FIELD_NUMBER, outbound.getCorrelationId());
                out.writeTag(FetchStreamResponse.RESPONSE_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
                out.writeUInt32NoTag(response.getSerializedSize() + field + batchesBytes);
                response.writeTo(out);
                out.writeTag(FetchResponse.RECORD_BATCHES_FIELD_NUMBER, WireFormat.WIRETYPE_LENGTH_DELIMITED);
                out.writeUInt32NoTag(batchesBytes);
                out.flush();
            } catch (IOException e) {
                throw new UncheckedIOException(e); // Cannot happen, because the output is in memory.
            }
            return ByteBuffer.wrap(head.toByteArray());
        }

        @Override
        MessageLite failed(long id, Throwable thrown) {
            return FetchStreamResponse.newBuilder()
                    .setCorrelationId(id)
                    .setError(ErrorDescriptions.toErrorMessage(exceptionMapper.toApiError(thrown)))
                    .build();
        }

        @Override
        public boolean drainsOnShutdown() {
            return false;
        }

        @Override
        public void close() {
            client.close();
            closed = true;
            sending.forEach(FileSlice::close);
        }
    }
}
