package io.millrace.broker.grpc;

import com.google.protobuf.ByteString;
import io.millrace.broker.Failure;
import io.millrace.broker.routing.PartitionTarget;
import io.millrace.broker.routing.Request;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.partition.raft.Payload;
import io.millrace.partition.replica.ContentHashes;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Partitioner;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The validator that turns a produce request into the batches that a leader appends. All record validation happens
 * here, and leaders and followers trust the result.
 */
final class ProduceIntake {
    private static final String TIMESTAMP_FIELD = "records.timestamp_millis";

    /** The approximate heap size of one duplicate's entry in the response. */
    private static final long DUPLICATE_BYTES = 40;

    private final TopicLookup topics;
    private final IntSupplier messageBytesMax;
    private final int requestBytesMax;
    private final int decompressedBytesMax;
    private final LongSupplier wallClockMillis;
    /** The round-robin counter of each topic, for requests without a key. */
    private final Map<Long, AtomicInteger> turns = new ConcurrentHashMap<>();

    /**
     * Creates a validator.
     *
     * @param messageBytesMax supplies the current record size limit; read for each request
     * @param decompressedBytesMax the limit on the decompressed size of all compressed batches in one request
     */
    ProduceIntake(
            TopicLookup topics,
            IntSupplier messageBytesMax,
            int requestBytesMax,
            int decompressedBytesMax,
            LongSupplier wallClockMillis) {
        this.topics = topics;
        this.messageBytesMax = messageBytesMax;
        this.requestBytesMax = requestBytesMax;
        this.decompressedBytesMax = decompressedBytesMax;
        this.wallClockMillis = wallClockMillis;
    }

    /**
     * A validated request.
     *
     * @param produce the request for the partition, or null if no message is valid
     * @param resultPerMessage whether the response has a result for each message
     */
    record Accepted(
            TopicSettings settings,
            PartitionTarget target,
            Request.@Nullable Produce produce,
            CheckedMessages messages,
            boolean tellEach) {
        /**
         * Returns the approximate maximum heap size of the response. With small records, it is many times the size of
         * the request.
         */
        long answerBytesMax() {
            long ofDuplicates = settings.deduplication().isPresent() ? DUPLICATE_BYTES * messages.recordCount() : 0;
            return ofDuplicates + (tellEach ? messages.resultsBytes() : 0);
        }
    }

    /**
     * Validates all messages, and continues after an invalid one.
     *
     * @throws io.millrace.broker.FailureException if the request is rejected
     */
    Accepted accept(ProduceRequest request) {
        if (TopicName.isInternal(request.getTopic())) {
            throw new Failure.InvalidRequest("topic", "clients cannot write to internal topics")
                    .asException();
        }
        TopicMetadata topic = topics.topic(request.getTopic());
        if (request.getMode() == ProduceRequest.Mode.UNRECOGNIZED) {
            throw new Failure.InvalidRequest("mode", "unknown mode " + request.getModeValue()).asException();
        }
        TopicSettings settings = TopicSettings.of(topic.settings());
        return switch (request.getPayloadCase()) {
            case RECORDS -> acceptRecords(topic, settings, request);
            case RECORD_BATCHES -> acceptBatches(topic, settings, request);
            case PAYLOAD_NOT_SET -> throw new Failure.EmptyBatch().asException();
        };
    }

    private static boolean isPartial(ProduceRequest request) {
        return request.getMode() == ProduceRequest.Mode.PARTIAL;
    }

