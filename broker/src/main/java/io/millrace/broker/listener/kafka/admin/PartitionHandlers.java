package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ClusterError;
import io.millrace.errors.PartitionError;
import io.millrace.errors.RequestError;
import io.millrace.errors.SecurityError;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.ListReassignmentsRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.ReassignmentPlan;
import io.millrace.requests.Apis;
import io.millrace.requests.admin.ClusterAdminApi;
import io.millrace.requests.inspection.InspectionApi;
import io.millrace.requests.request.NamedPartition;
import io.millrace.requests.request.RequestContext;
import io.millrace.shaded.kafka.common.ElectionType;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsRequestData;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsResponseData;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsResponseData.ReassignablePartitionResponse;
import io.millrace.shaded.kafka.common.message.AlterPartitionReassignmentsResponseData.ReassignableTopicResponse;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsRequestData;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsRequestData.DescribableLogDirTopic;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsResponseData;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsPartition;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsResult;
import io.millrace.shaded.kafka.common.message.DescribeLogDirsResponseData.DescribeLogDirsTopic;
import io.millrace.shaded.kafka.common.message.ElectLeadersRequestData;
import io.millrace.shaded.kafka.common.message.ElectLeadersRequestData.TopicPartitions;
import io.millrace.shaded.kafka.common.message.ElectLeadersResponseData;
import io.millrace.shaded.kafka.common.message.ElectLeadersResponseData.PartitionResult;
import io.millrace.shaded.kafka.common.message.ElectLeadersResponseData.ReplicaElectionResult;
import io.millrace.shaded.kafka.common.message.ListPartitionReassignmentsRequestData;
import io.millrace.shaded.kafka.common.message.ListPartitionReassignmentsRequestData.ListPartitionReassignmentsTopics;
import io.millrace.shaded.kafka.common.message.ListPartitionReassignmentsResponseData;
import io.millrace.shaded.kafka.common.message.ListPartitionReassignmentsResponseData.OngoingPartitionReassignment;
import io.millrace.shaded.kafka.common.message.ListPartitionReassignmentsResponseData.OngoingTopicReassignment;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The handlers of DescribeLogDirs, ElectLeaders, AlterPartitionReassignments and ListPartitionReassignments. */
final class PartitionHandlers {
    /** A requested reassignment. Its replicas are null for a cancellation. */
    private record Target(
            String topic, int partition, @Nullable List<Integer> replicas) {}

    private final ClusterAdminApi admin;
    private final InspectionApi inspection;

    PartitionHandlers(Apis apis) {
        this.admin = apis.clusterAdmin();
        this.inspection = apis.inspection();
    }

    CompletionStage<DescribeLogDirsResponseData> describeLogDirs(
            DescribeLogDirsRequestData data, KafkaRequest request) {
        Predicate<NamedPartition> selected = data.topics() == null
                ? any -> true
                : PartitionEntries.of(data.topics(), DescribableLogDirTopic::topic, DescribableLogDirTopic::partitions)
                        ::contains;
        return inspection
                .localReplicas(
                        (topic, partition) -> selected.test(new NamedPartition(topic, partition)), request.context())
                .thenApply(local -> new DescribeLogDirsResponseData()
                        .setResults(List.of(new DescribeLogDirsResult()
                                .setLogDir(local.directory().toString())
                                .setTotalBytes(local.totalBytes())
                                .setUsableBytes(local.freeBytes())
                                .setIsCordoned(local.draining())
                                .setTopics(PartitionEntries.byTopic(
                                        local.replicas().stream()
                                                .map(PartitionHandlers::replica)
                                                .toList(),
                                        (name, partitions) -> new DescribeLogDirsTopic()
                                                .setName(name)
                                                .setPartitions(partitions))))));
    }

    private static Map.Entry<String, DescribeLogDirsPartition> replica(InspectionApi.LocalReplica status) {
        return Map.entry(
                status.topic(),
                new DescribeLogDirsPartition()
                        .setPartitionIndex(status.partition())
                        .setPartitionSize(status.sizeBytes())
                        .setOffsetLag(status.offsetLag()));
    }

