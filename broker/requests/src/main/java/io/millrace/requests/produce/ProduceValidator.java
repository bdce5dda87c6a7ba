package io.millrace.requests.produce;

import com.google.protobuf.ByteString;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.schema.SchemaRules;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.node.config.TopicSettingsCache;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.replica.produce.ContentHashes;
import io.millrace.protocol.BatchPlacement;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Idempotence;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.protocol.record.RecordLimits;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Record;
import io.millrace.raft.model.Payload;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.produce.BatchCompressor.ValidBatch;
import io.millrace.requests.transaction.TransactionalProducer;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.function.IntSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The validator that turns a produce request into the batches that a leader appends. All record validation happens
 * here, and leaders and followers trust the result.
 */
public final class ProduceValidator {
    /** Kafka's lowest segment size. */
    private static final int KAFKA_SEGMENT_BYTES_MIN = 1 << 20;

    /** The approximate heap size of one duplicate's entry in the response. */
    private static final long DUPLICATE_BYTES = 40;

    /** Each compressed batch needs a new codec instance, also on the partition's thread if duplicates are removed. */
    static final int COMPRESSED_BATCHES_MAX = 256;

    /** An imported record may be a nested dead letter. */
    private static final int ROUND_ROBIN_COUNTERS_MAX = 4_096;

    private static final int IMPORTED_HEADERS_MAX = RecordLimits.HEADERS_MAX + 1_000;

    private final TopicSettingsCache settingsCache = new TopicSettingsCache();
    private final TopicLookup topics;
    private final IntSupplier messageBytesMax;
    private final int requestBytesMax;
    private final int decompressedBytesMax;
    private final LongSupplier wallClockMillis;
    /** The round-robin counter of each topic id, for requests without a key. */
    private final Map<Long, AtomicInteger> roundRobinCounters = new ConcurrentHashMap<>();

    private volatile boolean hasDroppedCounters;

