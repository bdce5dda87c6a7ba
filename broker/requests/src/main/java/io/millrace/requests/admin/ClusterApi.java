package io.millrace.requests.admin;

import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.config.DiskReserve;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.storage.DiskReport;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.Version;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.GetHealthRequest;
import io.millrace.protocol.v1.GetHealthResponse;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.GetMetadataResponse;
import io.millrace.protocol.v1.Problem;
import io.millrace.requests.health.HealthReport;
import io.millrace.requests.health.HealthService;
import io.millrace.requests.metadata.MetadataConversions;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.IntPredicate;

/**
 * The operations that report the cluster metadata and this broker's health. They do not need the controller.
 *
 * <p>Both methods can fail with {@code NOT_AUTHORIZED} or {@code SESSION_EXPIRED}.
 */
public final class ClusterApi {
    private final AccessControl access;
    private final TopicLookup topics;
    private final LeaderView leaders;
    private final IntPredicate alive;
    private final HealthService health;
    private final DiskReserve reserve;
    private final DiskReport disk;

    public ClusterApi(
            AccessControl access,
            TopicLookup topics,
            LeaderView leaders,
            IntPredicate alive,
            HealthService health,
            DiskReserve reserve,
            DiskReport disk) {
        this.access = access;
        this.topics = topics;
        this.leaders = leaders;
        this.alive = alive;
        this.health = health;
        this.reserve = reserve;
        this.disk = disk;
    }

    /**
     * Returns the brokers that have the caller's listener, and the requested topics with their leaders. Requires
     * {@code DESCRIBE} on each requested topic. A request without topics returns all that the caller may describe,
     * except internal ones. Fails with {@code UNKNOWN_TOPIC} or {@code BROKER_NOT_READY}.
     */
    public CompletionStage<GetMetadataResponse> getMetadata(GetMetadataRequest request, RequestContext context) {
        access.requireTopics(context, Operation.DESCRIBE, request.getTopicsList().stream());
        ClusterMetadata known = topics.metadata();
        GetMetadataResponse.Builder response = GetMetadataResponse.newBuilder();
        known.clusterId().ifPresent(response::setClusterId);
        known.controllerId().ifPresent(response::setControllerId);
        for (BrokerRegistration broker : known.brokers().values()) {
            if (broker.endpoint(context.listener()).isPresent()) {
                var described = MetadataConversions.broker(broker, alive.test(broker.brokerId()), context.listener());
                if (!broker.listeners().isEmpty() && access.allows(context, Operation.DESCRIBE, Resource.CLUSTER)) {
                    broker.listeners()
                            .forEach(listener -> described.addListeners(MetadataConversions.listener(listener)));
                }
                response.addBrokers(described);
            }
        }
        List<TopicMetadata> requested = request.getTopicsCount() == 0
                ? known.topics().values().stream()
                        .filter(topic -> !TopicName.isInternal(topic.name()))
                        .filter(topic -> access.allows(context, Operation.DESCRIBE, Resource.topic(topic.name())))
                        .toList()
                : request.getTopicsList().stream().distinct().map(topics::topic).toList();
        requested.forEach(topic -> response.addTopics(MetadataConversions.topic(topic, leaders)));
        return CompletableFuture.completedFuture(response.build());
    }

    /**
     * Runs a health check, which takes up to about two seconds. The report names only the topics that the caller may
     * describe. Requires {@code DESCRIBE} on the cluster.
     */
    public CompletionStage<GetHealthResponse> getHealth(GetHealthRequest request, RequestContext context) {
        access.require(context, Operation.DESCRIBE, Resource.CLUSTER);
        return health.check()
                .thenApply(report ->
                        toResponse(report.restrictedTo(access.visibleTopics(context), access.visibleGroups(context))));
    }

    private GetHealthResponse toResponse(HealthReport report) {
        GetHealthResponse.Builder response = GetHealthResponse.newBuilder()
                .setBrokerId(report.brokerId())
                .setStatus(GetHealthResponse.Status.valueOf(report.status().name()))
                .setTimeMillis(System.currentTimeMillis())
                .setLeaders(report.statistics().leaders())
                .setReplicas(report.statistics().replicas())
                .setUnderReplicated(report.statistics().underReplicated())
                .setLagEntriesMax(report.statistics().lagEntriesMax())
                .setDiskFreeBytes(disk.state().freeBytes())
                .setDiskReserveBytes(reserve.bytes())
                .setVersion(Version.TEXT);
        report.problems().forEach(group -> response.addProblems(problem(group)));
        return response.build();
    }

    /** Converts one problem of a health report to its message. */
    public static Problem problem(HealthReport.Group group) {
        Problem.Builder problem = Problem.newBuilder()
                .setName(group.problem().name())
                .setSeverity(GetHealthResponse.Status.valueOf(group.severity().name()))
                .setCount(group.count())
                .setSinceMillis(group.since().toEpochMilli())
                .setRemedy(group.remedy());
        group.affected()
                .forEach(one -> problem.addAffectedBuilder()
                        .setSubject(one.subject())
                        .setDetail(one.detail())
                        .setSinceMillis(one.since().toEpochMilli()));
        return problem.build();
    }
}