    CompletionStage<ElectLeadersResponseData> electLeaders(ElectLeadersRequestData data, KafkaRequest request) {
        Collection<NamedPartition> partitions = data.topicPartitions() == null
                ? admin.partitionsWithoutPreferredLeader(request.context()).stream()
                        .map(one -> new NamedPartition(one.topic(), one.partition()))
                        .toList()
                : PartitionEntries.of(data.topicPartitions(), TopicPartitions::topic, TopicPartitions::partitions);
        return new EntryRunner(request, data.timeoutMs())
                .change(
                        partitions,
                        (entry, context) -> elect(entry, data.electionType(), context),
                        PartitionHandlers::elected)
                .thenApply(results -> new ElectLeadersResponseData()
                        .setReplicaElectionResults(PartitionEntries.byTopic(
                                results,
                                (name, elected) -> new ReplicaElectionResult()
                                        .setTopic(name)
                                        .setPartitionResult(elected))));
    }

    private CompletionStage<Void> elect(NamedPartition entry, byte type, RequestContext context) {
        // The other type is an unclean election. Raft has none, because a leader must have every committed entry.
        if (type != ElectionType.PREFERRED.value) {
            throw admin.hasLeader(entry.topic(), entry.partition(), context)
                    ? new Refusal(Errors.ELECTION_NOT_NEEDED, "The partition has a leader.")
                    : new Refusal(
                            Errors.ELIGIBLE_LEADERS_NOT_AVAILABLE,
                            "An unclean election could lose acknowledged records. Restart a majority of the replicas.");
        }
        return admin.electPreferredLeader(entry.topic(), entry.partition(), context)
                .thenAccept(transferred -> {
                    if (!transferred) {
                        throw new Refusal(Errors.ELECTION_NOT_NEEDED, "The preferred replica is already the leader.");
                    }
                });
    }

    private static Map.Entry<String, PartitionResult> elected(NamedPartition entry, EntryError error) {
        // The preferred replica can become the leader between the API's check and the transfer.
        boolean alreadyLeads =
                error.cause() instanceof ClusterError.LeaderNotTransferred failed && failed.alreadyLeader();
        EntryError mapped = alreadyLeads
                ? error.mapping(ClusterError.LeaderNotTransferred.class, Errors.ELECTION_NOT_NEEDED)
                : error.mapping(PartitionError.NoLeader.class, Errors.PREFERRED_LEADER_NOT_AVAILABLE);
        return Map.entry(
                entry.topic(),
                new PartitionResult()
                        .setPartitionId(entry.partition())
                        .setErrorCode(mapped.code())
                        .setErrorMessage(mapped.message()));
    }

    /**
     * Submits all targets as one change. The controller rejects a change as a whole, so after a rejection the targets
     * are submitted one by one, and only the invalid ones fail.
     */
    CompletionStage<AlterPartitionReassignmentsResponseData> alterReassignments(
            AlterPartitionReassignmentsRequestData data, KafkaRequest request) {
        List<Target> targets = data.topics().stream()
                .flatMap(topic -> topic.partitions().stream()
                        .map(one -> new Target(topic.name(), one.partitionIndex(), one.replicas())))
                .toList();
        boolean mayResize = data.allowReplicationFactorChange();
        EntryRunner runner = new EntryRunner(request, data.timeoutMs());
        return runner.one(
                        targets,
                        (all, context) -> reassign(all, mayResize, context).thenApply(plan -> EntryError.NONE),
                        (all, error) -> error)
                .thenCompose(outcome -> targets.size() > 1 && isRejection(outcome)
                        ? runner.change(
                                targets,
                                (one, context) -> reassign(List.of(one), mayResize, context),
                                PartitionHandlers::reassigned)
                        : CompletableFuture.completedFuture(targets.stream()
                                .map(one -> reassigned(one, outcome))
                                .toList()))
                .thenApply(results -> new AlterPartitionReassignmentsResponseData()
                        .setAllowReplicationFactorChange(mayResize)
                        .setErrorMessage(null)
                        .setResponses(PartitionEntries.byTopic(
                                results,
                                (name, partitions) -> new ReassignableTopicResponse()
                                        .setName(name)
                                        .setPartitions(partitions))));
    }

    /** Returns whether single targets may be at fault. The excluded errors would only repeat for each target. */
    private static boolean isRejection(EntryError outcome) {
        return outcome.error() != Errors.NONE
                && !(outcome.cause() instanceof SecurityError.NotAuthorized
                        || outcome.cause() instanceof RequestError.OutcomeUnknown
                        || outcome.cause() instanceof ClusterError.ControllerUnavailable);
    }