    /**
     * Builds the validated request.
     *
     * @param plainBytes the uncompressed size of the valid messages
     */
    private Accepted accepted(
            TopicSettings settings,
            PartitionTarget target,
            ProduceRequest request,
            CheckedMessages messages,
            long plainBytes,
            Supplier<Bytes> good) {
        if (!isPartial(request)) {
            messages.requireAllGood();
        }
        Request.Produce produce = null;
        if (messages.recordCount() > 0) {
            Bytes bytes = good.get();
            Payload batches = Payload.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
            Payload hashes = Payload.EMPTY;
            if (settings.deduplication().isPresent()) {
                // A batch is re-encoded when duplicates are removed, and may then compress less well.
                long size = Math.max(bytes.size(), plainBytes) + ContentHashes.sizeBytes(messages.recordCount());
                if (size > requestBytesMax) { // it would exceed the replication message limit
                    throw new Failure.MessageTooLarge(
                                    "the request (uncompressed, plus a 16-byte deduplication hash per record)",
                                    size,
                                    requestBytesMax)
                            .asException();
                }
                // Hash here, so that partition leaders need not decode records. max-decompressed-size does not limit a
                // batch that this broker has compressed itself.
                hashes = ContentHashes.of(batches, Math.max(decompressedBytesMax, requestBytesMax));
            }
            produce = new Request.Produce(batches, messages.recordCount(), hashes);
        }
        return new Accepted(settings, target, produce, messages, isPartial(request) || request.hasRecords());
    }

    // Plain records.

    private Accepted acceptRecords(TopicMetadata topic, TopicSettings settings, ProduceRequest request) {
        List<Record> records = request.getRecords().getRecordsList();
        if (records.isEmpty()) {
            throw new Failure.EmptyBatch().asException();
        }
        PartitionTarget target = topics.partition(
                topic, request.hasPartition() ? request.getPartition() : choosePartition(topic, records.get(0)));
        long now = wallClockMillis.getAsLong();
        RecordBatchBuilder builder = new RecordBatchBuilder(requestBytesMax);
        CheckedMessages messages = new CheckedMessages();
        int largest = messageBytesMax(settings);
        for (int i = 0; i < records.size(); i++) {
            Optional<Failure> untimely = problemWithTime(records.get(i).getTimestampMillis(), i, now, settings);
            if (untimely.isPresent()) {
                messages.bad(untimely.get());
            } else {
                append(builder, records.get(i), i, now, largest, messages);
            }
        }
        return accepted(
                settings,
                target,
                request,
                messages,
                builder.sizeInBytes(),
                () -> builder.build(
                        settings.compressionForPlainRecords(builder.sizeInBytes()), settings.compression()));
    }

    /** Returns the topic's record size limit, capped by the broker's. */
    private int messageBytesMax(TopicSettings settings) {
        int ofBroker = messageBytesMax.getAsInt();
        return Math.min(ofBroker, settings.messageBytesMax().orElse(ofBroker));
    }

    private static Optional<Failure> problemWithTime(
            long timestampMillis, int index, long now, TopicSettings settings) {
        return timestampMillis < 0
                ? Optional.of(new Failure.InvalidRequest(
                        TIMESTAMP_FIELD, timestampMillis + " in record " + index + " is negative"))
                : tooFarAhead(timestampMillis, now, settings);
    }

    /**
     * Rejects timestamps too far in the future. Retention would keep such a record, and all later ones, until that
     * timestamp expires (KIP-937).
     */
    private static Optional<Failure> tooFarAhead(long timestampMillis, long now, TopicSettings settings) {
        return timestampMillis - now > settings.timestampAheadMillisMax()
                ? Optional.of(new Failure.InvalidRequest(
                        TIMESTAMP_FIELD,
                        timestampMillis + " is more than " + settings.timestampAheadMillisMax() + " ms ahead of the cluster's time, " + now + "; check the producer's clock and that the unit is milliseconds, or raise the topic's " + TopicSettings.TIMESTAMP_AHEAD_MAX))
                : Optional.empty();
    }

