package io.millrace.errors;

import static io.millrace.common.net.ClientText.escape;
import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.quote;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.ErrorReason;

/** An error that concerns the name or the layout of a topic. */
public sealed interface TopicError extends ApiError {
    /** Returns the error for a replication factor that this number of brokers cannot provide. */
    static TopicError ofReplicationFactor(int replicationFactor, int brokers) {
        return replicationFactor > brokers
                ? new TooFewBrokers(replicationFactor, brokers)
                : new InvalidReplicationFactor(replicationFactor, brokers);
    }

    /**
     * The topic does not exist.
     *
     * @param topic the requested name, truncated to the maximum length of a topic name
     */
    @SerialName("unknown-topic")
    record UnknownTopic(String topic) implements TopicError {
        public UnknownTopic {
            topic = topic.substring(0, Math.min(topic.length(), TopicName.LENGTH_MAX));
        }

        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_TOPIC, "there is no topic " + quote(topic))
                    .with("topic", escape(topic));
        }

        @Override
        public ErrorReason reason() {
            return ErrorReason.UNKNOWN_TOPIC;
        }
    }

    @SerialName("unknown-partition")
    record UnknownPartition(String topic, int partition, int partitions) implements TopicError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.NOT_FOUND,
                            ErrorReason.UNKNOWN_PARTITION,
                            "topic " + quote(topic) + " has partitions 0 to " + (partitions - 1) + ", not " + partition)
                    .withPartition(topic, partition)
                    .with("partitions", partitions);
        }
    }

    @SerialName("invalid-topic-name")
    record InvalidTopicName(String topic, String problem) implements TopicError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.INVALID_TOPIC_NAME, problem)
                    .with("topic", escape(topic));
        }
    }

    @SerialName("invalid-partitions")
    record InvalidPartitions(int partitions, int limit) implements TopicError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.INVALID_PARTITIONS,
                            "a topic must have 1 to " + limit + " partitions, not " + partitions)
                    .with("partitions", partitions)
                    .with("limit", limit);
        }
    }

    /** The replication factor is not positive. */
    @SerialName("invalid-replication-factor")
    record InvalidReplicationFactor(int replicationFactor, int brokers) implements TopicError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.INVALID_REPLICATION_FACTOR,
                            "replication factor " + replicationFactor + " is invalid; it must be at least 1")
                    .with("replication_factor", replicationFactor)
                    .with("brokers", brokers);
        }
    }

    /** The replication factor exceeds the current number of brokers. */
    @SerialName("too-few-brokers")
    record TooFewBrokers(int replicationFactor, int brokers) implements TopicError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.INVALID_REPLICATION_FACTOR,
                            "replication factor " + replicationFactor + " exceeds the number of brokers, " + brokers)
                    .with("replication_factor", replicationFactor)
                    .with("brokers", brokers);
        }
    }

    @SerialName("topic-already-exists")
    record TopicAlreadyExists(String topic) implements TopicError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.TOPIC_ALREADY_EXISTS,
                            "topic " + quote(topic) + " already exists")
                    .with("topic", escape(topic));
        }
    }
}
