package io.millrace.requests.admin;

import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.errors.ClusterError;
import io.millrace.node.cluster.membership.StopRisks;
import io.millrace.node.routing.LeaderView;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.CheckBrokerStopRequest;
import io.millrace.protocol.v1.CheckBrokerStopResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/** The check whether a broker may stop now. It uses only this broker's view, and wakes no partition. Thread-safe. */
public final class StopCheckApi {
    private static final int LISTED_MAX = 1_000;

    private final AccessControl access;
    private final TopicLookup topics;
    private final LeaderView leaders;
    private final BrokerLiveness liveness;
    private final IntPredicate suspected;

    public StopCheckApi(
            AccessControl access,
            TopicLookup topics,
            LeaderView leaders,
            BrokerLiveness liveness,
            IntPredicate suspected) {
        this.access = access;
        this.topics = topics;
        this.leaders = leaders;
        this.liveness = liveness;
        this.suspected = suspected;
    }

    /**
     * Requires {@code DESCRIBE} on the cluster. Fails with {@code UNKNOWN_BROKER}, {@code BROKER_NOT_READY},
     * {@code NOT_AUTHORIZED} or {@code SESSION_EXPIRED}.
     */
    public CompletionStage<CheckBrokerStopResponse> checkBrokerStop(
            CheckBrokerStopRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        ClusterMetadata metadata = topics.metadata();
        if (metadata.broker(request.getBrokerId()).isEmpty()) {
            throw new ClusterError.UnknownBroker(request.getBrokerId()).asException();
        }
        StopRisks risks = StopRisks.current(metadata, liveness, suspected, leaders);
        Map<Boolean, List<StopRisks.Risk>> byBlocking =
                risks.of(request.getBrokerId()).stream().collect(Collectors.partitioningBy(StopRisks.Risk::blocks));
        List<StopRisks.Risk> blockers = byBlocking.getOrDefault(true, List.of());
        List<StopRisks.Risk> warnings = byBlocking.getOrDefault(false, List.of());
        Predicate<String> visible = access.visibleTopics(context).or(MetadataReplica.TOPIC::equals);
        return CompletableFuture.completedFuture(CheckBrokerStopResponse.newBuilder()
                .setCanStop(blockers.isEmpty())
                .setBlockerCount(blockers.size())
                .addAllBlockers(list(blockers, visible))
                .setWarningCount(warnings.size())
                .addAllWarnings(list(warnings, visible))
                .build());
    }

    private static List<CheckBrokerStopResponse.Partition> list(List<StopRisks.Risk> risks, Predicate<String> visible) {
        return risks.stream()
                .filter(risk -> visible.test(risk.topic()))
                .limit(LISTED_MAX)
                .map(risk -> CheckBrokerStopResponse.Partition.newBuilder()
                        .setTopic(risk.topic())
                        .setPartition(risk.partition())
                        .setReason(risk.reason())
                        .build())
                .toList();
    }
}