    /**
     * Creates a validator.
     *
     * @param messageBytesMax supplies the default of max.message.bytes; read for each request
     * @param decompressedBytesMax the limit on the decompressed size of all compressed batches in one request
     */
    public ProduceValidator(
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
     * @param producer the producer of a transactional request that has a valid message
     */
    record ValidatedProduce(
            TopicSettings settings,
            PartitionTarget target,
            PartitionRequest.@Nullable Produce produce,
            ValidationResults messages,
            boolean resultPerMessage,
            Optional<ProducerIdentity> producer) {
        /**
         * Returns the approximate maximum heap size of the response. With small records, it is many times the size of
         * the request.
         */
        long responseBytesMax() {
            long duplicatesBytes = settings.deduplication().isPresent() ? DUPLICATE_BYTES * messages.recordCount() : 0;
            return duplicatesBytes + (resultPerMessage ? messages.resultsBytes() : 0);
        }
    }

    /**
     * What the caller knows about a request.
     *
     * @param kafkaClient whether the size limit applies to batches, and their maximum timestamp is corrected
     * @param transactional true if the request has a transaction, or if its caller has named a transactional id
     * @param trustedImport whether a super user imports it. A backup can have records from before {@link RecordLimits}.
     * @param roleVersion the version of the cluster's role if a standby's copier imports it, otherwise 0
     * @param onCodecWork gets an upper bound on the uncompressed size of each batch that is decompressed or compressed
     */
    record Options(
            boolean kafkaClient,
            boolean transactional,
            boolean trustedImport,
            long roleVersion,
            IntConsumer onCodecWork,
            SchemaRules schemas) {}

    /**
     * Validates all messages, and continues after an invalid one.
     *
     * @throws io.millrace.errors.ApiException if the request is rejected
     */
    ValidatedProduce validate(ProduceRequest request) {
        return validate(
                request,
                new Options(
                        false, request.hasTransaction(), false, 0, bytes -> {}, new SchemaRules(SchemaLookup.none())));
    }

    ValidatedProduce validate(ProduceRequest request, Options options) {
        if (TopicName.isInternal(request.getTopic())) {
            throw new RecordError.InternalTopic().asException();
        }
        TopicMetadata topic = topics.topic(request.getTopic());
        if (request.getMode() == ProduceRequest.Mode.UNRECOGNIZED) {
            throw new RequestError.InvalidRequest("mode", "unknown mode " + request.getModeValue()).asException();
        }
        TopicSettings settings = settingsCache.of(topic);
        if (request.getPreserveOffsets()) {
            return validateImport(topic, settings, request, options);
        }
        options.schemas().configure(topic.name(), settings);
        return switch (request.getPayloadCase()) {
            case RECORDS -> validateRecords(topic, settings, request, options.schemas());
            case RECORD_BATCHES -> validateBatches(topic, settings, request, options);
            case PAYLOAD_NOT_SET -> throw new RecordError.EmptyBatch().asException();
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
    private ValidatedProduce buildResult(
            TopicSettings settings,
            PartitionTarget target,
            ProduceRequest request,
            ValidationResults messages,
            SchemaRules schemas,
            long plainBytes,
            Supplier<Bytes> valid) {
        if (!isPartial(request)) {
            messages.requireAllValid();
        }
        PartitionRequest.Produce produce = null;
        Optional<ProducerIdentity> producer = Optional.empty();
        if (messages.recordCount() > 0 && !schemas.hasPending()) {
            Bytes bytes = valid.get();
            Payload batches = Payload.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
            Payload hashes = Payload.EMPTY;
            RecordBatch first = RecordBatch.at(bytes, 0);
            if (first.isTransactional()) { // not deduplicated, because an aborted record must not suppress its retry
                producer = Optional.of(new ProducerIdentity(first.producerId(), first.producerEpoch()));
            } else if (settings.deduplication().isPresent()) {
                // A batch is re-encoded when duplicates are removed, and may then compress less well.
                long size = Math.max(bytes.size(), plainBytes) + ContentHashes.sizeBytes(messages.recordCount());
                // That happens on the partition's thread, so only a single record may be large.
                int limit = messages.recordCount() == 1
                        ? requestBytesMax
                        : Math.min(requestBytesMax, RecordLimits.ORDINARY_REQUEST_BYTES_MAX);
                if (size > limit) {
                    throw new RecordError.MessageTooLarge(
                                    "the request (uncompressed, plus a 16-byte deduplication hash per record)",
                                    size,
                                    limit)
                            .asException();
                }
                // Hash here, so that partition leaders need not decode records. max-decompressed-size does not limit a
                // batch that this broker has compressed itself.
                hashes = ContentHashes.of(
                        batches, settings.deduplicationHeader(), Math.max(decompressedBytesMax, requestBytesMax));
            }
            produce = new PartitionRequest.Produce(batches, messages.recordCount(), hashes);
        }
        return new ValidatedProduce(
                settings, target, produce, messages, isPartial(request) || request.hasRecords(), producer);
    }

    // Plain records.

    private ValidatedProduce validateRecords(
            TopicMetadata topic, TopicSettings settings, ProduceRequest request, SchemaRules schemas) {
        List<Record> records = request.getRecords().getRecordsList();
        if (records.isEmpty()) {
            throw new RecordError.EmptyBatch().asException();
        }
        PartitionTarget target = topics.partition(
                topic, request.hasPartition() ? request.getPartition() : choosePartition(topic, settings, records));
        long now = wallClockMillis.getAsLong();
        RecordBatchBuilder builder = new RecordBatchBuilder(requestBytesMax);
        if (request.hasTransaction()) {
            TransactionalProducer producer = TransactionalProducer.of(request.getTransaction());
            builder.transactional(producer.producerId(), producer.epoch(), RecordBatch.NO_SEQUENCE);
        }
        ValidationResults messages = new ValidationResults();
        int largest = messageBytesMax(settings);
        RecordRules rules = new RecordRules(settings, now, schemas);
        boolean usesLogAppendTime = settings.usesLogAppendTime();
        for (int i = 0; i < records.size(); i++) {
            Record record = records.get(i);
            long timestamp = record.getTimestampMillis() == 0 || usesLogAppendTime ? now : record.getTimestampMillis();
            Optional<ApiError> problem = timestamp < 0
                    ? Optional.of(new RecordError.InvalidTimestamp(timestamp + " in record " + i + " is negative"))
                    : rules.check(record.hasKey(), timestamp);
            if (problem.isPresent()) {
                messages.addInvalid(problem.get());
            } else {
                append(builder, record, i, timestamp, largest, schemas, messages);
            }
        }
        return buildResult(settings, target, request, messages, schemas, builder.sizeInBytes(), () -> {
            Bytes built =
                    builder.build(settings.compressionForPlainRecords(builder.sizeInBytes()), settings.compression());
            if (usesLogAppendTime) {
                RecordBatches.iterate(built).forEach(batch -> batch.setLogAppendTime(now));
            }
            return built;
        });
    }

    private int messageBytesMax(TopicSettings settings) {
        return settings.messageBytesMax(messageBytesMax.getAsInt(), requestBytesMax);
    }

    private void append(
            RecordBatchBuilder builder,
            Record record,
            int index,
            long timestamp,
            int largest,
            SchemaRules schemas,
            ValidationResults messages) {
        Bytes key = record.hasKey() ? ByteStrings.toBytes(record.getKey()) : null;
        Bytes value = record.hasValue() ? ByteStrings.toBytes(record.getValue()) : null;
        List<Header> headers = RecordRules.headersOf(record);
        Optional<ApiError> problem = tooLarge(
                        index, RecordBatchBuilder.sizeOfBatchOf(key, value, headers), headers.size(), largest)
                .or(() -> schemas.check(key, value, headers));
        if (problem.isPresent()) {
            messages.addInvalid(problem.get());
            return;
        }
        if (!builder.tryAppend(timestamp, key, value, headers)) {
            throw new RecordError.MessageTooLarge(
                            "the request up to record " + index,
                            builder.sizeWith(timestamp, key, value, headers),
                            requestBytesMax)
                    .asException();
        }
        messages.addValid(1, timestamp);
    }

    // Encoded batches.

    private ValidatedProduce validateImport(
            TopicMetadata topic, TopicSettings settings, ProduceRequest request, Options options) {
        PartitionTarget target = topics.partition(topic, request.getPartition());
        Bytes bytes = ByteStrings.takeOwnership(request.getRecordBatches());
        if (bytes.size() > requestBytesMax) {
            throw new RecordError.MessageTooLarge("the request", bytes.size(), requestBytesMax).asException();
        } else if (settings.deduplication().isPresent() && options.roleVersion() == 0) {
            throw new RequestError.InvalidRequest("preserve_offsets", "needs a topic without deduplication")
                    .asException();
        }
        try {
            int recordCount = checkImported(bytes, request, options.trustedImport());
            Payload payload = Payload.wrap(bytes.unsafeArray(), bytes.unsafeOffset(), bytes.size());
            return new ValidatedProduce(
                    settings,
                    target,
                    new PartitionRequest.Produce(
                            payload,
                            recordCount,
                            Payload.EMPTY,
                            options.roleVersion(),
                            false,
                            true,
                            SequencePolicy.STRICT),
                    new ValidationResults(),
                    false,
                    Optional.empty());
        } catch (CorruptRecordBatchException e) {
            throw corrupt(e).asException();
        }
    }

    /** Returns the number of records. */
    private int checkImported(Bytes bytes, ProduceRequest request, boolean trusted) {
        checkBatchCount(bytes);
        int recordCount = 0;
        int decompressedBytesLeft = Math.max(decompressedBytesMax, requestBytesMax);
        long nextOffset = RecordBatch.at(bytes, 0).baseOffset();
        boolean isGap = RecordBatch.at(bytes, 0).recordCount() == 0;
        for (RecordBatch batch : RecordBatches.iterate(bytes)) {
            RecordBatch.RecordSizes sizes = batch.validateImported(decompressedBytesLeft);
            long largest = (long) RecordBatch.HEADER_SIZE + sizes.largest();
            int limit = trusted ? requestBytesMax : RecordLimits.bytesMax(requestBytesMax);
            if (batch.baseOffset() != nextOffset
                    || ((batch.recordCount() == 0) != isGap && request.getRoleVersion() == 0)
                    || batch.hasProducer()
                    || batch.isControl()
                    || batch.isTransactional()
                    || request.hasTransaction()
                    || !request.hasPartition()
                    || batch.nextOffset() > Long.MAX_VALUE / 2) {
                throw new RequestError.InvalidRequest(
                                "preserve_offsets",
                                "needs a partition, and consecutive batches that are all empty or all have records,"
                                        + " without a producer id or a transaction, below offset 2^62")
                        .asException();
            } else if (largest > limit) { // Routes and dead letters write it again.
                throw new RecordError.MessageTooLarge("a record", largest, limit).asException();
            }
            RecordRules.checkHeaderCount(sizes.headersMax(), trusted ? Integer.MAX_VALUE : IMPORTED_HEADERS_MAX)
                    .ifPresent(error -> {
                        throw error.asException();
                    });
            if (batch.recordCount() > 0 && batch.maxTimestampMillis() == RecordBatch.NO_TIMESTAMP) {
                batch.setLogAppendTime(wallClockMillis.getAsLong()); // or retention would delete it at once
            }
            decompressedBytesLeft -= batch.isCompressed() ? sizes.total() : 0;
            recordCount += batch.recordCount();
            nextOffset = batch.nextOffset();
        }
        return recordCount;
    }

    /** Like Kafka, checks the size as sent before the content. */
    private void checkKafkaBatchSize(int sizeBytes, TopicSettings settings) {
        int limit = settings.batchBytesMax(messageBytesMax.getAsInt(), requestBytesMax);
        long segmentBytes =
                Math.max(KAFKA_SEGMENT_BYTES_MIN, settings.segmentBytes().orElse(limit));
        if (sizeBytes > limit) {
            throw new RecordError.MessageTooLarge("the batch (limited by max.message.bytes)", sizeBytes, limit)
                    .asException();
        } else if (sizeBytes > segmentBytes) {
            throw new RecordError.BatchExceedsSegment(sizeBytes, segmentBytes).asException();
        }
    }

    private ValidatedProduce validateBatches(
            TopicMetadata topic, TopicSettings settings, ProduceRequest request, Options options) {
        if (!request.hasPartition()) {
            throw new RequestError.InvalidRequest("partition", "is required for encoded batches").asException();
        }
        PartitionTarget target = topics.partition(topic, request.getPartition());
        ByteString bytes = request.getRecordBatches();
        if (bytes.isEmpty()) {
            throw new RecordError.EmptyBatch().asException();
        } else if (options.kafkaClient()) {
            checkKafkaBatchSize(bytes.size(), settings);
        }
        if (bytes.size() > requestBytesMax) {
            throw new RecordError.MessageTooLarge("the request", bytes.size(), requestBytesMax).asException();
        }
        Bytes batches = ByteStrings.takeOwnership(bytes);
        ValidationResults messages = new ValidationResults();
        ValidBatches valid = check(
                batches,
                settings,
                messages,
                options,
                batch -> checkTransaction(batch, request, options.transactional()));
        return buildResult(
                settings,
                target,
                request,
                messages,
                options.schemas(),
                valid.plainBytes(),
                () -> compressed(valid.batches(), settings, options)
                        .orElseGet(() -> concatenated(batches, valid.batches())));
    }

    /** Applies the topic's codec. Returns empty if the batches are stored as they were sent. */
    private Optional<Bytes> compressed(List<ValidBatch> batches, TopicSettings settings, Options options) {
        if (settings.codec() == Compression.NONE) {
            return Optional.empty();
        }
        // A weaker codec can enlarge the write. Up to this size, it still passes the size checks of every protocol.
        int bytesMax =
                Math.min(KAFKA_SEGMENT_BYTES_MIN, settings.batchBytesMax(messageBytesMax.getAsInt(), requestBytesMax));
        return new BatchCompressor(settings, bytesMax, decompressedBytesMax, options.onCodecWork()).compress(batches);
    }

    /** The valid batches of a request. */
    private record ValidBatches(List<ValidBatch> batches) {
        long plainBytes() {
            long total = 0;
            for (ValidBatch valid : batches) {
                total += valid.plainBytes();
            }
            return total;
        }
    }

    /**
     * Returns the valid batches. Checks everything that later code relies on: the checksum, the header and the lengths
     * in each record. If a batch's length is invalid, the whole request is rejected, because the next batch cannot be
     * located.
     */
    private ValidBatches check(
            Bytes batches,
            TopicSettings settings,
            ValidationResults messages,
            Options options,
            Function<RecordBatch, Optional<ApiError>> transactionRules) {
        List<ValidBatch> valid = new ArrayList<>();
        long now = wallClockMillis.getAsLong();
        RecordRules rules = new RecordRules(settings, now, options.schemas());
        List<RecordBatch> stamped = new ArrayList<>();
        int decompressedBytesLeft = decompressedBytesMax;

        try {
            checkBatchCount(batches);
            for (RecordBatch batch : RecordBatches.iterate(batches)) {
                Optional<ApiError> problem;
                int plainBytes = 0;
                try {
                    RecordBatch.RecordSizes sizes = options.kafkaClient()
                            ? batch.validateRecordsAndRepairMaxTimestamp(decompressedBytesLeft)
                            : batch.validateRecords(decompressedBytesLeft);
                    decompressedBytesLeft -= batch.isCompressed() ? sizes.total() : 0;
                    options.onCodecWork().accept(batch.isCompressed() ? sizes.total() : 0);
                    problem = transactionRules
                            .apply(batch)
                            .or(() -> checkBatch(batch, sizes, settings, options))
                            .or(() -> rules.check(batch, decompressedBytesMax));
                    plainBytes = RecordBatch.HEADER_SIZE + sizes.total();
                } catch (CorruptRecordBatchException e) {
                    problem = Optional.of(corrupt(e));
                    if (batch.isCompressed() && e.reason() != CorruptRecordBatchException.Reason.BAD_CRC) {
                        options.onCodecWork().accept(decompressedBytesLeft);
                        decompressedBytesLeft /= 2; // the amount decompressed before the failure is unknown
                    }
                }
                if (problem.isPresent()) {
                    messages.addInvalid(problem.get());
                } else {
                    // Retention would treat records without a timestamp as expired.
                    boolean stamps =
                            settings.usesLogAppendTime() || batch.maxTimestampMillis() == RecordBatch.NO_TIMESTAMP;
                    if (stamps) {
                        stamped.add(batch);
                    }
                    messages.addValid(batch.recordCount(), stamps ? now : batch.maxTimestampMillis());
                    valid.add(new ValidBatch(batch, plainBytes));
                }
            }
        } catch (CorruptRecordBatchException e) {
            throw corrupt(e).asException();
        }
        if (!options.schemas().hasPending()) {
            stamped.forEach(batch -> batch.setLogAppendTime(now));
        }
        return new ValidBatches(valid);
    }

    private static void checkBatchCount(Bytes batches) {
        int seen = 0;
        int compressed = 0;
        boolean idempotent = false;
        for (RecordBatch batch : RecordBatches.iterate(batches)) {
            seen++;
            idempotent |= batch.hasProducer();
            if (idempotent && seen > 1) {
                // A request has a single outcome, so it must not be partly a duplicate.
                throw new RequestError.InvalidRequest(
                                "record_batches", "an idempotent batch must be the only batch in its request")
                        .asException();
            } else if (seen > 1 && batches.size() > RecordLimits.ORDINARY_REQUEST_BYTES_MAX) {
                // A request becomes one log entry, and a fetch of any of its batches reads all of it.
                throw new RecordError.MessageTooLarge(
                                "a request with several batches",
                                batches.size(),
                                RecordLimits.ORDINARY_REQUEST_BYTES_MAX)
                        .asException();
            } else if (batch.isCompressed() && ++compressed > COMPRESSED_BATCHES_MAX) {
                throw new RequestError.InvalidRequest(
                                "record_batches",
                                "more than " + COMPRESSED_BATCHES_MAX + " are compressed; use larger batches")
                        .asException();
            }
        }
    }

    /** Checks that a client's batch matches the transaction of its request. */
    private static Optional<ApiError> checkTransaction(
            RecordBatch batch, ProduceRequest request, boolean transactional) {
        if (batch.isControl()) {
            return invalidBatch("control batches are not accepted");
        } else if (Idempotence.isInternal(batch.producerId())) {
            return invalidBatch("producer id " + batch.producerId() + " is reserved for brokers");
        } else if (batch.isTransactional() != transactional) {
            return invalidBatch(
                    transactional
                            ? "a batch in a transaction must have the transactional attribute"
                            : "a transactional batch is accepted only in a request that names its transaction");
        } else if (!transactional) {
            return Optional.empty();
        } else if (!batch.hasProducer() || batch.producerEpoch() < 0 || batch.baseSequence() < 0) {
            return invalidBatch("a transactional batch must have a producer id, an epoch and a sequence number");
        } else if (request.hasTransaction()
                && (batch.producerId() != request.getTransaction().getProducerId()
                        || batch.producerEpoch() != request.getTransaction().getProducerEpoch())) {
            return invalidBatch("the batch's producer id " + batch.producerId() + " and epoch " + batch.producerEpoch()
                    + " must be those of the transaction");
        }
        return Optional.empty();
    }

    private static Optional<ApiError> invalidBatch(String problem) {
        return Optional.of(new RequestError.InvalidRequest("record_batches", problem));
    }

    /** Checks a batch against the limits and the topic's settings. */
    private Optional<ApiError> checkBatch(
            RecordBatch batch, RecordBatch.RecordSizes sizes, TopicSettings settings, Options options) {
        if (!settings.compression().allows(batch.compression())) {
            return Optional.of(new RecordError.CompressionNotAllowed(batch.compression(), settings.compression()));
        }
        int limit = options.kafkaClient()
                ? settings.decompressedMessageBytesMax(requestBytesMax)
                : messageBytesMax(settings);
        return RecordBatch.HEADER_SIZE + sizes.largest() > limit || sizes.headersMax() > RecordLimits.HEADERS_MAX
                ? recordTooLarge(batch, limit)
                : Optional.empty();
    }

    private ApiError corrupt(CorruptRecordBatchException e) {
        return switch (e.reason()) {
            // Decompression stops at the limit, so the real size is unknown.
            case TOO_LARGE ->
                new RecordError.MessageTooLarge(
                        "the decompressed request", decompressedBytesMax + 1L, decompressedBytesMax);
            case BAD_CRC -> new RecordError.BadChecksum(String.valueOf(e.getMessage()), e.position());
            default -> new RecordError.CorruptBatch(String.valueOf(e.getMessage()), e.position());
        };
    }

    private Optional<ApiError> recordTooLarge(RecordBatch batch, int limit) {
        RecordCursor records = batch.cursor(decompressedBytesMax);
        for (int i = 0; records.next(); i++) {
            Optional<ApiError> found =
                    tooLarge(i, (long) RecordBatch.HEADER_SIZE + records.sizeInBytes(), records.headerCount(), limit);
            if (found.isPresent()) {
                return Optional.of(new RecordError.InvalidRecord(i, found.get()));
            }
        }
        return Optional.empty();
    }

    private static Optional<ApiError> tooLarge(int index, long sizeBytes, int headerCount, int limit) {
        return sizeBytes > limit
                ? Optional.of(new RecordError.MessageTooLarge("record " + index, sizeBytes, limit))
                : RecordRules.checkHeaderCount(headerCount, RecordLimits.HEADERS_MAX);
    }

    /** Compacts the valid batches in place, overwriting any invalid ones between them. */
    private static Bytes concatenated(Bytes all, List<ValidBatch> valid) {
        byte[] array = all.unsafeArray();
        int end = all.unsafeOffset();
        for (ValidBatch each : valid) {
            RecordBatch batch = each.batch();
            System.arraycopy(array, all.unsafeOffset() + batch.position(), array, end, batch.sizeInBytes());
            end += batch.sizeInBytes();
        }
        return Bytes.wrap(array, all.unsafeOffset(), end - all.unsafeOffset());
    }

    /** A conflict also fails a PARTIAL request, because none of its records is the invalid one. */
    private int choosePartition(TopicMetadata topic, TopicSettings settings, List<Record> records) {
        BatchPlacement placement = BatchPlacement.of(
                records.stream().map(record -> partitionOfKey(topic, record)).toList());
        if (placement instanceof BatchPlacement.Conflict conflict) {
            throw new RequestError.InvalidRequest(
                            "records",
                            "a request writes to one partition, but the key of record " + conflict.index()
                                    + " belongs to partition " + conflict.partition()
                                    + " and earlier keys to partition "
                                    + conflict.earlierPartition()
                                    + ". Nothing was written. Send one request for each key,"
                                    + " or group the records by partition and set 'partition'")
                    .asException();
        }
        if (placement instanceof BatchPlacement.Fixed fixed) {
            return fixed.partition();
        }
        for (Record record : records) {
            OptionalInt partition = RecordRules.partitionOfId(record, settings, topic.partitionCount());
            if (partition.isPresent()) {
                return partition.getAsInt();
            }
        }
        return nextRoundRobinPartition(topic);
    }

    private static OptionalInt partitionOfKey(TopicMetadata topic, Record record) {
        return record.hasKey()
                ? OptionalInt.of(KeyPartitioner.forKey(ByteStrings.toBytes(record.getKey()), topic.partitionCount()))
                : OptionalInt.empty();
    }

    private int nextRoundRobinPartition(TopicMetadata topic) {
        // The counters of deleted topics would otherwise accumulate. A topic that loses its counter starts anywhere.
        if (roundRobinCounters.size() > ROUND_ROBIN_COUNTERS_MAX) {
            hasDroppedCounters = true;
            roundRobinCounters.clear();
        }
        int counter = roundRobinCounters
                .computeIfAbsent(
                        topic.id(),
                        id -> new AtomicInteger(
                                hasDroppedCounters ? ThreadLocalRandom.current().nextInt() : 0))
                .getAndIncrement();
        return Math.floorMod(counter, topic.partitionCount());
    }
}
