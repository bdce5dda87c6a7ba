package io.millrace.broker.listener.kafka.transaction;

import static io.millrace.broker.listener.kafka.request.KafkaCalls.call;
import static io.millrace.broker.listener.kafka.request.KafkaCalls.each;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ApiError;
import io.millrace.errors.TransactionError;
import io.millrace.protocol.v1.DescribeTransactionRequest;
import io.millrace.protocol.v1.TransactionDescription;
import io.millrace.protocol.v1.TransactionPartition;
import io.millrace.protocol.v1.TransactionState;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.transaction.TransactionApi;
import io.millrace.shaded.kafka.common.message.DescribeProducersRequestData;
import io.millrace.shaded.kafka.common.message.DescribeProducersResponseData;
import io.millrace.shaded.kafka.common.message.DescribeProducersResponseData.PartitionResponse;
import io.millrace.shaded.kafka.common.message.DescribeProducersResponseData.ProducerState;
import io.millrace.shaded.kafka.common.message.DescribeProducersResponseData.TopicResponse;
import io.millrace.shaded.kafka.common.message.DescribeTransactionsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeTransactionsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeTransactionsResponseData.TopicData;
import io.millrace.shaded.kafka.common.message.ListTransactionsRequestData;
import io.millrace.shaded.kafka.common.message.ListTransactionsResponseData;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersRequestData;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersResponseData;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersResponseData.WritableTxnMarkerPartitionResult;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersResponseData.WritableTxnMarkerResult;
import io.millrace.shaded.kafka.common.message.WriteTxnMarkersResponseData.WritableTxnMarkerTopicResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;

/** The handlers of DescribeProducers, DescribeTransactions, ListTransactions and WriteTxnMarkers (KIP-664). */
final class TransactionAdminHandlers {
    private static final int ABSENT = -1;
    /** Kafka uses this epoch to fence a former coordinator. Millrace uses transaction numbers, and always reports 0. */
    private static final int COORDINATOR_EPOCH = 0;

    private static final Map<TransactionState, String> STATE_NAMES = Map.of(
            TransactionState.TRANSACTION_STATE_EMPTY, "Empty",
            TransactionState.TRANSACTION_STATE_ONGOING, "Ongoing",
            TransactionState.TRANSACTION_STATE_PREPARE_COMMIT, "PrepareCommit",
            TransactionState.TRANSACTION_STATE_PREPARE_ABORT, "PrepareAbort",
            TransactionState.TRANSACTION_STATE_COMPLETE_COMMIT, "CompleteCommit",
            TransactionState.TRANSACTION_STATE_COMPLETE_ABORT, "CompleteAbort");
    /** States of Kafka that never occur here. */
    private static final Set<String> UNUSED_STATES = Set.of("Dead", "PrepareEpochFence");

    private final TransactionApi api;

    TransactionAdminHandlers(TransactionApi api) {
        this.api = api;
    }

    CompletionStage<DescribeProducersResponseData> describeProducers(
            DescribeProducersRequestData data, KafkaRequest request) {
        List<NamedPartition> partitions = data.topics().stream()
                .flatMap(topic ->
                        topic.partitionIndexes().stream().map(index -> new NamedPartition(topic.name(), index)))
                .distinct()
                .toList();
        return each(request, partitions.stream(), (key, caller) -> producers(key, caller, request))
                .thenApply(results -> {
                    Map<String, TopicResponse> topics = new LinkedHashMap<>();
                    for (int i = 0; i < results.size(); i++) {
                        topics.computeIfAbsent(partitions.get(i).topic(), name -> new TopicResponse().setName(name))
                                .partitions()
                                .add(results.get(i));
                    }
                    return new DescribeProducersResponseData().setTopics(List.copyOf(topics.values()));
                });
    }

    private CompletionStage<PartitionResponse> producers(
            NamedPartition partition, RequestContext caller, KafkaRequest request) {
        PartitionResponse result = new PartitionResponse().setPartitionIndex(partition.partition());
        return call(
                request,
                () -> api.describeProducers(partition.topic(), partition.partition(), caller),
                producers -> result.setActiveProducers(producers.stream()
                        .map(producer -> new ProducerState()
                                .setProducerId(producer.producerId())
                                .setProducerEpoch(producer.epoch())
                                .setLastSequence(producer.lastSequence())
                                .setLastTimestamp(producer.openTimestampMillis())
                                .setCoordinatorEpoch(COORDINATOR_EPOCH)
                                .setCurrentTxnStartOffset(producer.openFirstOffset()))
                        .toList()),
                error -> {
                    // The admin client retries only NOT_LEADER_OR_FOLLOWER.
                    Errors code = KafkaErrors.of(error);
                    return result.setErrorMessage(request.entryMessage(() -> KafkaErrors.message(error)))
                            .setErrorCode(
                                    (code == Errors.REQUEST_TIMED_OUT ? Errors.NOT_LEADER_OR_FOLLOWER : code).code());
                });
    }

    /** Serves only an operator's abort. Kafka's coordinators also send this request, but ours do not. */
    CompletionStage<WriteTxnMarkersResponseData> writeMarkers(WriteTxnMarkersRequestData data, KafkaRequest request) {
        List<TransactionApi.Marker> markers = new ArrayList<>();
        for (var marker : data.markers()) {
            for (var topic : marker.topics()) {
                for (int index : topic.partitionIndexes()) {
                    markers.add(new TransactionApi.Marker(
                            new NamedPartition(topic.name(), index),
                            marker.producerId(),
                            marker.producerEpoch(),
                            marker.transactionResult()));
                }
            }
        }
        return call(
                request,
                () -> api.abortByMarker(markers, request.context()),
                aborted -> markersWritten(data, Errors.NONE),
                error -> markersWritten(data, KafkaErrors.of(error)));
    }

