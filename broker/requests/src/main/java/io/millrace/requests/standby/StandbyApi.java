package io.millrace.requests.standby;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.MetadataReader;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.DescribeStandbyRequest;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.ReportProgressResponse;
import io.millrace.protocol.v1.SealPartitionsRequest;
import io.millrace.protocol.v1.SealPartitionsResponse;
import io.millrace.protocol.v1.StandbyRole;
import io.millrace.requests.health.CopierReports;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.time.Duration;
import java.util.Map;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/** The operations of {@code standby.proto}, which also lists their errors. Thread-safe. */
public final class StandbyApi {
    private static final int SEALS_MAX = 256;

    private final AccessControl access;
    private final TopicLookup topics;
    private final MetadataReader reader;
    private final ControllerClient controller;
    private final PartitionGateway gateway;
    private final CopierReports reports;
    private final RequestTimeouts timeouts;

    public StandbyApi(
            AccessControl access,
            TopicLookup topics,
            MetadataReader reader,
            ControllerClient controller,
            PartitionGateway gateway,
            CopierReports reports,
            RequestTimeouts timeouts) {
        this.access = access;
        this.topics = topics;
        this.reader = reader;
        this.controller = controller;
        this.gateway = gateway;
        this.reports = reports;
        this.timeouts = timeouts;
    }

    /** Requires {@code DESCRIBE} on the cluster. Only a super user gets the report's partitions and problems. */
    public CompletionStage<DescribeStandbyResponse> describeStandby(
            DescribeStandbyRequest request, RequestContext caller) {
        access.require(caller, Operation.DESCRIBE, Resource.CLUSTER);
        if (request.getIncludeTopics()) {
            access.requireSuperUser(caller); // A switch must not rely on a partial list.
        }
        ClusterMetadata local = topics.metadata();
        return request.getLinearizable()
                ? reader.read(timeouts.timeoutMillis(caller)).thenApply(latest -> describe(latest, request, caller))
                : CompletableFuture.completedFuture(describe(local, request, caller));
    }

    private DescribeStandbyResponse describe(
            ClusterMetadata metadata, DescribeStandbyRequest request, RequestContext caller) {
        var response = DescribeStandbyResponse.newBuilder()
                .setClusterId(metadata.clusterId().orElse(""))
                .setRole(StandbyConversions.toProto(metadata.role()))
                .setReportAgeMillis(reports.ageMillis())
                .setMetadataIndex(metadata.appliedIndex());
        reports.latest(metadata.role()).map(StandbyConversions::toProto).ifPresent(response::setProgress);
        if (response.hasProgress() && !access.isSuperUser(caller)) {
            response.getProgressBuilder().clearPartitions().clearProblems();
        }
        if (request.getIncludeTopics()) {
            metadata.topics().values().stream()
                    .filter(topic -> !topic.hasInternalName())
                    .forEach(topic -> response.addTopicsBuilder()
                            .setName(topic.name())
                            .setId(topic.id())
                            .setUuid(topic.uuid().toString())
                            .setPartitions(topic.partitionCount()));
        }
        return response.build();
    }

    /** Completes when the new role is committed. Requires a super user. */
    public CompletionStage<StandbyRole> changeRole(StandbyRole request, RequestContext caller) {
        var details = Map.of(
                "role",
                request.getKind().name(),
                "epoch",
                request.getEpoch(),
                "version",
                request.getVersion(),
                "peer",
                request.getPeerClusterId(),
                "offsetGap",
                request.getOffsetGap());
        return access.asSuperUser(caller, "change-role", details, () -> {
            var _ = topics.metadata(); // fails if this broker is not ready
            ClusterRole next = parse(() -> StandbyConversions.fromProto(request));
            long millis = timeouts.timeoutMillis(caller);
            return controller
                    .with(access.grant(caller, Resource.CLUSTER, Operation.ALTER))
                    .changeRole(next, Duration.ofMillis(millis))
                    .thenApply(changed -> {
                        if (!changed) {
                            throw new ClusterError.RoleChanged(
                                            topics.metadata().role().version())
                                    .asException();
                        }
                        return request;
                    });
        });
    }

