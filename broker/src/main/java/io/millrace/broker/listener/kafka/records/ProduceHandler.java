package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.common.dispatch.TaskBatch;
import io.millrace.errors.ApiError;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.errors.TransactionError;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CorruptRecordBatchException;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.requests.fetch.LeaderReadApi;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.produce.ProduceApi;
import io.millrace.requests.produce.TransactionalWrite;
import io.millrace.requests.produce.WriteRequest;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.ProduceRequestData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.PartitionProduceData;
import io.millrace.shaded.kafka.common.message.ProduceRequestData.TopicProduceData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData;
import io.millrace.shaded.kafka.common.message.ProduceResponseData.PartitionProduceResponse;
import io.millrace.shaded.kafka.common.message.ProduceResponseData.TopicProduceResponse;
import io.millrace.shaded.kafka.common.protocol.Errors;
import io.millrace.shaded.kafka.common.record.internal.BaseRecords;
import io.millrace.shaded.kafka.common.record.internal.MemoryRecords;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * The handler of Produce. The partitions of a request are written in parallel. Every value of
 * {@code acks} waits for the commit on a quorum.
 */
final class ProduceHandler {
    /** Older clients do not know KAFKA_STORAGE_ERROR, so they get another retriable code. */
    private static final int STORAGE_ERROR_VERSION = 4;

    /** See {@link ThrottleTime}. */
    private static final int CLIENT_PAUSES_VERSION = 6;

    /** The first version that may carry Zstandard batches (KIP-110). */
    private static final int ZSTD_VERSION = 7;

    /** From this version, an error names the leader and its address, which saves a Metadata request (KIP-951). */
    private static final int LEADER_HINT_VERSION = 10;

    /** From this version, a write adds its partition to the transaction, without AddPartitionsToTxn (KIP-890). */
    private static final int ADDS_PARTITION_VERSION = 12;

    /** From this version, ids replace topic names (KIP-516). */
    private static final int TOPIC_IDS_VERSION = 13;

    private static final long NO_OFFSET = -1;

    /** The bytes of a request that are validated before its first writes must start. This takes about a millisecond. */
    private static final int BATCHED_BYTES_MAX = 2 << 20;

    /** Accepted batches are released from their request in steps of this size, which saves calls to the pool. */
    private static final int DOUBLY_CHARGED_BYTES_MAX = 128 << 10;

    /** A smaller batch counts as this size, because of its fixed cost. */
    private static final int COUNTED_BYTES_MIN = 4 << 10;

    /** The errors that Kafka's transaction coordinator finds for a transactional batch, and its log for any other. */
    private static final Set<Errors> PRODUCER_ERRORS = Set.of(Errors.INVALID_PRODUCER_EPOCH, Errors.INVALID_TXN_STATE);

    private final ProduceApi api;
    private final LeaderReadApi reads;
    private final PartitionRouting routing;

    ProduceHandler(ProduceApi api, LeaderReadApi reads, PartitionRouting routing) {
        this.api = api;
        this.reads = reads;
        this.routing = routing;
    }

    /**
     * Passes every batch to the API before it returns. The connection's next request starts right afterwards, and could
     * overtake a batch that was left for later.
     *
     * <p>The writes complete on various threads. Each changes only its own entry, and the response is read after all
     * have completed, so it needs no lock.
     */
    CompletionStage<ProduceResponseData> produce(ProduceRequestData data, KafkaRequest request) {
        Writes writes = new Writes(data, request);
        TaskBatch.run(() -> data.topicData().forEach(writes::start));
        writes.releaseAccepted();
        return CompletableFuture.allOf(writes.started.toArray(CompletableFuture<?>[]::new))
                .thenApply(done -> writes.respond());
    }

    /** The writes of one request. They reach the actors together, as one {@link TaskBatch}. */
    private final class Writes {
        private final KafkaRequest request;
        private final int acks;
        private final WriteRequest write;
        private final Optional<TransactionalWrite> transaction;
        private final ProduceResponseData response = new ProduceResponseData();
        private final AtomicInteger waitedMillis = new AtomicInteger();
        private final List<CompletableFuture<Void>> started = new ArrayList<>();
        private long startedBytes;
        private long acceptedBytes;