    private static WriteTxnMarkersResponseData markersWritten(WriteTxnMarkersRequestData data, Errors code) {
        WriteTxnMarkersResponseData response = new WriteTxnMarkersResponseData();
        for (var marker : data.markers()) {
            var result = new WritableTxnMarkerResult().setProducerId(marker.producerId());
            for (var topic : marker.topics()) {
                var partitions = topic.partitionIndexes().stream()
                        .map(index -> new WritableTxnMarkerPartitionResult()
                                .setPartitionIndex(index)
                                .setErrorCode(code.code()))
                        .toList();
                result.topics()
                        .add(new WritableTxnMarkerTopicResult()
                                .setName(topic.name())
                                .setPartitions(partitions));
            }
            response.markers().add(result);
        }
        return response;
    }

    CompletionStage<DescribeTransactionsResponseData> describe(
            DescribeTransactionsRequestData data, KafkaRequest request) {
        return each(request, data.transactionalIds().stream().distinct(), (id, caller) -> {
                    var describe = DescribeTransactionRequest.newBuilder()
                            .setTransactionalId(id)
                            .build();
                    return call(
                            request,
                            () -> api.describeTransaction(describe, caller),
                            TransactionAdminHandlers::described,
                            error -> notDescribed(id, error));
                })
                .thenApply(new DescribeTransactionsResponseData()::setTransactionStates);
    }

    private static DescribeTransactionsResponseData.TransactionState described(TransactionDescription transaction) {
        var result = new DescribeTransactionsResponseData.TransactionState()
                .setTransactionalId(transaction.getTransactionalId())
                .setTransactionState(STATE_NAMES.get(transaction.getState()))
                .setProducerId(transaction.getProducerId())
                .setProducerEpoch((short) transaction.getProducerEpoch())
                .setTransactionTimeoutMs(transaction.getTimeoutMillis())
                .setTransactionStartTimeMs(
                        transaction.getStartTimeMillis() == 0 ? ABSENT : transaction.getStartTimeMillis());
        Map<String, TopicData> topics = new LinkedHashMap<>();
        for (TransactionPartition partition : transaction.getPartitionsList()) {
            topics.computeIfAbsent(partition.getTopic(), name -> new TopicData().setTopic(name))
                    .partitions()
                    .add(partition.getPartition());
        }
        result.topics().addAll(topics.values());
        return result;
    }

    private static DescribeTransactionsResponseData.TransactionState notDescribed(String id, ApiError error) {
        Errors code = error instanceof TransactionError.UnknownTransactionalId
                ? Errors.TRANSACTIONAL_ID_NOT_FOUND
                : ProducerHandlers.code(error, true);
        return new DescribeTransactionsResponseData.TransactionState()
                .setTransactionalId(id)
                .setErrorCode(code.code());
    }

    /** Clients send this request to each broker, and retry it only after COORDINATOR_LOAD_IN_PROGRESS. */
    CompletionStage<ListTransactionsResponseData> list(ListTransactionsRequestData data, KafkaRequest request) {
        String pattern = Objects.requireNonNullElse(data.transactionalIdPattern(), "");
        Optional<Predicate<String>> ids = TransactionApi.idFilter(pattern);
        if (ids.isEmpty()) {
            return CompletableFuture.completedFuture(
                    new ListTransactionsResponseData().setErrorCode(Errors.INVALID_REGULAR_EXPRESSION.code()));
        }
        Set<String> states = new HashSet<>(data.stateFilters());
        Set<Long> producers = new HashSet<>(data.producerIdFilters());
        ListTransactionsResponseData response = new ListTransactionsResponseData()
                .setUnknownStateFilters(data.stateFilters().stream()
                        .filter(name -> !STATE_NAMES.containsValue(name) && !UNUSED_STATES.contains(name))
                        .toList());
        Predicate<TransactionDescription> selected =
                one -> (states.isEmpty() || states.contains(STATE_NAMES.get(one.getState())))
                        && (producers.isEmpty() || producers.contains(one.getProducerId()))
                        && matchesDuration(one, data.durationFilter())
                        && ids.get().test(one.getTransactionalId());
        return call(
                request,
                () -> api.listLocal(selected, request.context()),
                all -> response.setTransactionStates(all.stream()
                        .map(one -> new ListTransactionsResponseData.TransactionState()
                                .setTransactionalId(one.getTransactionalId())
                                .setProducerId(one.getProducerId())
                                .setTransactionState(STATE_NAMES.get(one.getState())))
                        .toList()),
                error -> {
                    Errors code = ProducerHandlers.code(error, true);
                    return response.setErrorCode(
                            (code == Errors.COORDINATOR_NOT_AVAILABLE ? Errors.COORDINATOR_LOAD_IN_PROGRESS : code)
                                    .code());
                });
    }

    /**
     * Applies the duration filter (KIP-994), which a negative value turns off. As in Kafka, the duration continues to
     * grow after a transaction is complete, and an id without a transaction counts as running since 1970.
     */
    private static boolean matchesDuration(TransactionDescription transaction, long filterMillis) {
        return filterMillis < 0 || System.currentTimeMillis() - transaction.getStartTimeMillis() > filterMillis;
    }
}
