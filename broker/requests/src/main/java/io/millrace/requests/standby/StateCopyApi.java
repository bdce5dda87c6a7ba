package io.millrace.requests.standby;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static java.util.concurrent.CompletableFuture.completedFuture;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.coordinator.transaction.TransactionCoordinatorClient;
import io.millrace.errors.RequestError;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.MetadataReader;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.GroupTimeouts;
import io.millrace.protocol.v1.ImportStateResponse;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TakeCheckpointRequest;
import io.millrace.protocol.v1.TopicGaps;
import io.millrace.requests.group.GroupRequestValidator;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.route.RouteApi;
import io.millrace.requests.scheduler.SchedulerApi;
import io.millrace.requests.security.SecurityApi;
import io.millrace.requests.share.ShareBackend;
import io.millrace.requests.share.ShareBackupApi;
import java.time.Duration;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.stream.Stream;

/**
 * The operations of {@code backup.proto} that take checkpoints and copy their items. That file also lists their errors.
 * All require a super user. A copier calls them every second, so only imports and reads of credentials are audited.
 * Thread-safe.
 *
 * @param backend supplies what all operations need, not only those on share groups
 */
public record StateCopyApi(
        ShareBackend backend,
        MetadataReader reader,
        PartitionGateway gateway,
        ControllerClient controller,
        ShareBackupApi shares,
        RouteApi routes,
        SchedulerApi scheduler,
        SecurityApi security,
        TransactionCoordinatorClient transactions,
        LiveSettings settings) {
    private static final int IDS_MAX = 500;
    private static final int PAUSE_MILLIS_MAX = 30_000;
    private static final StateItem ABSENT = StateItem.getDefaultInstance();

    /** Returns how the state of a coordinator is copied, or empty if it has none that another cluster can use. */
    Optional<ItemTransfer> transferOf(CoordinatorKind kind) {
        return switch (kind) {
            case GROUPS -> Optional.of(new GroupTransfer(backend.topics()));
            case SHARES -> Optional.of(new ShareGroupTransfer(shares));
            case ROUTES -> Optional.of(new RouteTransfer(routes));
            case SCHEDULER -> Optional.of(new ScheduledTransfer(backend.topics(), scheduler));
            case SCHEMAS -> Optional.of(new RegistryTransfer());
            case TRANSACTIONS -> Optional.empty();
        };
    }

    public CompletionStage<Checkpoint> takeCheckpoint(TakeCheckpointRequest request, RequestContext caller) {
        return withLatestMetadata(caller, latest -> {
            check(
                    Integer.toUnsignedLong(request.getPauseMillis()) <= PAUSE_MILLIS_MAX,
                    "pause_millis",
                    "must be at most " + PAUSE_MILLIS_MAX);
            return new CheckpointTaker(this, request, caller, latest).take();
        });
    }

    public CompletionStage<StateItem> readState(StateItem request, RequestContext caller) {
        return withLatestMetadata(caller, latest -> {
            if (request.getKind() == StateItem.Kind.SECURITY) {
                var listing = StateItem.newBuilder().putVersions("", latest.appliedIndex());
                return request.hasName() ? security.exportAll(caller) : completedFuture(listing.build());
            }
            FencedCalls calls = callsFor(
                    request,
                    Fence.newBuilder().setMetadataIndex(latest.appliedIndex()).build(),
                    caller);
            ItemTransfer transfer = transferOf(calls.kind()).orElseThrow();
            return latest.topic(calls.kind().topic())
                    .map(topic -> request.hasName() || request.hasAfter()
                            ? read(calls, transfer, request)
                            : list(calls, topic, transfer))
                    .orElse(completedFuture(ABSENT));
        });
    }

    private static CompletionStage<StateItem> read(FencedCalls calls, ItemTransfer transfer, StateItem request) {
        if (transfer instanceof ShareGroupTransfer shareGroups) {
            return shareGroups.readAsOnePage(calls, request.getName());
        }
        return transfer.read(calls, request).thenApply(item -> {
            // Without an error, a caller could take a damaged item for a deleted one.
            check(item.getDamage().isEmpty(), "name", item.getDamage());
            return item;
        });
    }

    private static CompletionStage<StateItem> list(FencedCalls calls, TopicMetadata topic, ItemTransfer transfer) {
        var all = completedFuture(StateItem.newBuilder());
        for (int i = 0; i < topic.partitionCount(); i++) {
            all = all.thenCombine(calls.list(topic, i, transfer), StateItem.Builder::putAllVersions);
        }
        return all.thenApply(StateItem.Builder::build);
    }

    /** The role is checked against the latest metadata, so a paused copier cannot change a new primary. */
    public CompletionStage<StateItem> writeState(StateItem request, RequestContext caller) {
        return withLatestMetadata(caller, latest -> {
            check(caller.roleVersion() != 0 && !request.hasAfter(), "request", "must be a write by a standby's copier");
            return write(request, caller).thenApply(done -> ABSENT);
        });
    }

    public CompletionStage<ImportStateResponse> importGroupTimeouts(GroupTimeouts request, RequestContext caller) {
        return backend.access()
                .asSuperUser(caller, "import-group-timeouts", Map.of("group", request.getGroup()), () -> {
                    GroupRequestValidator.checkName("group", request.getGroup());
                    var item =
                            StateItem.newBuilder().setKind(StateItem.Kind.GROUP).setName(request.getGroup());
                    item.addEntriesBuilder().setGroupTimeouts(request);
                    return write(item.build(), caller).thenApply(done -> ImportStateResponse.getDefaultInstance());
                });
    }

    public CompletionStage<ImportStateResponse> importOffsetGaps(TopicGaps request, RequestContext caller) {
        return backend.access()
                .asSuperUser(
                        caller,
                        "import-offset-gaps",
                        Map.of("topic", request.getTopic()),
                        () -> withLatestMetadata(caller, latest -> {
                            backend.access().requireWritable(caller);
                            check(
                                    !request.getTopic().isEmpty() && !TopicName.isInternal(request.getTopic()),
                                    "topic",
                                    "must name a topic that is not internal");
                            Duration timeout =
                                    Duration.ofMillis(backend.timeouts().timeoutMillis(caller));
                            return controller
                                    .setOffsetGaps(request.getTopic(), request.getTopicId(), parse(request), timeout)
                                    .thenApply(done -> ImportStateResponse.getDefaultInstance());
                        }));
    }

    private static NavigableMap<Integer, OffsetGaps> parse(TopicGaps request) {
        try {
            return StandbyConversions.fromProto(request.getGapsList());
        } catch (IllegalArgumentException e) {
            throw new RequestError.InvalidRequest("gaps", String.valueOf(e.getMessage())).asException();
        }
    }

    private CompletionStage<?> write(StateItem request, RequestContext caller) {
        backend.access().requireWritable(caller);
        FencedCalls calls = callsFor(request, CommonMessages.fence(caller.roleVersion()), caller);
        return transferOf(calls.kind()).orElseThrow().write(calls, request);
    }

    private FencedCalls callsFor(StateItem request, Fence fence, RequestContext caller) {
        check(request.getIdsCount() <= IDS_MAX, "ids", "must have at most " + IDS_MAX + " elements");
        CoordinatorKind kind = Stream.of(CoordinatorKind.values())
                .filter(it -> transferOf(it)
                        .filter(transfer -> transfer.kind() == request.getKind())
                        .isPresent())
                .findFirst()
                .orElseThrow(() -> new RequestError.InvalidRequest("kind", "is not supported").asException());
        return new FencedCalls(this, kind, fence, caller, backend.deadline(caller));
    }

    private <T> CompletionStage<T> withLatestMetadata(
            RequestContext caller, Function<ClusterMetadata, CompletionStage<T>> operation) {
        backend.access().requireSuperUser(caller);
        var _ = backend.topics().metadata(); // fails if this broker is not ready
        return reader.read(backend.timeouts().timeoutMillis(caller)).thenComposeAsync(operation, backend.executor());
    }
}
