package io.millrace.controller;

import io.millrace.partition.serialization.SerialName;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.placement.ReplicaBalancer;
import io.millrace.controller.placement.ReplicaMove;
import io.millrace.partition.replica.ControlMessage;
import io.millrace.partition.replica.TransferFailure;
import java.time.Instant;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;

/** How the {@link Controller} answers a {@link ControllerCommand}. */
public sealed interface ControllerReply extends ControlMessage {

    /** What it says has become part of the metadata. */
    sealed interface Committed extends ControllerReply {
        /** The log entry that made it true: a broker that has applied it knows. */
        long metadataIndex();
    }

    /** Done, or what would be: replicas move. */
    sealed interface Plan extends Committed {
        List<ReplicaMove> moves();

        /** The same, made true by that entry. */
        Plan at(long index);
    }

    // Done.

    @SerialName("controller-reply.topic-created")
    record TopicCreated(TopicMetadata topic, long metadataIndex) implements Committed {}

    @SerialName("controller-reply.topic-altered")
    record TopicAltered(TopicMetadata topic, long metadataIndex) implements Committed {}

    @SerialName("controller-reply.topic-deleted")
    record TopicDeleted(String name, long topicId, long metadataIndex) implements Committed {}

    @SerialName("controller-reply.broker-registered")
    record BrokerRegistered(String clusterId, long metadataIndex) implements Committed {}

    /** The ids from {@code firstId} on, {@code count} of them, are the asker's alone. */
    @SerialName("controller-reply.producer-ids-allocated")
    record ProducerIdsAllocated(long firstId, int count, long metadataIndex) implements Committed {}

    /** That broker leads, or is about to. */
    @SerialName("controller-reply.leader-transferred")
    record LeaderTransferred(String topic, int partition, int brokerId) implements ControllerReply {}

    /**
     * These moves are begun, or, in a dry run, would be.
     *
     * @param carried what each broker carries before, the mean being 1
     * @param carriedAfter and afterwards
     */
    @SerialName("controller-reply.leaders-planned")
    record LeadersPlanned(
            List<LeaderMove> moves, NavigableMap<Integer, Double> carried, NavigableMap<Integer, Double> carriedAfter)
            implements ControllerReply {
        public LeadersPlanned {
            moves = List.copyOf(moves);
        }
    }

    /**
     * These moves will be made, or, in a dry run, would be.
     *
     * @param before what each broker has, of those that may have replicas
     * @param after all moves
     * @param advised whether brokers differ so much that it is worth doing
     * @param underWay whether it is being done
     */
    @SerialName("controller-reply.replicas-planned")
    record ReplicasPlanned(
            List<ReplicaMove> moves,
            NavigableMap<Integer, ReplicaBalancer.Share> before,
            NavigableMap<Integer, ReplicaBalancer.Share> after,
            boolean advised,
            boolean underWay,
            long metadataIndex)
            implements Plan {
        public ReplicasPlanned {
            moves = List.copyOf(moves);
        }

        @Override
        public ReplicasPlanned at(long index) {
            return new ReplicasPlanned(moves, before, after, advised, underWay, index);
        }
    }

    /** So many partitions or brokers are not what they were. */
    @SerialName("controller-reply.changed")
    record Changed(int count, long metadataIndex) implements Committed {}

    /**
     * The controller as it stands now.
     *
     * @param brokerId where it runs
     * @param phase {@code CLAIMING}, {@code RULING} or {@code DEPOSED}
     * @param epoch its own, the last one if it was deposed; 0 before it has ruled
     * @param since it rules; empty if it does not
     * @param waiting requests
     * @param withoutLeader partitions that nobody says to lead, by the latest reports of the brokers, which are some seconds old
     * @param underReplicated partitions whose leader says that another replica lacks something, or is away, and those without leader; as old
     * @param leaderBalance whether leaders are even enough, or what is done about it, in words
     * @param replicaBalance the same of replicas
     * @param decisions the last ones, the latest first
     */
    @SerialName("controller-reply.description")
    record Description(
            int brokerId,
            String phase,
            long epoch,
            Optional<Instant> since,
            int waiting,
            int withoutLeader,
            int underReplicated,
            String leaderBalance,
            String replicaBalance,
            List<Decision> decisions)
            implements ControllerReply {
        public Description {
            decisions = List.copyOf(decisions);
        }
    }