    private void append(
            RecordBatchBuilder builder, Record record, int index, long now, int largest, CheckedMessages messages) {
        Bytes key = record.hasKey() ? ByteStrings.toBytes(record.getKey()) : null;
        Bytes value = record.hasValue() ? ByteStrings.toBytes(record.getValue()) : null;
        List<Header> headers = record.getHeadersList().stream()
                .map(h -> new Header(h.getKey(), h.hasValue() ? ByteStrings.toBytes(h.getValue()) : null))
                .toList();
        Optional<Failure> tooLarge = tooLarge(index, RecordBatchBuilder.sizeOfBatchOf(key, value, headers), largest);
        if (tooLarge.isPresent()) {
            messages.bad(tooLarge.get());
            return;
        }
        long timestamp = record.getTimestampMillis() == 0 ? now : record.getTimestampMillis();
        if (!builder.tryAppend(timestamp, key, value, headers)) {
            throw new Failure.MessageTooLarge(
                            "the request up to record " + index,
                            builder.sizeWith(timestamp, key, value, headers),
                            requestBytesMax)
                    .asException();
        }
        messages.good(1, timestamp);
    }

    // Encoded batches.

    private Accepted acceptBatches(TopicMetadata topic, TopicSettings settings, ProduceRequest request) {
        if (!request.hasPartition()) {
            throw new Failure.InvalidRequest("partition", "is required for encoded batches")
                    .asException();
        }
        PartitionTarget target = topics.partition(topic, request.getPartition());
        ByteString bytes = request.getRecordBatches();
        if (bytes.isEmpty()) {
            throw new Failure.EmptyBatch().asException();
        }
        if (bytes.size() > requestBytesMax) {
            throw new Failure.MessageTooLarge("the request", bytes.size(), requestBytesMax).asException();
        }
        Bytes batches = ByteStrings.takeOver(bytes);
        CheckedMessages messages = new CheckedMessages();
        GoodBatches good = check(batches, settings, messages);
        return accepted(
                settings, target, request, messages, good.plainBytes(), () -> concatenated(batches, good.batches()));
    }

    /**
     * The valid batches of a request.
     *
     * @param plainBytes their uncompressed size
     */
    private record GoodBatches(List<RecordBatch> batches, long plainBytes) {}

    /**
     * Returns the valid batches. Checks everything that later code relies on: the checksum, the header and the lengths
     * in each record. If a batch's length is invalid, the whole request is rejected, because the next batch cannot be
     * located.
     */
    private GoodBatches check(Bytes batches, TopicSettings settings, CheckedMessages messages) {
        List<RecordBatch> good = new ArrayList<>();
        long plainBytes = 0;
        long now = wallClockMillis.getAsLong();
        int seen = 0;
        int decompressedBytesLeft = decompressedBytesMax;
        boolean numbered = false;
        try {
            for (RecordBatch batch : RecordBatches.iterate(batches)) {
                seen++;
                numbered |= batch.hasProducer();
                if (numbered && seen > 1) {
                    // A request has a single outcome, so it must not be partly a duplicate.
                    throw new Failure.InvalidRequest(
                                    "record_batches",
                                    "an idempotent batch must be the only batch in its request")
                            .asException();
                }
                Optional<Failure> problem;
                try {
                    RecordBatch.RecordSizes sizes = batch.validateRecords(decompressedBytesLeft);
                    decompressedBytesLeft -= batch.isCompressed() ? sizes.all() : 0;
                    problem = problemWith(batch, sizes.largest(), settings)
                            .or(() -> recordTooFarAhead(batch, now, settings));
                    plainBytes += problem.isEmpty() ? RecordBatch.HEADER_SIZE + sizes.all() : 0;
                } catch (CorruptRecordBatchException e) {
                    problem = Optional.of(corrupt(e));
                    if (batch.isCompressed() && e.reason() != CorruptRecordBatchException.Reason.BAD_CRC) {
                        decompressedBytesLeft /= 2; // the amount decompressed before the failure is unknown
                    }
                }
                if (problem.isPresent()) {
                    messages.bad(problem.get());
                } else {
                    if (batch.maxTimestampMillis() == RecordBatch.NO_TIMESTAMP) {
                        batch.stampAppendTime(now); // otherwise retention would treat its records as expired
                    }
                    messages.good(batch.recordCount(), batch.maxTimestampMillis());
                    good.add(batch);
                }
            }
        } catch (CorruptRecordBatchException e) {
            throw corrupt(e).asException();
        }
        return new GoodBatches(good, plainBytes);
    }