    /** Completes when all seals are committed. Requires a super user. */
    public CompletionStage<SealPartitionsResponse> sealPartitions(
            SealPartitionsRequest request, RequestContext caller) {
        var details = Map.of("version", request.getRoleVersion(), "partitions", request.getPartitionsCount());
        Supplier<CompletionStage<SealPartitionsResponse>> work = () -> {
            ClusterRole role = access.requireRoleVersion(caller, request.getRoleVersion());
            check(!role.acceptsWrites(), "cannot be sealed in a primary");
            check(request.getPartitionsCount() <= SEALS_MAX, "must have at most " + SEALS_MAX + " elements");
            request.getPartitionsList().forEach(target -> validate(target, role.kind()));
            long deadline = gateway.nowMillis() + timeouts.timeoutMillis(caller);
            var response = CompletableFuture.completedFuture(SealPartitionsResponse.newBuilder());
            for (SealPartitionsRequest.Target target : request.getPartitionsList()) {
                var seal = new PartitionRequest.SealPartition(
                        role.version(),
                        target.getDiscardFrom(),
                        target.getSkipTo(),
                        target.getDiscardedList().stream()
                                .map(it -> new DiscardedRange(it.getFrom(), it.getUntil(), it.getProducerId()))
                                .toList(),
                        target.hasCheckpointOffset()
                                ? OptionalLong.of(target.getCheckpointOffset())
                                : OptionalLong.empty());
                var partition = topics.partition(topics.topic(target.getTopic()), target.getPartition());
                var reply =
                        gateway.as(Owner.NONE).send(partition, seal, deadline).response();
                response = response.thenCombine(
                        reply, (all, one) -> all.addPartitions(bounds((PartitionReply.Offsets) one)));
            }
            return response.thenApply(SealPartitionsResponse.Builder::build);
        };
        // The copier moves the checkpoint offsets every few seconds, and can neither skip nor discard anything.
        access.requireSuperUser(caller);
        return topics.metadata().role().kind() == ClusterRole.Kind.STANDBY
                ? work.get()
                : access.asSuperUser(caller, "seal-partitions", details, work);
    }

    private void validate(SealPartitionsRequest.Target target, ClusterRole.Kind kind) {
        check(
                target.getDiscardedList().stream().allMatch(it -> it.getUntil() <= target.getSkipTo()),
                "can discard records only below skip_to");
        check(!TopicName.isInternal(target.getTopic()), "must not belong to an internal topic");
        check(target.getSkipTo() >= 0 && target.getDiscardFrom() >= 0, "must not have negative offsets");
        if (kind != ClusterRole.Kind.FAILING_BACK) {
            check(target.getDiscardFrom() >= target.getSkipTo(), "can discard records only during a failback");
            check(
                    target.getSkipTo() == 0 || kind == ClusterRole.Kind.PROMOTING,
                    "can skip offsets only during a switch");
        }
    }

    private static SealPartitionsResponse.Bounds.Builder bounds(PartitionReply.Offsets offsets) {
        return SealPartitionsResponse.Bounds.newBuilder()
                .setStart(offsets.logStartOffset())
                .setLastStable(offsets.lastStableOffset())
                .setHighWatermark(offsets.highWatermark());
    }

    /** Requires a super user. It arrives every second, so it is not audited. */
    public CompletionStage<ReportProgressResponse> reportProgress(CopierProgress request, RequestContext caller) {
        ClusterRole role = access.requireRoleVersion(caller, request.getRoleVersion());
        reports.add(role, parse(() -> StandbyConversions.fromProto(request)));
        return CompletableFuture.completedFuture(ReportProgressResponse.getDefaultInstance());
    }

    private static <T> T parse(Supplier<T> conversion) {
        try {
            return conversion.get();
        } catch (IllegalArgumentException e) {
            throw new RequestError.InvalidRequest("request", "has an unknown role or an invalid partition")
                    .asException();
        }
    }

    private static void check(boolean holds, String problem) {
        if (!holds) {
            throw new RequestError.InvalidRequest("partitions", problem).asException();
        }
    }
}