    /** For people: what was asked for, and what came of it and why. */
    record Decision(Instant at, long epoch, String request, String outcome) {}

    /**
     * Done, or what would be.
     *
     * @param before what each registered broker has, or is to have when what is under way is done
     * @param after the same when this is done as well
     */
    @SerialName("controller-reply.reassignment-plan")
    record MovePlan(
            List<ReplicaMove> moves,
            NavigableMap<Integer, ReplicaBalancer.Share> before,
            NavigableMap<Integer, ReplicaBalancer.Share> after,
            long metadataIndex)
            implements Plan {
        public MovePlan {
            moves = List.copyOf(moves);
        }

        @Override
        public MovePlan at(long index) {
            return new MovePlan(moves, before, after, index);
        }
    }

    // Not done, and never will be without a change.

    @SerialName("controller-reply.invalid-topic-name")
    record InvalidTopicName(String name, String problem) implements ControllerReply {}

    @SerialName("controller-reply.invalid-partitions")
    record InvalidPartitions(int partitions, int limit) implements ControllerReply {}

    /**
     * @param brokers that could have taken a replica
     */
    @SerialName("controller-reply.invalid-replication-factor")
    record InvalidReplicationFactor(int replicationFactor, int brokers) implements ControllerReply {}

    @SerialName("controller-reply.invalid-topic-settings")
    record InvalidTopicSettings(String problem) implements ControllerReply {}

    /** The brokers that were named for a topic's partitions cannot be had. */
    @SerialName("controller-reply.invalid-assignment")
    record InvalidAssignment(String problem) implements ControllerReply {}

    @SerialName("controller-reply.invalid-broker-settings")
    record InvalidBrokerSettings(String problem) implements ControllerReply {}

    @SerialName("controller-reply.invalid-request")
    record InvalidRequest(String problem) implements ControllerReply {}

    @SerialName("controller-reply.topic-exists")
    record TopicExists(String name) implements ControllerReply {}

    @SerialName("controller-reply.unknown-topic")
    record UnknownTopic(String name) implements ControllerReply {}

    @SerialName("controller-reply.unknown-partition")
    record UnknownPartition(String topic, int partition, int partitions) implements ControllerReply {}

    /** None of that id ever registered. */
    @SerialName("controller-reply.unknown-broker")
    record UnknownBroker(int brokerId) implements ControllerReply {}

    @SerialName("controller-reply.leader-not-transferred")
    record LeaderNotTransferred(String topic, int partition, int brokerId, TransferFailure why)
            implements ControllerReply {}

    /** It makes sense, and is not possible as things are. */
    @SerialName("controller-reply.rejected")
    record Refused(String problem) implements ControllerReply {}

    /** The voter change is not possible or not safe now. */
    @SerialName("controller-reply.voter-change-rejected")
    record VoterChangeRefused(String problem) implements ControllerReply {}

    @SerialName("controller-reply.wrong-cluster")
    record WrongCluster(String expected, String actual) implements ControllerReply {}

    /**
     * @param by where the broker is that uses this id
     */
    @SerialName("controller-reply.broker-id-taken")
    record BrokerIdTaken(int brokerId, String by) implements ControllerReply {}

    // Perhaps later.

    /** Surely not done: send it again. */
    @SerialName("controller-reply.unavailable")
    record Unavailable(String problem) implements ControllerReply {}

    /** Perhaps done, perhaps yet to be done. */
    @SerialName("controller-reply.outcome-unknown")
    record OutcomeUnknown() implements ControllerReply {}

    /** This controller does not have that request: it has answered it, or never got it. */
    @SerialName("controller-reply.no-such-request")
    record NoSuchRequest() implements ControllerReply {}
}