        Writes(ProduceRequestData data, KafkaRequest request) {
            this.request = request;
            this.acks = data.acks();
            // With acks=0, the client does not retry, so the request waits for its quota as long as possible.
            RequestContext caller = request.context(acks == 0 ? Integer.MAX_VALUE : data.timeoutMs());
            this.write = api.startKafkaRequest(caller, request.writes(), request.isAbandoned());
            this.transaction = Optional.ofNullable(data.transactionalId())
                    .filter(id -> !id.isEmpty())
                    .map(id -> new TransactionalWrite(id, request.version() >= ADDS_PARTITION_VERSION));
        }

        void start(TopicProduceData topic) {
            boolean byId = request.version() >= TOPIC_IDS_VERSION;
            String name = byId ? routing.topicName(topic.topicId()) : topic.name();
            TopicProduceResponse results =
                    new TopicProduceResponse().setName(topic.name()).setTopicId(topic.topicId());
            response.responses().add(results);
            for (PartitionProduceData partition : topic.partitionData()) {
                PartitionProduceResponse result = new PartitionProduceResponse()
                        .setIndex(partition.index())
                        .setBaseOffset(NO_OFFSET);
                results.partitionResponses().add(result);
                if (byId && name.equals(PartitionRouting.UNKNOWN_TOPIC)) {
                    result.setErrorCode(Errors.UNKNOWN_TOPIC_ID.code());
                    // The producer retries this batch. If the topic becomes known first, its partition must not accept
                    // the next pipelined batch as the start of the producer's sequence.
                    request.writes().onBatchRefused();
                } else {
                    start(name, batches(partition.records()), result);
                }
                partition.setRecords(null); // The request stays in memory until its response has been written.
            }
        }

        private void start(String topic, Bytes batches, PartitionProduceResponse result) {
            RecordBatch first = firstBatch(batches);
            boolean transactional = first != null && first.isTransactional();
            Errors refusal = refusal(first, batches, acks, request.version());
            if (refusal == Errors.NONE && transactional && transaction.isEmpty()) {
                // A transactional write is authorized by its transactional id, which this request lacks.
                refusal = Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED;
            }
            startedBytes += Math.max(batches.size(), COUNTED_BYTES_MIN);
            if (startedBytes > BATCHED_BYTES_MAX || codecOf(first) != Compression.NONE) {
                TaskBatch.flush(); // This validation can take long, and other clients need the routers meanwhile.
            }
            if (refusal != Errors.NONE) {
                result.setErrorCode(refusal.code());
                return;
            }
            var outcome = api.produceAsLeader(
                            write, topic, result.index(), batches, transaction.filter(named -> transactional))
                    .toCompletableFuture();
            acceptedBytes += outcome.isDone() ? 0 : batches.size();
            if (acceptedBytes > DOUBLY_CHARGED_BYTES_MAX) {
                releaseAccepted();
            }
            started.add(outcome.thenAccept(written -> {
                        result.setBaseOffset(baseOffset(written.response()))
                                .setLogStartOffset(reads.logStartOffset(topic, result.index()))
                                .setLogAppendTimeMs(written.logAppendTimeMillis());
                        waitedMillis.accumulateAndGet(written.response().getThrottleMillis(), Math::max);
                    })
                    .exceptionallyCompose(thrown -> fail(result, topic, transactional, request.error(thrown), request))
                    .toCompletableFuture());
        }

        /**
         * The partition gateway now counts the accepted batches. Refused batches stay charged to the request, because
         * all batches share one frame, which is still in memory.
         */
        void releaseAccepted() {
            request.memory().release(acceptedBytes);
            acceptedBytes = 0;
        }

        ProduceResponseData respond() {
            if (acks == 0) {
                omitResponse(response, request);
            }
            addLeaderEndpoints(response, request);
            return response.setThrottleTimeMs(ThrottleTime.of(
                    request.version() >= CLIENT_PAUSES_VERSION,
                    waitedMillis.get(),
                    api.quotaWaitMillis(request.context())));
        }
    }

    /** Returns null if the batch or its codec is invalid. The validator reports that with details. */
    private static @Nullable Compression codecOf(@Nullable RecordBatch batch) {
        try {
            return batch == null ? null : batch.compression();
        } catch (CorruptRecordBatchException unknownCodec) {
            return null;
        }
    }

