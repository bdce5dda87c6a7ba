package io.millrace.broker.listener.kafka.transaction;

import static io.millrace.broker.listener.kafka.request.KafkaCalls.call;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ApiError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TransactionError;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.v1.InitProducerRequest;
import io.millrace.requests.produce.ProducerIdApi;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.transaction.TransactionApi;
import io.millrace.requests.transaction.TransactionalProducer;
import io.millrace.shaded.kafka.common.errors.RetriableException;
import io.millrace.shaded.kafka.common.message.AddOffsetsToTxnRequestData;
import io.millrace.shaded.kafka.common.message.AddOffsetsToTxnResponseData;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnRequestData;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnResponseData;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnResponseData.AddPartitionsToTxnPartitionResult;
import io.millrace.shaded.kafka.common.message.AddPartitionsToTxnResponseData.AddPartitionsToTxnTopicResult;
import io.millrace.shaded.kafka.common.message.EndTxnRequestData;
import io.millrace.shaded.kafka.common.message.EndTxnResponseData;
import io.millrace.shaded.kafka.common.message.InitProducerIdRequestData;
import io.millrace.shaded.kafka.common.message.InitProducerIdResponseData;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/** The handlers of InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn and EndTxn. */
final class ProducerHandlers {
    /** The first version of InitProducerId that has PRODUCER_FENCED (KIP-588). */
    private static final int INIT_FENCED_VERSION = 4;
    /** The same for the other three requests. */
    private static final int FENCED_VERSION = 2;

    /** From this version, each transaction has its own epoch, so a late write cannot join the next one (KIP-890). */
    private static final int END_BUMPS_EPOCH_VERSION = 5;

    private final ProducerIdApi producerIds;
    private final TransactionApi transactions;

    ProducerHandlers(ProducerIdApi producerIds, TransactionApi transactions) {
        this.producerIds = producerIds;
        this.transactions = transactions;
    }

    CompletionStage<InitProducerIdResponseData> init(InitProducerIdRequestData data, KafkaRequest request) {
        String id = data.transactionalId();
        if (id == null) {
            return initIdempotent(request);
        }
        // A producer that recovers from an error sends its current id and epoch (KIP-360). A new instance sends
        // neither.
        boolean hasPrevious = data.producerId() != RecordBatch.NO_PRODUCER_ID;
        if (hasPrevious != (data.producerEpoch() != RecordBatch.NO_PRODUCER_EPOCH)) {
            return CompletableFuture.completedFuture(noProducerId(Errors.INVALID_REQUEST));
        }
        Optional<TransactionalProducer> previous = hasPrevious
                ? Optional.of(new TransactionalProducer(id, data.producerId(), data.producerEpoch()))
                : Optional.empty();
        return call(
                request,
                () -> transactions.init(id, data.transactionTimeoutMs(), previous, request.context()),
                producer -> new InitProducerIdResponseData()
                        .setProducerId(producer.producerId())
                        .setProducerEpoch(producer.epoch()),
                error -> noProducerId(code(error, request.version() >= INIT_FENCED_VERSION)));
    }

    /** As in Kafka, a producer without a transactional id gets a new id, also when it asks for an epoch bump. */
    private CompletionStage<InitProducerIdResponseData> initIdempotent(KafkaRequest request) {
        return call(
                request,
                () -> producerIds.initProducer(InitProducerRequest.getDefaultInstance(), request.context()),
                allocated -> new InitProducerIdResponseData().setProducerId(allocated.getProducerId()),
                error -> {
                    // Old Java clients treat REQUEST_TIMED_OUT as fatal in this response.
                    Errors code = KafkaErrors.of(error);
                    return noProducerId(code == Errors.REQUEST_TIMED_OUT ? Errors.COORDINATOR_LOAD_IN_PROGRESS : code);
                });
    }

    private static InitProducerIdResponseData noProducerId(Errors error) {
        return new InitProducerIdResponseData()
                .setErrorCode(error.code())
                .setProducerEpoch(RecordBatch.NO_PRODUCER_EPOCH);
    }

    CompletionStage<AddPartitionsToTxnResponseData> addPartitions(
            AddPartitionsToTxnRequestData data, KafkaRequest request) {
        TransactionalProducer producer = new TransactionalProducer(
                data.v3AndBelowTransactionalId(), data.v3AndBelowProducerId(), data.v3AndBelowProducerEpoch());
        List<NamedPartition> partitions = data.v3AndBelowTopics().stream()
                .flatMap(topic -> topic.partitions().stream().map(index -> new NamedPartition(topic.name(), index)))
                .distinct()
                .toList();
        return call(
                request,
                () -> transactions.addPartitions(producer, partitions, request.context()),
                refused -> added(partitions, partition -> partitionCode(partition, refused)),
                error -> {
                    Errors code = addCode(error, request);
                    return added(partitions, partition -> code);
                });
    }

