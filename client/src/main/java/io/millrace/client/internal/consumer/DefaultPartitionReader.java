package io.millrace.client.internal.consumer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.client.internal.network.ClientSettings;
import io.millrace.client.internal.network.ConnectionPool;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.RetryingCaller.Reply;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.FetchResponse;
import io.millrace.protocol.v1.Isolation;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.ListOffsetsResponse;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.ReadFrom;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;

/** The implementation of {@link PartitionReader}. The consumer also fetches through it. Thread-safe. */
public final class DefaultPartitionReader implements PartitionReader {
    private final TopicPartition partition;
    private final ClientSettings settings;
    private final RetryingCaller caller;

    public DefaultPartitionReader(TopicPartition partition, ClientSettings settings, RetryingCaller caller) {
        this.partition = partition;
        this.settings = settings;
        this.caller = caller;
    }

    @Override
    public TopicPartition partition() {
        return partition;
    }

    @Override
    public CompletableFuture<OffsetRange> offsets(IsolationLevel isolation) {
        return listOffsets(OptionalLong.empty(), isolation).thenApply(response -> rangeOf(response, isolation));
    }

    @Override
    public CompletableFuture<OptionalLong> offsetForTimestamp(long timestampMillis) {
        return listOffsets(OptionalLong.of(timestampMillis), IsolationLevel.READ_COMMITTED)
                .thenApply(response -> response.hasOffsetAtTimestamp()
                        ? OptionalLong.of(response.getOffsetAtTimestamp())
                        : OptionalLong.empty());
    }

    CompletableFuture<ListOffsetsResponse> listOffsets(OptionalLong timestampMillis, IsolationLevel isolation) {
        ListOffsetsRequest.Builder request = ListOffsetsRequest.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setIsolation(toProto(isolation));
        timestampMillis.ifPresent(request::setTimestampMillis);
        return call(
                (connections, address, message, timeout) ->
                        connections.call(address, MessageServiceGrpc.getListOffsetsMethod(), message, timeout),
                request.build(),
                leader(),
                Duration.ZERO);
    }

    @Override
    public CompletableFuture<FetchedRecords> fetch(long offset, FetchOptions options) {
        return fetchEncoded(offset, options)
                .whenCompleteAsync((response, failure) -> {}, caller.executor()) // Leave the I/O thread.
                .thenApply(response -> decode(offset, response, options.isolationLevel()));
    }

    @Override
    public Bytes readBatches(long topicId, long offset, FetchOptions options) {
        FetchResponse response = Futures.await(fetchUnthrottled(offset, options));
        if (topicId != 0 && response.getTopicId() != topicId) {
            throw new MillraceException(
                    ErrorCode.UNKNOWN_TOPIC,
                    "topic " + partition.topic() + " was deleted and created again",
                    Map.of("topic", partition.topic()));
        }
        return ByteStrings.toBytes(response.getRecordBatches());
    }

    /** Fetches undecoded batches. The future may complete on an I/O thread, so dependent stages must be quick. */
    CompletableFuture<FetchResponse> fetchEncoded(long offset, FetchOptions options) {
        return send(FetchRequest.newBuilder(), offset, options);
    }

    /** Fetches undecoded batches without a quota, which needs a super user. */
    CompletableFuture<FetchResponse> fetchUnthrottled(long offset, FetchOptions options) {
        return send(FetchRequest.newBuilder().setUnthrottled(true), offset, options);
    }

    private CompletableFuture<FetchResponse> send(FetchRequest.Builder builder, long offset, FetchOptions options) {
        FetchRequest request = builder.setTopic(partition.topic())
                .setPartition(partition.partition())
                .setOffset(offset)
                .setMaxBytes(options.bytesMax())
                .setMinBytes(options.bytesMin())
                .setMaxWaitMillis((int) options.waitMax().toMillis())
                .setFormat(FetchRequest.Format.RECORD_BATCHES)
                .setReadFrom(options.followerRead() ? ReadFrom.ANY_REPLICA : ReadFrom.LEADER)
                .setLinearizable(options.linearizable())
                .setFilter(options.filter())
                .setIsolation(toProto(options.isolationLevel()))
                .build();
        RetryingCaller.Route route = options.followerRead()
                ? new RetryingCaller.Route.Replica(partition.topic(), partition.partition())
                : leader();
        return call(ConnectionPool::fetch, request, route, options.waitMax());
    }

    RetryingCaller.Route leader() {
        return new RetryingCaller.Route.Leader(partition.topic(), partition.partition());
    }

    <ReqT, RespT> CompletableFuture<RespT> call(
            RetryingCaller.Exchange<ReqT, RespT> exchange,
            ReqT request,
            RetryingCaller.Route route,
            Duration serverWait) {
        // Load the metadata first, so that even the first request goes to the right broker.
        return caller.metadata()
                .topic(partition.topic())
                .thenCompose(topic -> caller.call(new RetryingCaller.Request<>(
                        exchange,
                        request,
                        route,
                        true,
                        settings.attemptTimeout().plus(serverWait),
                        settings.timeout().plus(serverWait))))
                .thenApply(Reply::message);
    }

    private FetchedRecords decode(long offset, FetchResponse response, IsolationLevel isolation) {
        FetchedBatches batches = new FetchedBatches(partition, offset, response.getRecordBatches());
        List<StoredRecord> records = new ArrayList<>();
        List<Compression> codecs = new ArrayList<>();
        long heapBytes = 0;
        for (RecordCursor record = batches.next(); record != null; record = batches.next()) {
            records.add(record.toRecord());
            codecs.add(batches.codec());
            heapBytes += record.heapBytes();
            if (heapBytes >= FetchedBatches.DECODED_BYTES_MAX) {
                break;
            }
        }
        return new FetchedRecords(records, batches.nextOffset(), rangeOf(response, isolation), codecs);
    }

    static OffsetRange rangeOf(FetchResponse response, IsolationLevel isolation) {
        return new OffsetRange(
                response.getLogStartOffset(),
                isolation == IsolationLevel.READ_COMMITTED
                        ? response.getLastStableOffset()
                        : response.getHighWatermark());
    }

    static OffsetRange rangeOf(ListOffsetsResponse response, IsolationLevel isolation) {
        return new OffsetRange(
                response.getEarliest(),
                isolation == IsolationLevel.READ_COMMITTED ? response.getLastStableOffset() : response.getLatest());
    }

    private static Isolation toProto(IsolationLevel isolation) {
        return isolation == IsolationLevel.READ_COMMITTED ? Isolation.READ_COMMITTED : Isolation.READ_UNCOMMITTED;
    }
}