    /** Returns null if the batch is incomplete or has another format. The validator reports that with details. */
    private static @Nullable RecordBatch firstBatch(Bytes batches) {
        try {
            return RecordBatch.at(batches, 0);
        } catch (CorruptRecordBatchException e) {
            return null;
        }
    }

    /** Applies the rules that only Kafka's protocol has, such as one batch for each partition, with base offset 0. */
    private static Errors refusal(@Nullable RecordBatch first, Bytes batches, int acks, int version) {
        if (acks < -1 || acks > 1) {
            return Errors.INVALID_REQUIRED_ACKS;
        } else if (first == null && RecordBatch.hasUndefinedFormat(batches)) {
            return Errors.CORRUPT_MESSAGE;
        } else if (first == null || codecOf(first) == null) {
            return Errors.NONE;
        } else if (version < ZSTD_VERSION && codecOf(first) == Compression.ZSTD) {
            return Errors.UNSUPPORTED_COMPRESSION_TYPE;
        }
        return first.sizeInBytes() < batches.size() || first.baseOffset() != 0 ? Errors.INVALID_RECORD : Errors.NONE;
    }

    /**
     * Returns the batches of one partition. The log's cache retains the array, but accounts only for the batches, so
     * they are copied unless they are most of the request.
     */
    private static Bytes batches(@Nullable BaseRecords records) {
        ByteBuffer buffer = (records == null ? MemoryRecords.EMPTY : (MemoryRecords) records).buffer();
        if (buffer.hasArray() && buffer.remaining() >= buffer.array().length / 2) {
            return Bytes.wrap(buffer.array(), buffer.arrayOffset() + buffer.position(), buffer.remaining());
        }
        byte[] copy = new byte[buffer.remaining()];
        buffer.get(copy);
        return Bytes.wrap(copy);
    }

    /**
     * Returns the offset of the first record. A client assumes that the others follow it, so the offset is unknown if
     * content deduplication has broken that rule.
     */
    private static long baseOffset(ProduceResponse written) {
        if (written.getDuplicatesCount() == 0) {
            return written.getBaseOffset();
        }
        long first = written.getDuplicates(0).getOffset();
        boolean consecutive = written.getRecordCount() == 0
                && written.getDuplicatesList().stream().allMatch(same -> same.getOffset() == first + same.getRecord());
        return consecutive ? first : NO_OFFSET;
    }

    private CompletionStage<Void> fail(
            PartitionProduceResponse result,
            String topic,
            boolean transactional,
            ApiError error,
            KafkaRequest request) {
        int version = request.version();
        ApiError cause = error instanceof RecordError.MessagesRejected rejected ? rejected.first() : error;
        Errors code = errorCode(cause, version);
        if (error instanceof RequestError.OutcomeUnknown
                && routing.metadata()
                        .leader(topic, result.index())
                        .filter(MetadataApi.CurrentLeader::local)
                        .isEmpty()) {
            code = Errors.NOT_LEADER_OR_FOLLOWER; // as in Kafka, so that the client's retry goes to the new leader
        } else if (code == Errors.INVALID_TXN_STATE && transactional && version >= ADDS_PARTITION_VERSION) {
            code = Errors.INVALID_PRODUCER_EPOCH; // Each transaction has its own epoch.
        }
        result.setErrorCode(code.code());
        // A message can name the topic. Topic ids are easy to guess, so an unauthorized caller must not get one.
        if (version < TOPIC_IDS_VERSION || code != Errors.TOPIC_AUTHORIZATION_FAILED) {
            result.setErrorMessage(request.entryMessage(() -> KafkaErrors.message(cause)));
        }
        if (cause instanceof RecordError.InvalidRecord invalid && code != Errors.MESSAGE_TOO_LARGE) {
            addRecordErrors(result, invalid, request);
        }

        // Kafka reports the log start offset if its log has rejected the batch.
        if (code == Errors.OUT_OF_ORDER_SEQUENCE_NUMBER
                || (PRODUCER_ERRORS.contains(code) && !transactional)
                || !result.recordErrors().isEmpty()) {
            result.setLogStartOffset(reads.logStartOffset(topic, result.index()));
        }
        if (code != Errors.NOT_LEADER_OR_FOLLOWER) {
            return CompletableFuture.completedFuture(null);
        }
        return routing.awaitLeader(topic, result.index())
                .thenRun(() -> routing.metadata()
                        .leader(topic, result.index())
                        .filter(leader -> version >= LEADER_HINT_VERSION)
                        .ifPresent(leader -> result.currentLeader()
                                .setLeaderId(leader.broker())
                                .setLeaderEpoch(leader.epoch())));
    }

