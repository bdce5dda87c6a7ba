package io.millrace.broker.grpc;

import com.google.protobuf.CodedInputStream;
import com.google.protobuf.CodedOutputStream;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.MessageLite;
import com.google.protobuf.Parser;
import com.google.protobuf.WireFormat;
import io.millrace.broker.Failure;
import io.millrace.broker.FailureException;
import io.millrace.broker.link.LinkService;
import io.millrace.partition.log.FileSlice;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.UncheckedIOException;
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
final class LinkCalls implements LinkService {
    /**
     * The size limit of a fetch request, which is not accounted for while it arrives. It is enough for 1,000
     * partitions.
     */
    private static final int FETCH_BYTES_MAX = 64 << 10;

    /** The protobuf tag of {@code correlation_id}, which is the first field of every request. */
    private static final int ID_TAG = 1 << 3;

    private final MessageFrontDoor messages;
    private final RecordReads reads;
    private final RequestMemory memory;
    private final Faults faults;
    private final int requestBytesMax;

    LinkCalls(MessageFrontDoor messages, RecordReads reads, RequestMemory memory, Faults faults, int requestBytesMax) {
        this.messages = messages;
        this.reads = reads;
        this.memory = memory;
        this.faults = faults;
        this.requestBytesMax = requestBytesMax;
    }

    @Override
    public @Nullable Session open(String method, String client) {
        return switch (method) {
            case "ProduceStream" -> new Produces(client);
            case "FetchStream" -> new Fetches(client);
            default -> null;
        };
    }

    private abstract static class Requests<Q extends MessageLite> implements Session {
        private final Parser<Q> parser;
        private final int bytesMax;
        private @Nullable Failure refusal;
        private volatile boolean stopping;

        Requests(Parser<Q> parser, int bytesMax) {
            this.parser = parser;
            this.bytesMax = bytesMax;
        }

        @Override
        public boolean admits(int bytes) {
            try {
                if (stopping) {
                    throw Failure.BrokerNotReady.STOPPING.asException();
                }
                if (bytes > bytesMax) {
                    throw new Failure.MessageTooLarge("the request", bytes, bytesMax).asException();
                }
                reserve(bytes);
                return true;
            } catch (FailureException e) {
                refusal = e.failure();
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
         * @throws FailureException if there is not enough
         */
        abstract void reserve(int bytes);

        @Override
        public Reply refusal(ByteBuffer start) {
            Failure why = refusal;
            if (why == null) {
                throw new IllegalStateException("no request was rejected");
            }
            return reply(new Answer<>(failed(idIn(start), why.asException()), () -> {}));
        }

        private static long idIn(ByteBuffer start) {
            try {
                CodedInputStream in = CodedInputStream.newInstance(start);
                return in.readTag() == ID_TAG ? in.readUInt64() : 0;
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
        }

        abstract MessageLite failed(long id, Throwable thrown);

        Q parse(ByteBuffer request) {
            try {
                return ByteStrings.parseSharing(parser, request);
            } catch (InvalidProtocolBufferException e) {
                throw Faults.malformed(e).asException();
            }
        }

        Reply reply(Answer<? extends MessageLite> answer) {
            return new Reply(ByteStrings.encode(answer.message()), null, answer.taken());
        }
    }

    private final class Produces extends Requests<ProduceStreamRequest> {
        private final String client;
        private final ClientWrites writes;
        /** The memory leases of the requests that have not been dispatched yet, in order. */
        private final Queue<RequestMemory.Hold> holds = new ConcurrentLinkedQueue<>();

        private volatile boolean ended;

        Produces(String client) {
            super(ProduceStreamRequest.parser(), requestBytesMax);
            this.client = client;
            this.writes = messages.writesFor(client);
        }

        @Override
        void reserve(int bytes) {
            RequestMemory.Hold hold = memory.open(client);
            hold.begins(bytes);
            holds.add(hold);
            if (ended) {
                releaseAll(); // another thread closed the session while this one was reading
            }
        }

        @Override
        public CompletionStage<Reply> answer(ByteBuffer request) {
            try {
                return messages.produceOne(parse(request), writes).thenApply(this::reply);
            } finally {
                release();
            }
        }

        /** Releases the oldest lease. From here on, its request is accounted for as waiting for a leader. */
        private void release() {
            RequestMemory.Hold first = holds.poll();
            if (first != null) {
                first.ended();
            }
        }

        @Override
        MessageLite failed(long id, Throwable thrown) {
            return ProduceStreamResponse.newBuilder()
                    .setCorrelationId(id)
                    .setError(Statuses.inStream(faults.failureOf(thrown)))
                    .build();
        }

        @Override
        public boolean isWorthWaitingFor() {
            return true;
        }

        @Override
        public void end() {
            ended = true;
            writes.end();
            releaseAll();
        }

        private void releaseAll() {
            while (!holds.isEmpty()) {
                release();
            }
        }
    }

    private final class Fetches extends Requests<FetchStreamRequest> {
        private final ClientReads client;
        /** The file slices of responses that have not been written to the socket yet. */
        private final Set<FileSlice> sending = ConcurrentHashMap.newKeySet();

        private volatile boolean ended;

        Fetches(String client) {
            super(FetchStreamRequest.parser(), FETCH_BYTES_MAX);
            this.client = reads.readsFor(client);
        }

        @Override
        void reserve(int bytes) {
            // Fetch requests are small, and must still get through when producers have filled the memory.
        }

        @Override
        public CompletionStage<Reply> answer(ByteBuffer request) {
            return reads.fetchOne(parse(request), client).thenApply(answer -> {
                FileSlice files = answer.files();
                // If the files were deleted since the read, the response is empty, and the client's next fetch gets the
                // error.
                return files != null && files.open() ? reply(answer, files) : reply(answer);
            });
        }

        private Reply reply(Answer<FetchStreamResponse> answer, FileSlice files) {
            sending.add(files);
            if (ended) {
                files.close(); // another thread closed the session meanwhile
            }
            return new Reply(List.of(headOf(answer.message(), files.sizeBytes())), files, () -> {
                sending.remove(files);
                files.close();
                answer.taken().run();
            });
        }

        /** Encodes the response without its batches, which follow as the last field. */
        private static ByteBuffer headOf(FetchStreamResponse answer, int batchesBytes) {
            FetchResponse response = answer.getResponse();
            int field = CodedOutputStream.computeTagSize(FetchResponse.RECORD_BATCHES_FIELD_NUMBER)
                    + CodedOutputStream.computeUInt32SizeNoTag(batchesBytes);
            ByteArrayOutputStream head = new ByteArrayOutputStream();
            CodedOutputStream out = CodedOutputStream.newInstance(head);
            try {
                out.writeUInt64(FetchStreamResponse.CORRELATION_ID_FIELD_NUMBER, answer.getCorrelationId());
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
                    .setError(Statuses.inStream(faults.failureOf(thrown)))
                    .build();
        }

        @Override
        public boolean isWorthWaitingFor() {
            return false;
        }

        @Override
        public void end() {
            client.end();
            ended = true;
            sending.forEach(FileSlice::close);
        }
    }
}
