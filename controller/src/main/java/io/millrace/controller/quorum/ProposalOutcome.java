package io.millrace.controller.quorum;

import com.fasterxml.jackson.annotation.JsonSubTypes;
import com.fasterxml.jackson.annotation.JsonTypeInfo;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.controller.metadata.MetadataResult;

/**
 * The outcome of a proposed metadata command. Each proposal gets one, unless the replica fails or a message is lost, so
 * the proposer needs its own timeout.
 */
public sealed interface ProposalOutcome extends JacksonSerializable {
    long requestId();

    /**
     * The command is committed and has been applied on the metadata leader.
     *
     * @param index the index of its log entry
     * @param result the result, which may be a rejection
     */
    @SerialName("metadata-outcome.applied")
    record Applied(
            long requestId,
            long index,

            @JsonTypeInfo(use = JsonTypeInfo.Id.NAME)
            @JsonSubTypes({
                @JsonSubTypes.Type(value = MetadataResult.Claimed.class, name = "claimed"),
                @JsonSubTypes.Type(value = MetadataResult.BrokerRegistered.class, name = "broker-registered"),
                @JsonSubTypes.Type(value = MetadataResult.TopicCreated.class, name = "topic-created"),
                @JsonSubTypes.Type(value = MetadataResult.TopicAltered.class, name = "topic-altered"),
                @JsonSubTypes.Type(value = MetadataResult.TopicDeleted.class, name = "topic-deleted"),
                @JsonSubTypes.Type(value = MetadataResult.ProducerIdsAllocated.class, name = "producer-ids-allocated"),
                @JsonSubTypes.Type(value = MetadataResult.Changed.class, name = "changed"),
                @JsonSubTypes.Type(value = MetadataResult.StaleController.class, name = "stale-controller"),
                @JsonSubTypes.Type(value = MetadataResult.WrongCluster.class, name = "wrong-cluster"),
                @JsonSubTypes.Type(value = MetadataResult.BrokerIdTaken.class, name = "broker-id-taken"),
                @JsonSubTypes.Type(value = MetadataResult.Rejected.class, name = "rejected"),
            })
            MetadataResult result)
            implements ProposalOutcome {}

    /** The command was not appended, because no metadata leader is known. */
    @SerialName("metadata-outcome.no-leader")
    record NoLeader(long requestId) implements ProposalOutcome {}

    /** The command was not appended, because too many proposals are pending. */
    @SerialName("metadata-outcome.overloaded")
    record Overloaded(long requestId, int limit) implements ProposalOutcome {}

    /** The command was not appended, because the replica has failed. */
    @SerialName("metadata-outcome.replica-failed")
    record ReplicaFailed(long requestId, String problem) implements ProposalOutcome {}

    /** Leadership was lost after the command was appended. It may or may not be committed. */
    @SerialName("metadata-outcome.outcome-unknown")
    record OutcomeUnknown(long requestId) implements ProposalOutcome {}
}