    /** Names the invalid records, so that the client can resend the rest of their batch (KIP-467). */
    private static void addRecordErrors(
            PartitionProduceResponse result, RecordError.InvalidRecord invalid, KafkaRequest request) {
        String message = request.entryMessage(() -> KafkaErrors.message(invalid.cause()));
        if (message != null) {
            result.recordErrors()
                    .add(new ProduceResponseData.BatchIndexAndErrorMessage()
                            .setBatchIndex(invalid.index())
                            .setBatchIndexErrorMessage(message));
            invalid.later().forEach(next -> addRecordErrors(result, next, request));
        }
    }

    private static Errors errorCode(ApiError error, int version) {
        if (error instanceof RecordError.InvalidRecord invalid) {
            return errorCode(invalid.cause(), version);
        } else if (error instanceof RecordError.BatchExceedsSegment) {
            return Errors.RECORD_LIST_TOO_LARGE;
        } else if (error instanceof SecurityError.NotAuthorized) {
            Errors denied = KafkaErrors.of(error);
            return denied == Errors.TRANSACTIONAL_ID_AUTHORIZATION_FAILED ? denied : Errors.TOPIC_AUTHORIZATION_FAILED;
        } else if (error instanceof TransactionError.TransactionAborted) {
            return Errors.INVALID_PRODUCER_EPOCH; // as in Kafka; clients abort, and Kafka Streams recovers
        } else if (error instanceof RequestError.CoordinatorUnavailable
                || error instanceof TransactionError.ConcurrentTransactions) {
            return Errors.NOT_ENOUGH_REPLICAS; // as in Kafka, because not all clients retry the coordinator's codes
        } else if (error instanceof RecordError.UnknownProducer) {
            return Errors.NOT_ENOUGH_REPLICAS; // The batch may have overtaken another one. All clients retry this code.
        } else if (error instanceof RecordError.InternalTopic) {
            return Errors.INVALID_TOPIC_EXCEPTION;
        } else if (error instanceof RecordError.InvalidTimestamp) {
            return Errors.INVALID_TIMESTAMP;
        } else if (error instanceof RecordError.CorruptBatch || error instanceof RequestError.InvalidRequest) {
            return Errors.INVALID_RECORD; // Clients retry CORRUPT_MESSAGE, which can only help with a BadChecksum.
        }
        Errors code = KafkaErrors.of(error);
        return code == Errors.KAFKA_STORAGE_ERROR && version < STORAGE_ERROR_VERSION
                ? Errors.NOT_LEADER_OR_FOLLOWER
                : code;
    }

    /** With acks=0, only a disconnect can make the client refresh its metadata. */
    private static void omitResponse(ProduceResponseData response, KafkaRequest request) {
        request.omitResponse();
        partitions(response)
                .filter(partition -> partition.errorCode() != Errors.NONE.code())
                .findFirst()
                .ifPresent(failed -> request.closeConnection(
                        "its request with acks=0 failed with " + Errors.forCode(failed.errorCode())));
    }

    private void addLeaderEndpoints(ProduceResponseData response, KafkaRequest request) {
        Set<Integer> leaders = partitions(response)
                .map(partition -> partition.currentLeader().leaderId())
                .filter(leader -> leader >= 0)
                .collect(Collectors.toSet());
        routing.nodes(leaders, request.context())
                .forEach(node -> response.nodeEndpoints()
                        .add(new ProduceResponseData.NodeEndpoint()
                                .setNodeId(node.id())
                                .setHost(node.host())
                                .setPort(node.port())
                                .setRack(node.rack())));
    }

    private static Stream<PartitionProduceResponse> partitions(ProduceResponseData response) {
        return response.responses().stream().flatMap(topic -> topic.partitionResponses().stream());
    }
}
