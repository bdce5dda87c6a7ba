package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ApiError;
import io.millrace.requests.fetch.LeaderReadApi;
import io.millrace.requests.fetch.LeaderReadApi.Found;
import io.millrace.requests.fetch.LeaderReadApi.Lookup;
import io.millrace.requests.fetch.LeaderReadApi.Search;
import io.millrace.requests.fetch.LeaderReadApi.Source;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData.ListOffsetsPartition;
import io.millrace.shaded.kafka.common.message.ListOffsetsRequestData.ListOffsetsTopic;
import io.millrace.shaded.kafka.common.message.ListOffsetsResponseData;
import io.millrace.shaded.kafka.common.message.ListOffsetsResponseData.ListOffsetsPartitionResponse;
import io.millrace.shaded.kafka.common.message.ListOffsetsResponseData.ListOffsetsTopicResponse;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData.OffsetForLeaderPartition;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochRequestData.OffsetForLeaderTopic;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochResponseData;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochResponseData.EpochEndOffset;
import io.millrace.shaded.kafka.common.message.OffsetForLeaderEpochResponseData.OffsetForLeaderTopicResult;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.function.ObjIntConsumer;

/** The handler of ListOffsets and OffsetForLeaderEpoch. */
final class OffsetLookupHandler {
    private static final int LEADER_EPOCH_VERSION = 4;

    /** A negative timestamp that selects an offset, and the first version that defines it. */
    private record Special(Search search, int sinceVersion) {}

    private static final Map<Long, Special> SPECIAL_TIMESTAMPS = Map.of(
            -1L, new Special(Search.LATEST, 1),
            -2L, new Special(Search.EARLIEST, 1),
            -3L, new Special(Search.MAX_TIMESTAMP, 7),
            -4L, new Special(Search.EARLIEST_LOCAL, 8),
            -5L, new Special(Search.LATEST_TIERED, 9),
            -6L, new Special(Search.EARLIEST_PENDING_UPLOAD, 11));

    private final LeaderReadApi api;
    private final PartitionRouting routing;

    OffsetLookupHandler(LeaderReadApi api, PartitionRouting routing) {
        this.api = api;
        this.routing = routing;
    }

    /** A lookup, and the action that puts its result and error code into the response. */
    private record Slot(Lookup lookup, ObjIntConsumer<Found> fill) {}

    CompletionStage<ListOffsetsResponseData> listOffsets(ListOffsetsRequestData data, KafkaRequest request) {
        ListOffsetsResponseData response = new ListOffsetsResponseData();
        // A repeated partition gets one entry with an error, so the repetitions are counted before any lookup.
        Set<NamedPartition> seen = new HashSet<>();
        Map<NamedPartition, Integer> counts = new HashMap<>();
        data.topics()
                .forEach(topic -> topic.partitions()
                        .forEach(partition -> counts.merge(
                                new NamedPartition(topic.name(), partition.partitionIndex()), 1, Integer::sum)));
        List<Slot> slots = new ArrayList<>();
        for (ListOffsetsTopic topic : data.topics()) {
            ListOffsetsTopicResponse results = new ListOffsetsTopicResponse().setName(topic.name());
            response.topics().add(results);
            for (ListOffsetsPartition partition : topic.partitions()) {
                NamedPartition named = new NamedPartition(topic.name(), partition.partitionIndex());
                if (!seen.add(named)) {
                    continue;
                }
                ListOffsetsPartitionResponse result =
                        new ListOffsetsPartitionResponse().setPartitionIndex(partition.partitionIndex());
                results.partitions().add(result);
                Special search = partition.timestamp() >= 0
                        ? new Special(Search.TIMESTAMP, 1)
                        : SPECIAL_TIMESTAMPS.get(partition.timestamp());
                if (search == null || request.version() < search.sinceVersion()) {
                    result.setErrorCode(Errors.UNSUPPORTED_VERSION.code());
                } else if (counts.getOrDefault(named, 0) > 1) {
                    result.setErrorCode(Errors.INVALID_REQUEST.code());
                } else {
                    Source source =
                            new Source(topic.name(), partition.partitionIndex(), partition.currentLeaderEpoch());
                    slots.add(new Slot(
                            new Lookup(
                                    source,
                                    search.search(),
                                    partition.timestamp(),
                                    FetchHandler.isReadCommitted(data.isolationLevel())),
                            (found, code) -> result.setErrorCode((short) code)
                                    .setOffset(found.offset())
                                    .setTimestamp(found.timestampMillis())
                                    .setLeaderEpoch(
                                            request.version() >= LEADER_EPOCH_VERSION ? found.leaderEpoch() : -1)));
                }
            }
        }
        return find(slots, request.context(data.timeoutMs()), request).thenApply(done -> response);
    }

    /**
     * A consumer asks for the end of an epoch to learn whether the log was truncated below its position (KIP-320).
     * Consumers see only committed records, which Raft never truncates. The high watermark is therefore returned as the
     * end of every epoch. It is confirmed by a quorum, because a deposed leader's could be below the position.
     *
     * <p>The consumer may send its next fetch before it has this response, and then leaves these partitions out. That
     * fetch must not wait, or their records would be late by its whole maximum wait.
     */
    CompletionStage<OffsetForLeaderEpochResponseData> offsetForLeaderEpoch(
            OffsetForLeaderEpochRequestData data, KafkaRequest request) {
        request.reads().shortenWait();
        OffsetForLeaderEpochResponseData response = new OffsetForLeaderEpochResponseData();
        List<Slot> slots = new ArrayList<>();
        for (OffsetForLeaderTopic topic : data.topics()) {
            OffsetForLeaderTopicResult results = new OffsetForLeaderTopicResult().setTopic(topic.topic());
            response.topics().add(results);
            for (OffsetForLeaderPartition partition : topic.partitions()) {
                EpochEndOffset result = new EpochEndOffset().setPartition(partition.partition());
                results.partitions().add(result);
                Source source = new Source(topic.topic(), partition.partition(), partition.currentLeaderEpoch());
                Search search = partition.leaderEpoch() < 0 ? Search.NOTHING : Search.CONFIRMED_LATEST;
                slots.add(new Slot(
                        new Lookup(source, search, -1, false),
                        (found, code) -> result.setErrorCode((short) code)
                                .setEndOffset(found.offset())
                                .setLeaderEpoch(Math.max(-1, Math.min(found.leaderEpoch(), partition.leaderEpoch())))));
            }
        }
        return find(slots, request.context(), request).thenApply(done -> response);
    }

    private CompletionStage<Void> find(List<Slot> slots, RequestContext caller, KafkaRequest request) {
        return api.findOffsets(slots.stream().map(Slot::lookup).toList(), caller, request.reads())
                .thenAccept(results -> {
                    for (int i = 0; i < slots.size(); i++) {
                        Slot slot = slots.get(i);
                        ApiError error = results.get(i).error();
                        Errors code = error == null
                                ? Errors.NONE
                                : routing.readError(error, slot.lookup().source());
                        slot.fill().accept(results.get(i), code.code());
                    }
                });
    }
}