    private CompletionStage<ReassignmentPlan> reassign(
            List<Target> targets, boolean mayResize, RequestContext context) {
        ReassignPartitionsRequest.Builder change =
                ReassignPartitionsRequest.newBuilder().setReplace(true);
        for (Target target : targets) {
            if (target.replicas() != null && target.replicas().isEmpty()) {
                throw new Refusal(
                        Errors.INVALID_REPLICA_ASSIGNMENT, "The list of replicas is empty. Name at least one broker.");
            }
            if (target.topic().length() > TopicName.LENGTH_MAX) {
                // The API repeats the name for each partition, so a long one would multiply the size of the request.
                throw new Refusal(
                        Errors.UNKNOWN_TOPIC_OR_PARTITION,
                        "The topic name has " + target.topic().length() + " characters; the limit is "
                                + TopicName.LENGTH_MAX + ".");
            }
            change.addPartitionsBuilder()
                    .setTopic(target.topic())
                    .setPartition(target.partition())
                    .addAllBrokers(Objects.requireNonNullElse(target.replicas(), List.of()));
        }
        ReassignPartitionsRequest real = change.build();
        if (mayResize || targets.stream().allMatch(target -> target.replicas() == null)) {
            return admin.reassignPartitions(real, context);
        }
        // The API has no option to keep the replication factor, so a dry run checks it. The two calls are not atomic.
        return admin.reassignPartitions(change.setDryRun(true).build(), context).thenCompose(plan -> {
            if (plan.getMovesList().stream().anyMatch(move -> move.getFromCount() != move.getToCount())) {
                throw new Refusal(
                        Errors.INVALID_REPLICATION_FACTOR,
                        "The reassignment changes the replication factor, which the request does not allow.");
            }
            return admin.reassignPartitions(real, context);
        });
    }

    private static Map.Entry<String, ReassignablePartitionResponse> reassigned(Target target, EntryError error) {
        EntryError mapped = target.replicas() == null
                ? error.mapping(ClusterError.ReassignmentRefused.class, Errors.NO_REASSIGNMENT_IN_PROGRESS)
                : error;
        return Map.entry(
                target.topic(),
                new ReassignablePartitionResponse()
                        .setPartitionIndex(target.partition())
                        .setErrorCode(mapped.code())
                        .setErrorMessage(mapped.message()));
    }

    CompletionStage<ListPartitionReassignmentsResponseData> listReassignments(
            ListPartitionReassignmentsRequestData data, KafkaRequest request) {
        Predicate<NamedPartition> selected = data.topics() == null
                ? any -> true
                : PartitionEntries.of(
                        data.topics(),
                        ListPartitionReassignmentsTopics::name,
                        ListPartitionReassignmentsTopics::partitionIndexes)::contains;
        return admin.listReassignments(ListReassignmentsRequest.getDefaultInstance(), request.context())
                .thenApply(listed -> listed.getReassignmentsList().stream()
                        .filter(one -> selected.test(new NamedPartition(one.getTopic(), one.getPartition())))
                        .map(one -> Map.entry(one.getTopic(), ongoing(one)))
                        .toList())
                .thenApply(results -> new ListPartitionReassignmentsResponseData()
                        .setErrorMessage(null)
                        .setTopics(PartitionEntries.byTopic(
                                results,
                                (name, partitions) -> new OngoingTopicReassignment()
                                        .setName(name)
                                        .setPartitions(partitions))));
    }

    /** As in Kafka, the replicas are the target followed by the ones that are being removed. */
    static OngoingPartitionReassignment ongoing(Reassignment reassignment) {
        List<Integer> current = reassignment.getReplicasList();
        List<Integer> target = reassignment.getTargetList();
        return new OngoingPartitionReassignment()
                .setPartitionIndex(reassignment.getPartition())
                .setReplicas(Stream.concat(target.stream(), current.stream())
                        .distinct()
                        .toList())
                .setAddingReplicas(target.stream()
                        .filter(broker -> !current.contains(broker))
                        .toList())
                .setRemovingReplicas(current.stream()
                        .filter(broker -> !target.contains(broker))
                        .toList());
    }
}