    /** The API adds all partitions or none, so a valid partition must not report success if another was refused. */
    private static Errors partitionCode(NamedPartition partition, Map<NamedPartition, ApiError> refused) {
        ApiError error = refused.get(partition);
        if (error != null) {
            return KafkaErrors.of(error);
        }
        return refused.isEmpty() ? Errors.NONE : Errors.OPERATION_NOT_ATTEMPTED;
    }

    private static AddPartitionsToTxnResponseData added(
            List<NamedPartition> partitions, Function<NamedPartition, Errors> codes) {
        AddPartitionsToTxnResponseData response = new AddPartitionsToTxnResponseData();
        Map<String, AddPartitionsToTxnTopicResult> topics = new LinkedHashMap<>();
        for (NamedPartition partition : partitions) {
            topics.computeIfAbsent(partition.topic(), name -> new AddPartitionsToTxnTopicResult().setName(name))
                    .resultsByPartition()
                    .add(new AddPartitionsToTxnPartitionResult()
                            .setPartitionIndex(partition.partition())
                            .setPartitionErrorCode(codes.apply(partition).code()));
        }
        response.resultsByTopicV3AndBelow().addAll(topics.values());
        return response;
    }

    CompletionStage<AddOffsetsToTxnResponseData> addOffsets(AddOffsetsToTxnRequestData data, KafkaRequest request) {
        var producer = new TransactionalProducer(data.transactionalId(), data.producerId(), data.producerEpoch());
        AddOffsetsToTxnResponseData response = new AddOffsetsToTxnResponseData();
        return call(
                request,
                () -> transactions.addGroup(producer, data.groupId(), request.context()),
                done -> response,
                error -> response.setErrorCode(addCode(error, request).code()));
    }

    /** An add opens a transaction if necessary, so an invalid state means that the request's epoch has ended. */
    private static Errors addCode(ApiError error, KafkaRequest request) {
        return code(
                error instanceof TransactionError.InvalidTransactionState
                        ? new TransactionError.TransactionFenced("")
                        : error,
                request.version() >= FENCED_VERSION);
    }

    /** A producer that was fenced after the end gets no next epoch. It learns of the fencing with its next request. */
    CompletionStage<EndTxnResponseData> end(EndTxnRequestData data, KafkaRequest request) {
        var producer = new TransactionalProducer(data.transactionalId(), data.producerId(), data.producerEpoch());
        boolean bumpEpoch = request.version() >= END_BUMPS_EPOCH_VERSION;
        EndTxnResponseData response = new EndTxnResponseData();
        return call(
                request,
                () -> transactions.end(producer, data.committed(), bumpEpoch, request.context()),
                next -> next.filter(present -> bumpEpoch)
                        .map(bumped ->
                                response.setProducerId(bumped.producerId()).setProducerEpoch(bumped.epoch()))
                        .orElse(response),
                error -> response.setErrorCode(
                        code(error, request.version() >= FENCED_VERSION).code()));
    }

    /**
     * Returns the code for a failed request to the coordinator.
     *
     * <p>A transaction that the broker has aborted is reported as fencing, as in Kafka. Kafka Streams recovers from
     * that, but stops after INVALID_TXN_STATE or TRANSACTION_ABORTABLE. Temporary failures and unknown outcomes get a
     * code that all clients retry. This includes internal errors, because librdkafka reports an unexpected code in
     * EndTxn as a failed commit.
     *
     * @param hasFencedCode whether the request's version has PRODUCER_FENCED
     */
    static Errors code(ApiError error, boolean hasFencedCode) {
        if (error instanceof TransactionError.TransactionFenced
                || error instanceof TransactionError.TransactionAborted) {
            return hasFencedCode ? Errors.PRODUCER_FENCED : Errors.INVALID_PRODUCER_EPOCH;
        } else if (error instanceof RequestError.InvalidRequest invalid
                && invalid.field().equals(TransactionApi.TIMEOUT_FIELD)) {
            return Errors.INVALID_TRANSACTION_TIMEOUT;
        } else if (error instanceof TransactionError.ConcurrentTransactions) {
            return Errors.CONCURRENT_TRANSACTIONS;
        }
        Errors code = KafkaErrors.of(error);
        return code == Errors.UNKNOWN_SERVER_ERROR || code.exception() instanceof RetriableException
                ? Errors.COORDINATOR_NOT_AVAILABLE
                : code;
    }
}