    /**
     * Checks a batch against the topic's settings.
     *
     * @param largest the size of its largest record
     */
    private Optional<Failure> problemWith(RecordBatch batch, int largest, TopicSettings settings) {
        if (batch.isControl() || batch.isTransactional()) {
            return Optional.of(new Failure.InvalidRequest(
                    "record_batches", "transactional and control batches are not accepted"));
        }
        if (!settings.compression().allow(batch.compression())) {
            return Optional.of(new Failure.CompressionNotAllowed(batch.compression(), settings.compression()));
        }
        int limit = messageBytesMax(settings);
        return RecordBatch.HEADER_SIZE + largest > limit ? recordTooLarge(batch, limit) : Optional.empty();
    }

    private Failure corrupt(CorruptRecordBatchException e) {
        return e.reason() == CorruptRecordBatchException.Reason.TOO_LARGE
                // Decompression stops at the limit, so the real size is unknown.
                ? new Failure.MessageTooLarge(
                        "the decompressed request",
                        decompressedBytesMax + 1L,
                        decompressedBytesMax)
                : new Failure.CorruptBatch(String.valueOf(e.getMessage()), e.position());
    }

    private Optional<Failure> recordTooLarge(RecordBatch batch, int limit) {
        RecordCursor records = batch.cursor(decompressedBytesMax);
        for (int i = 0; records.next(); i++) {
            Optional<Failure> found = tooLarge(i, (long) RecordBatch.HEADER_SIZE + records.sizeInBytes(), limit);
            if (found.isPresent()) {
                return Optional.of(new Failure.InvalidRecord(i, found.get()));
            }
        }
        return Optional.empty();
    }

    private Optional<Failure> recordTooFarAhead(RecordBatch batch, long now, TopicSettings settings) {
        Optional<Failure> ofBatch = tooFarAhead(batch.maxTimestampMillis(), now, settings);
        if (ofBatch.isPresent()) {
            RecordCursor records = batch.cursor(decompressedBytesMax);
            for (int i = 0; records.next(); i++) {
                Optional<Failure> found = tooFarAhead(records.timestampMillis(), now, settings);
                if (found.isPresent()) {
                    return Optional.of(new Failure.InvalidRecord(i, found.get()));
                }
            }
        }
        return ofBatch;
    }

    private static Optional<Failure> tooLarge(int index, long sizeBytes, int limit) {
        return sizeBytes > limit
                ? Optional.of(new Failure.MessageTooLarge("record " + index, sizeBytes, limit))
                : Optional.empty();
    }

    /** Compacts the valid batches in place, overwriting any invalid ones between them. */
    private static Bytes concatenated(Bytes all, List<RecordBatch> good) {
        byte[] array = all.unsafeArray();
        int end = all.unsafeOffset();
        for (RecordBatch batch : good) {
            System.arraycopy(array, all.unsafeOffset() + batch.position(), array, end, batch.sizeInBytes());
            end += batch.sizeInBytes();
        }
        return Bytes.wrap(array, all.unsafeOffset(), end - all.unsafeOffset());
    }

    private int choosePartition(TopicMetadata topic, Record first) {
        if (first.hasKey()) {
            return Partitioner.forKey(ByteStrings.toBytes(first.getKey()), topic.partitionCount());
        }
        int turn = turns.computeIfAbsent(topic.id(), id -> new AtomicInteger()).getAndIncrement();
        return Math.floorMod(turn, topic.partitionCount());
    }
}
