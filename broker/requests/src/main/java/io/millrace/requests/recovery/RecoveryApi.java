package io.millrace.requests.recovery;

import io.millrace.coordinator.transaction.TransactionCoordinatorClient;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.MetadataReader;
import io.millrace.node.replicas.BrokerTiering;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.DeclareBrokerLostRequest;
import io.millrace.protocol.v1.DeclareBrokerLostResponse;
import io.millrace.protocol.v1.RecoverPartitionsRequest;
import io.millrace.protocol.v1.RecoverPartitionsResponse;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Semaphore;
import java.util.function.IntPredicate;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The operations that recover partitions from a lost majority. They require {@code ALTER} on the cluster, also for a dry
 * run. They can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED}, {@code BROKER_NOT_READY},
 * {@code CONTROLLER_UNAVAILABLE} or {@code OUTCOME_UNKNOWN}, and can be repeated after any error. Thread-safe.
 */
public final class RecoveryApi {
    private static final int PARTITIONS_MAX = 1_000;
    private static final long OFFSET_GAP_DEFAULT = 1_000_000_000;
    private static final Duration TIMEOUT = Duration.ofMinutes(2);

    /** The parts of the broker that a recovery uses. */
    public record Services(
            MetadataReader metadata,
            LeaderView leaders,
            IntPredicate alive,
            InspectionClient inspection,
            LogSurveyor surveyor,
            TransactionCoordinatorClient transactions,
            BrokerTiering tiering,
            LongSupplier monotonicMillis) {}

    private final AccessControl access;
    private final TopicLookup topics;
    private final ControllerClient controller;
    private final RequestTimeouts timeouts;
    private final Services services;

    /** A run blocks its own thread, so this broker has only one at a time. */
    private final Semaphore runs = new Semaphore(1);

    public RecoveryApi(
            AccessControl access,
            TopicLookup topics,
            ControllerClient controller,
            RequestTimeouts timeouts,
            Services services) {
        this.access = access;
        this.topics = topics;
        this.controller = controller;
        this.timeouts = timeouts;
        this.services = services;
    }

    /** Declares the data of a broker lost. Fails with {@code UNKNOWN_BROKER}, or {@code INVALID_REQUEST} if it runs. */
    public CompletionStage<DeclareBrokerLostResponse> declareBrokerLost(
            DeclareBrokerLostRequest request, RequestContext context) {
        access.require(context, Operation.ALTER, Resource.CLUSTER);
        return access.audited(
                context,
                Resource.CLUSTER,
                "declare-broker-lost",
                Map.of("brokerId", request.getBrokerId()),
                () -> controllerFor(context)
                        .declareLost(request.getBrokerId(), timeout(context))
                        .thenApply(done -> DeclareBrokerLostResponse.getDefaultInstance()));
    }

    /**
     * Recovers those of the named partitions that have lost their majority. Fails with {@code UNKNOWN_TOPIC},
     * {@code UNKNOWN_PARTITION}, {@code INVALID_REQUEST}, or {@code OVERLOADED} while this broker runs another recovery.
     */
    public CompletionStage<RecoverPartitionsResponse> recoverPartitions(
            RecoverPartitionsRequest request, RequestContext context) {
        access.require(context, Operation.ALTER, Resource.CLUSTER);
        Map<PartitionTarget, Long> partitions = validate(request);
        var options = new RecoveryPlanner.Options(
                request.getForce(),
                request.getAllowEmpty(),
                request.hasOffsetGap() ? request.getOffsetGap() : OFFSET_GAP_DEFAULT,
                request.getAfterRestore());
        Supplier<CompletionStage<RecoverPartitionsResponse>> run = () -> start(
                new RecoveryRun(services, controllerFor(context), options, timeout(context)),
                partitions,
                request.getDryRun());
        Map<String, ?> details = Map.of(
                "partitions",
                        partitions.keySet().stream()
                                .map(PartitionTarget::toString)
                                .toList(),
                "force", options.force(),
                "allowEmpty", options.allowEmpty(),
                "afterRestore", options.afterRestore(),
                "offsetGap", options.offsetGap());
        return request.getDryRun()
                ? run.get()
                : access.audited(context, Resource.CLUSTER, "recover-partitions", details, run);
    }

    /** Returns the partitions in the order of the request, each with its {@code min_end_offset}. */
    private Map<PartitionTarget, Long> validate(RecoverPartitionsRequest request) {

        if (request.getPartitionsCount() > PARTITIONS_MAX) {
            throw new RequestError.InvalidRequest(
                            "partitions",
                            "has " + request.getPartitionsCount() + " elements, but the limit is " + PARTITIONS_MAX
                                    + "; send several requests")
                    .asException();
        } else if (request.getOffsetGap() < 0 || request.getOffsetGap() > OffsetGaps.SIZE_MAX) {
            throw new RequestError.InvalidRequest(
                            "offset_gap",
                            "is " + request.getOffsetGap() + ", but must be from 0 to " + OffsetGaps.SIZE_MAX)
                    .asException();
        }
        Map<PartitionTarget, Long> partitions = new LinkedHashMap<>();
        for (RecoverPartitionsRequest.Partition named : request.getPartitionsList()) {
            PartitionTarget partition = topics.partition(topics.topic(named.getTopic()), named.getPartition());
            partitions.merge(partition, named.getMinEndOffset(), Math::max);
        }
        return partitions;
    }

    private CompletionStage<RecoverPartitionsResponse> start(
            RecoveryRun run, Map<PartitionTarget, Long> partitions, boolean dryRun) {
        if (!runs.tryAcquire()) {
            throw new RequestError.Overloaded("this broker is running another recovery", 0).asException();
        }
        return CompletableFuture.supplyAsync(
                () -> {
                    try {
                        return RecoverPartitionsResponse.newBuilder()
                                .addAllPartitions(run.run(partitions, dryRun))
                                .build();
                    } finally {
                        runs.release();
                    }
                },
                task -> Thread.ofPlatform().name("recovery").daemon().start(task));
    }

    private ControllerClient controllerFor(RequestContext context) {
        return controller.with(access.grant(context, Resource.CLUSTER, Operation.ALTER));
    }

    private Duration timeout(RequestContext context) {
        return Duration.ofMillis(timeouts.timeoutMillis(context, TIMEOUT));
    }
}
