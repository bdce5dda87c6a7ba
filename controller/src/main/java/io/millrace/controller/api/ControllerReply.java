package io.millrace.controller.api;

import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.controller.Controller;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.PlannedReassignment;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.errors.ApiError;
import java.time.Instant;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;

/** The {@link Controller}'s reply to a {@link ControllerCommand}. */
public sealed interface ControllerReply extends JacksonSerializable {

    /** A reply for a change that is committed to the metadata. */
    sealed interface Committed extends ControllerReply {
        /** Returns the index of the metadata entry with the change. A broker that has applied this index sees it. */
        long metadataIndex();
    }

    /** The reassignments that were started or, in a dry run, would be. */
    sealed interface Plan extends Committed {
        List<PlannedReassignment> moves();

        /** Returns a copy with the given metadata index. */
        Plan withMetadataIndex(long index);
    }

    // Success

    @SerialName("controller-reply.topic-created")
    record TopicCreated(TopicMetadata topic, long metadataIndex) implements Committed {}

    @SerialName("controller-reply.topic-altered")
    record TopicAltered(TopicMetadata topic, long metadataIndex) implements Committed {}

    @SerialName("controller-reply.topic-deleted")
    record TopicDeleted(String name, long topicId, long metadataIndex) implements Committed {}

    @SerialName("controller-reply.broker-registered")
    record BrokerRegistered(String clusterId, long metadataIndex) implements Committed {}

    /** The broker is the leader, or about to be. */
    @SerialName("controller-reply.leader-transferred")
    record LeaderTransferred(String topic, int partition, int brokerId) implements ControllerReply {}

    /**
     * The leadership transfers that were started or, in a dry run, would be.
     *
     * @param loadBefore each broker's load before the transfers, relative to a mean of 1
     * @param loadAfter each broker's load afterwards
     */
    @SerialName("controller-reply.leaders-planned")
    record LeadersPlanned(
            List<LeaderMove> moves, NavigableMap<Integer, Double> loadBefore, NavigableMap<Integer, Double> loadAfter)
            implements ControllerReply {
        public LeadersPlanned {
            moves = List.copyOf(moves);
        }
    }

    /**
     * The reassignments that will run or, in a dry run, would run.
     *
     * @param before the current share of each broker that may host replicas
     * @param after the shares after all reassignments
     * @param recommended whether the imbalance is large enough to be worth fixing
     * @param inProgress whether a rebalance is in progress
     */
    @SerialName("controller-reply.replicas-planned")
    record ReplicasPlanned(
            List<PlannedReassignment> moves,
            NavigableMap<Integer, ReplicaBalancer.Share> before,
            NavigableMap<Integer, ReplicaBalancer.Share> after,
            boolean recommended,
            boolean inProgress,
            long metadataIndex)
            implements Plan {
        public ReplicasPlanned {
            moves = List.copyOf(moves);
        }

        @Override
        public ReplicasPlanned withMetadataIndex(long index) {
            return new ReplicasPlanned(moves, before, after, recommended, inProgress, index);
        }
    }

    /** The number of partitions or brokers that changed. */
    @SerialName("controller-reply.changed")
    record Changed(int count, long metadataIndex) implements Committed {}

    /**
     * The current status of the controller.
     *
     * @param brokerId the broker it runs on
     * @param phase {@code CLAIMING}, {@code ACTIVE} or {@code FENCED}
     * @param epoch its epoch, or its last one if it was deposed; 0 before it first became active
     * @param since when it became active; empty if it is not active
     * @param waiting the number of queued requests
     * @param offlinePartitions the partitions that no broker reports leading; the reports are a few seconds old
     * @param underReplicated the partitions with a lagging or unreachable replica, plus those without a leader, from
     *     the same reports
     * @param leaderBalance a human-readable status of leader balancing
     * @param replicaBalance a human-readable status of replica balancing
     * @param decisions the recent decisions, newest first
     */
    @SerialName("controller-reply.description")
    record Description(
            int brokerId,
            String phase,
            long epoch,
            Optional<Instant> since,
            int waiting,
            int offlinePartitions,
            int underReplicated,
            String leaderBalance,
            String replicaBalance,
            List<Decision> decisions)
            implements ControllerReply {
        public Description {
            decisions = List.copyOf(decisions);
        }
    }

    /** A human-readable record of a request and its outcome. */
    record Decision(Instant at, long epoch, String request, String outcome) {}

    /**
     * The reassignments that were started or, in a dry run, would be.
     *
     * @param before each registered broker's share once the reassignments already in progress are complete
     * @param after the shares once these reassignments are complete as well
     */
    @SerialName("controller-reply.reassignment-plan")
    record ReassignmentsPlanned(
            List<PlannedReassignment> moves,
            NavigableMap<Integer, ReplicaBalancer.Share> before,
            NavigableMap<Integer, ReplicaBalancer.Share> after,
            long metadataIndex)
            implements Plan {
        public ReassignmentsPlanned {
            moves = List.copyOf(moves);
        }

        @Override
        public ReassignmentsPlanned withMetadataIndex(long index) {
            return new ReassignmentsPlanned(moves, before, after, index);
        }
    }

    // Rejected; a retry fails unless something changes

    /** The request has failed with this error, which the client receives unchanged. */
    @SerialName("controller-reply.failed")
    record Failed(ApiError error) implements ControllerReply {}

    /** The registering broker's data belongs to another cluster. */
    @SerialName("controller-reply.wrong-cluster")
    record WrongCluster(String expected, String actual) implements ControllerReply {}

    /** @param address the address of the broker that uses this id */
    @SerialName("controller-reply.broker-id-taken")
    record BrokerIdTaken(int brokerId, String address) implements ControllerReply {}

    // Retriable

    /** The request was not executed and can be retried. */
    @SerialName("controller-reply.unavailable")
    record Unavailable(String problem) implements ControllerReply {}

    /** The request may have been executed, or may still be. */
    @SerialName("controller-reply.outcome-unknown")
    record OutcomeUnknown() implements ControllerReply {}

    /** The controller has already replied to the request, or never received it. */
    @SerialName("controller-reply.no-such-request")
    record NoSuchRequest() implements ControllerReply {}
}
