package io.millrace.broker.listener.kafka.records;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.TopicIds;
import io.millrace.errors.ApiError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.SecurityError;
import io.millrace.requests.fetch.LeaderReadApi;
import io.millrace.requests.metadata.MetadataApi;
import io.millrace.requests.metadata.MetadataApi.CurrentLeader;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.Uuid;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.OptionalLong;
import java.util.Set;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;

/** The resolution of topic ids, and the errors and hints that send a client to a partition's leader. */
record PartitionRouting(MetadataApi metadata, TopicIds ids) {
    /** The name that stands for an unknown topic id. No topic can have it. */
    static final String UNKNOWN_TOPIC = "";

    /** Returns the topic's name, or {@link #UNKNOWN_TOPIC}. */
    String topicName(Uuid id) {
        OptionalLong topicId = ids.toTopicId(id);
        return topicId.isEmpty()
                ? UNKNOWN_TOPIC
                : metadata.topicName(topicId.getAsLong()).orElse(UNKNOWN_TOPIC);
    }

    /** Waits briefly for a partition's next leader, so that the response can name it. */
    CompletionStage<Void> awaitLeader(String topic, int partition) {
        return metadata.awaitElection(() -> metadata.leader(topic, partition).isPresent());
    }

    /** Returns the brokers with these ids that have the caller's listener. */
    Stream<MetadataApi.Node> nodes(Set<Integer> brokers, RequestContext caller) {
        return brokers.isEmpty()
                ? Stream.empty()
                : metadata.cluster(caller).brokers().stream().filter(node -> brokers.contains(node.id()));
    }

    /**
     * Returns the code for a failed read. The Java consumer throws on most retriable codes, so every temporary failure
     * is reported as NOT_LEADER_OR_FOLLOWER.
     */
    Errors readError(ApiError error, LeaderReadApi.Source source) {
        if (error instanceof SecurityError.NotAuthorized) {
            return Errors.TOPIC_AUTHORIZATION_FAILED;
        }
        // The code says whose metadata is stale (KIP-320): the client's if it is fenced, and otherwise this broker's.
        if (error instanceof PartitionError.NoLeader && source.expectedEpoch() >= 0) {
            CurrentLeader leader =
                    metadata.leader(source.topic(), source.partition()).orElse(null);
            if (leader != null && !leader.local() && source.expectedEpoch() < leader.epoch()) {
                return Errors.FENCED_LEADER_EPOCH;
            } else if (leader != null && leader.local() && source.expectedEpoch() > leader.epoch()) {
                return Errors.UNKNOWN_LEADER_EPOCH;
            }
        }
        Errors code = KafkaErrors.of(error);
        return code == Errors.REQUEST_TIMED_OUT || code == Errors.KAFKA_STORAGE_ERROR
                ? Errors.NOT_LEADER_OR_FOLLOWER
                : code;
    }
}
