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
 * Makes of a client's request what a leader appends, or says what is wrong with it. All of the checking of records is here:
 * leader and followers trust what has passed.
 */
final class ProduceIntake {
    private static final String TIMESTAMP_FIELD = "records.timestamp_millis";

    /** About what it takes on the heap to tell of one. */
    private static final long DUPLICATE_BYTES = 40;

    private final TopicLookup topics;
    private final IntSupplier messageBytesMax;
    private final int requestBytesMax;
    private final int decompressedBytesMax;
    private final LongSupplier wallClockMillis;
    /** Of requests without a key, by topic: whose turn it is. */
    private final Map<Long, AtomicInteger> turns = new ConcurrentHashMap<>();

    /**
     * @param messageBytesMax asked for each request
     * @param decompressedBytesMax of the records of all compressed batches of a request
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
     * What may be appended.
     *
     * @param produce null if not one message is good, so that there is nothing to append
     * @param tellEach whether the answer has a result for each message
     */
    record Accepted(
            TopicSettings settings,
            PartitionTarget target,
            Request.@Nullable Produce produce,
            CheckedMessages messages,
            boolean tellEach) {
        /** About what its answer may take on the heap: many times the request, if its records are small. */
        long answerBytesMax() {
            long ofDuplicates = settings.deduplication().isPresent() ? DUPLICATE_BYTES * messages.recordCount() : 0;
            return ofDuplicates + (tellEach ? messages.resultsBytes() : 0);
        }
    }

    /**
     * Checks each message, and all of them even if one is bad.
     *
     * @throws io.millrace.broker.FailureException if the request cannot be taken
     */
    Accepted accept(ProduceRequest request) {
        if (TopicName.isInternal(request.getTopic())) {
            throw new Failure.InvalidRequest("topic", "the cluster's own topics are written by brokers only")
                    .asException();
        }
        TopicMetadata topic = topics.topic(request.getTopic());
        if (request.getMode() == ProduceRequest.Mode.UNRECOGNIZED) {
            throw new Failure.InvalidRequest("mode", "there is no mode " + request.getModeValue()).asException();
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

    /** @param plainBytes of the good messages, were they not compressed */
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
                // What loses duplicates is encoded anew, and may shrink less than it did.
                long size = Math.max(bytes.size(), plainBytes) + ContentHashes.sizeBytes(messages.recordCount());
                if (size > requestBytesMax) { // more than brokers can tell each other in one piece
                    throw new Failure.MessageTooLarge(
                                    "the request, decompressed and with 16 bytes for each record that tell it from others,",
                                    size,
                                    requestBytesMax)
                            .asException();
                }
                // Here, since what leads partitions should not have to look into records.
                // max-decompressed-size does not limit a batch that this broker has compressed itself.
                hashes = ContentHashes.of(batches, Math.max(decompressedBytesMax, requestBytesMax));
            }
            produce = new Request.Produce(batches, messages.recordCount(), hashes);
        }
        return new Accepted(settings, target, produce, messages, isPartial(request) || request.hasRecords());
    }

    // --------------------------------------------------------------------------------------------------- plain records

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

    /** Of this topic: what its settings demand, but never more than this broker takes. */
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

    /** Retention would keep such a record, and all that follow it, until its time has come and gone (KIP-937). */
    private static Optional<Failure> tooFarAhead(long timestampMillis, long now, TopicSettings settings) {
        return timestampMillis - now > settings.timestampAheadMillisMax()
                ? Optional.of(new Failure.InvalidRequest(
                        TIMESTAMP_FIELD,
                        timestampMillis + " is more than " + settings.timestampAheadMillisMax()
                                + " ms ahead of the cluster's time, " + now
                                + ": give milliseconds by a clock that is right, or raise the topic's "
                                + TopicSettings.TIMESTAMP_AHEAD_MAX))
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
                            "the request, up to record " + index + ",",
                            builder.sizeWith(timestamp, key, value, headers),
                            requestBytesMax)
                    .asException();
        }
        messages.good(1, timestamp);
    }

    // --------------------------------------------------------------------------------------------------------- batches

    private Accepted acceptBatches(TopicMetadata topic, TopicSettings settings, ProduceRequest request) {
        if (!request.hasPartition()) {
            throw new Failure.InvalidRequest("partition", "encoded batches are for one partition, which must be named")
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

    /** @param plainBytes were they not compressed */
    private record GoodBatches(List<RecordBatch> batches, long plainBytes) {}

    /**
     * The good ones, after a check of everything that somebody may rely on later: checksum, header, each record's lengths. If a batch does not say
     * where it ends, the whole request is refused: what follows cannot be found.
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
                    // One answer for one sequence: half of a request must not be a duplicate.
                    throw new Failure.InvalidRequest(
                                    "record_batches",
                                    "the batch of an idempotent producer must be the only one of its request")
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
                        decompressedBytesLeft /= 2; // nobody knows what it took to find out
                    }
                }
                if (problem.isPresent()) {
                    messages.bad(problem.get());
                } else {
                    if (batch.maxTimestampMillis() == RecordBatch.NO_TIMESTAMP) {
                        batch.stampAppendTime(now); // else its records would be as old as can be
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

    /** @param largest record's size */
    private Optional<Failure> problemWith(RecordBatch batch, int largest, TopicSettings settings) {
        if (batch.isControl() || batch.isTransactional()) {
            return Optional.of(new Failure.InvalidRequest(
                    "record_batches", "transactions do not exist here, and only brokers write control batches"));
        }
        if (!settings.compression().allow(batch.compression())) {
            return Optional.of(new Failure.CompressionNotAllowed(batch.compression(), settings.compression()));
        }
        int limit = messageBytesMax(settings);
        return RecordBatch.HEADER_SIZE + largest > limit ? recordTooLarge(batch, limit) : Optional.empty();
    }

    private Failure corrupt(CorruptRecordBatchException e) {
        return e.reason() == CorruptRecordBatchException.Reason.TOO_LARGE
                // How large it is, nobody wants to know.
                ? new Failure.MessageTooLarge(
                        "what is compressed in the request, decompressed,",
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

    /** Moves the good ones together, in place, if there are others between them. */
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
