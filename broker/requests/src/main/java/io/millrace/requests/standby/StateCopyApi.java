package io.millrace.requests.standby;

import static io.millrace.requests.group.GroupRequestValidator.check;
import static java.util.concurrent.CompletableFuture.completedFuture;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.millrace.controller.config.CoordinatorCount;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.EncodedError;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.ListItems;
import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.SchedulerCommand;
import io.millrace.coordinator.format.SchedulerReply;
import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredOffset;
import io.millrace.coordinator.format.StoredSchedulerRecord.MessageIds;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.scheduler.ScheduledId;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.cluster.controller.MetadataReader;
import io.millrace.node.error.RequestError;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.route.RouteApi;
import io.millrace.requests.scheduler.SchedulerApi;
import io.millrace.requests.security.SecurityApi;
import io.millrace.requests.share.ShareBackend;
import io.millrace.requests.share.ShareBackupApi;
import java.util.List;
import java.util.Optional;
import java.util.UUID;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.function.UnaryOperator;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The operations {@code ReadState} and {@code WriteState} of {@code backup.proto}, which also lists their errors. They
 * use the formats of backups. Both require a super user. A copier calls them every few seconds, so only a read of the
 * credentials is audited. Thread-safe.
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
        SecurityApi security) {
    private static final int IDS_MAX = 500;
    private static final StateItem ABSENT = StateItem.getDefaultInstance();
    private static final Pattern SCHEMA_KEY = Pattern.compile("(?s)counter|subject/.*|id/(\\d{1,10})");

    public CompletionStage<StateItem> readState(StateItem request, RequestContext caller) {
        return withLatestMetadata(request, caller, latest -> {
            var fence = Fence.newBuilder().setMetadataIndex(latest.appliedIndex());
            if (request.getKind() == StateItem.Kind.SECURITY) {
                var listing = StateItem.newBuilder().putVersions("", latest.appliedIndex());
                return request.hasName() ? security.exportAll(caller) : completedFuture(listing.build());
            }
            Call call = new Call(request, fence.build(), caller);
            return latest.topic(call.topicName)
                    .map(topic -> request.hasName() || request.hasAfter() ? call.read() : call.list(topic))
                    .orElse(completedFuture(ABSENT));
        });
    }

    /** The role is checked against the latest metadata, so a paused copier cannot change a new primary. */
    public CompletionStage<StateItem> writeState(StateItem request, RequestContext caller) {
        return withLatestMetadata(request, caller, latest -> {
            check(caller.roleVersion() != 0 && !request.hasAfter(), "request", "must be a write by a standby's copier");
            backend.access().requireWritable(caller);
            return new Call(request, CommonMessages.fence(caller.roleVersion()), caller)
                    .write()
                    .thenApply(done -> ABSENT);
        });
    }

    private CompletionStage<StateItem> withLatestMetadata(
            StateItem request, RequestContext caller, Function<ClusterMetadata, CompletionStage<StateItem>> operation) {
        backend.access().requireSuperUser(caller);
        int level = backend.topics().metadata().featureLevel();
        check(level >= FeatureRange.STANDBY, "request", FeatureRange.needsLevel("a copy", FeatureRange.STANDBY, level));
        check(request.getIdsCount() <= IDS_MAX, "ids", "must have at most " + IDS_MAX + " elements");
        return reader.read(backend.timeouts().timeoutMillis(caller)).thenComposeAsync(operation, backend.executor());
    }

    private static StateItem itemOf(UnaryOperator<StateEntry.Builder> content) {
        return StateItem.newBuilder()
                .addEntries(content.apply(StateEntry.newBuilder()))
                .build();
    }

    /** One request to the coordinators of its kind. */
    private final class Call {
        private final StateItem request;
        private final String name;
        private final Fence fence;
        private final RequestContext caller;
        private final String topicName;

        Call(StateItem request, Fence fence, RequestContext caller) {
            this.request = request;
            this.name = request.getName();
            this.fence = fence;
            this.caller = caller;
            this.topicName = switch (request.getKind()) {
                case GROUP -> TopicName.GROUPS;
                case SHARE_GROUP -> TopicName.SHARES;
                case ROUTE -> TopicName.ROUTES;
                case SCHEDULED -> TopicName.SCHEDULER;
                case SCHEMAS -> TopicName.SCHEMAS;
                default -> throw new RequestError.InvalidRequest("kind", "is not supported").asException();
            };
        }

        /** Fails unless all coordinators respond, because the copier deletes what a listing lacks. */
        CompletionStage<StateItem> list(TopicMetadata topic) {
            var all = completedFuture(StateItem.newBuilder());
            for (int i = 0; i < topic.partitionCount(); i++) {
                var part = send(topic, i, ListItems.getDefaultInstance(), StateItem.parser());
                all = all.thenCombineAsync(part, this::addVersions, backend.executor());
            }
            return all.thenApply(StateItem.Builder::build);
        }

        private StateItem.Builder addVersions(StateItem.Builder all, StateItem part) {
            if (request.getKind() != StateItem.Kind.SCHEDULED) {
                return all.mergeFrom(part);
            }
            part.getVersionsMap().forEach((item, version) -> {
                ScheduledId page = ScheduledId.parse("name", item); // A coordinator knows only the id of the topic.
                backend.topics()
                        .topicWithId(Long.parseLong(page.topic()))
                        .ifPresent(topic -> all.putVersions(topic.name() + ":" + page.number(), version));
            });
            return all;
        }

        CompletionStage<StateItem> read() {
            return switch (request.getKind()) {
                case GROUP -> readOffsets();
                case SHARE_GROUP ->
                    send(ShareCommand.newBuilder().setReadCopy(true))
                            .thenApplyAsync(this::shareGroupOf, backend.executor());
                case ROUTE ->
                    findRoute().thenApply(found -> found.map(this::routeOf).orElse(ABSENT));
                case SCHEDULED -> readScheduled();
                default -> send(SchemaCommand.newBuilder().setReadCopy(request));
            };
        }

        CompletionStage<?> write() {
            StateEntry entry = request.getEntriesCount() == 0 ? StateEntry.getDefaultInstance() : request.getEntries(0);
            return switch (request.getKind()) {
                case GROUP -> writeOffsets(entry.getOffsets().getOffsetsList());
                case SHARE_GROUP -> {
                    var command =
                            ShareCommand.newBuilder().setNonce(UUID.randomUUID().toString());
                    yield send(
                            entry.hasShareGroup()
                                    ? command.setWriteCopy(shares.fromProto(entry.getShareGroup()))
                                    : command.setDeleteCopy(true));
                }
                case ROUTE ->
                    entry.hasRoute()
                            ? routes.creationOf(entry.getRoute().toBuilder()
                                            .setName(name)
                                            .build())
                                    .thenCompose(
                                            it -> send(RouteCommand.newBuilder().setCreate(it.setReplaces(true))))
                            : deleteRoute();
                case SCHEDULED ->
                    entry.hasScheduled()
                            ? scheduler.restoreAll(scheduledTopic(), entry.getScheduled(), caller)
                            : send(SchedulerCommand.newBuilder().setRemove(messageIds()));
                default -> send(SchemaCommand.newBuilder().setWriteCopy(request));
            };
        }

        private CompletionStage<StateItem> readOffsets() {
            var fetch = GroupCommand.FetchOffsets.newBuilder().setGroup(name);
            return send(GroupCommand.newBuilder().setFetchOffsets(fetch)).thenApply(reply -> {
                var commit = CommitOffsetsRequest.newBuilder().setGroup(name);
                for (StoredOffset offset : reply.getOffsets().getOffsetsList()) {
                    PartitionKey key = GroupMessages.partitionOf(offset);
                    String topic = reply.getOffsets().getTopicNamesOrDefault(key.topicId(), "");
                    if (OffsetAndMetadata.of(offset).isPosition() && !topic.isEmpty()) {
                        commit.addOffsetsBuilder()
                                .setTopic(topic)
                                .setPartition(key.partition())
                                .setOffset(offset.getOffset())
                                .setMetadata(offset.getMetadata());
                    }
                }
                return itemOf(entry -> entry.setOffsets(commit));
            });
        }

        private CompletionStage<?> writeOffsets(List<PartitionCommit> offsets) {
            GroupCommand.Builder command = GroupCommand.newBuilder().setDelete(name);
            check(offsets.isEmpty() || request.getRemovedOffsetsCount() == 0, "entries", "exclude removed_offsets");
            for (PartitionCommit offset : request.getRemovedOffsetsList()) {
                command.getDeleteOffsetsBuilder().setGroup(name).addPartitions(CommonMessages.encode(keyOf(offset)));
            }
            for (PartitionCommit offset : offsets) {
                var position = new OffsetAndMetadata(offset.getOffset(), offset.getMetadata());
                command.getCommitBuilder()
                        .setGroup(name)
                        .setAllowRewind(true)
                        .addOffsets(GroupMessages.partitionOffset(keyOf(offset), offset.getTopic(), position));
            }
            return send(command);
        }

        private PartitionKey keyOf(PartitionCommit offset) {
            TopicMetadata topic = backend.topics().topic(offset.getTopic());
            return backend.topics().partition(topic, offset.getPartition()).key();
        }

        private StateItem shareGroupOf(ShareReply reply) {
            var group = shares.toProto(reply.getExported().getState()).setGroup(name);
            return reply.hasExported() ? itemOf(entry -> entry.setShareGroup(group)) : ABSENT;
        }

        private CompletionStage<Optional<RouteReply.Summary>> findRoute() {
            return send(RouteCommand.newBuilder().setDescribe(RouteCommand.Describe.getDefaultInstance()))
                    .thenApply(
                            reply -> reply.getFound().getRoutesList().stream().findFirst());
        }

        /** Keeps only what an import stores, so that a route equals its copy. */
        private StateItem routeOf(RouteReply.Summary summary) {
            Route status = summary.getStatus();
            Route.Builder route =
                    RouteApi.toProto(summary.toBuilder().clearStatus().build()).toBuilder();
            route.setName(name).setState(status.getAccessDenied() ? Route.State.RUNNING : status.getState());
            status.getPartitionsList()
                    .forEach(it -> route.addPartitions(it.toBuilder().clearLag()));
            return itemOf(entry -> entry.setRoute(route));
        }

        private CompletionStage<RouteReply> deleteRoute() {
            var command = RouteCommand.newBuilder().setDelete(RouteCommand.Delete.getDefaultInstance());
            return findRoute()
                    .thenCompose(found -> found.isEmpty()
                            ? completedFuture(RouteReply.getDefaultInstance())
                            : send(command.setId(found.get().getDefinition().getId())));
        }

        private CompletionStage<StateItem> readScheduled() {
            var command = SchedulerCommand.newBuilder();
            if (request.getIdsCount() == 0) {
                return send(command.setReadPage(ScheduledId.parse("name", name).number()))
                        .thenApply(it ->
                                StateItem.newBuilder().addEncoded(it.getPage()).build());
            }
            return send(command.setFindAll(messageIds()))
                    .thenCompose(it ->
                            scheduler.export(scheduledTopic(), it.getFound().getEntriesList()))
                    .thenApply(messages -> itemOf(entry -> entry.setScheduled(messages)));
        }

        private TopicMetadata scheduledTopic() {
            return backend.topics().topic(ScheduledId.topicOf(name));
        }

        private MessageIds.Builder messageIds() {
            return MessageIds.newBuilder().setTopicId(scheduledTopic().id()).addAllIds(request.getIdsList());
        }

        private CompletionStage<GroupReply> send(GroupCommand.Builder command) {
            return ask(name, command, GroupReply.parser(), GroupReply::getRejected);
        }

        private CompletionStage<ShareReply> send(ShareCommand.Builder command) {
            return ask(name, command.setGroup(name), ShareReply.parser(), ShareReply::getRejected);
        }

        private CompletionStage<RouteReply> send(RouteCommand.Builder command) {
            return ask(name, command.setName(name), RouteReply.parser(), RouteReply::getRejected);
        }

        private CompletionStage<SchedulerReply> send(SchedulerCommand.Builder command) {
            TopicMetadata topic = scheduledTopic();
            return ask(
                    topic.name(), command.setTopicId(topic.id()), SchedulerReply.parser(), SchedulerReply::getRejected);
        }

        private CompletionStage<StateItem> send(SchemaCommand.Builder command) {
            Matcher key = SCHEMA_KEY.matcher(request.hasAfter() ? request.getAfter() : name);
            boolean isKey =
                    key.matches() && (key.group(1) == null || Long.parseLong(key.group(1)) <= Integer.MAX_VALUE);
            check(
                    isKey || (request.hasAfter() && request.getAfter().isEmpty()),
                    "name",
                    "is not a key of the registry");
            return ask(name, command, SchemaReply.parser(), SchemaReply::getRejected)
                    .thenApply(SchemaReply::getItem);
        }

        private <P> CompletionStage<P> send(TopicMetadata topic, int partition, Message command, Parser<P> replies) {
            CommandKind kind = fence.hasRoleVersion() ? CommandKind.WRITE : CommandKind.READ;
            return client(replies).send(topic, partition, command, kind, fence, 0, backend.deadline(caller));
        }

        private <P> CompletionStage<P> ask(
                String key, Message.Builder command, Parser<P> replies, Function<P, EncodedError> rejection) {
            int partitions = CoordinatorCount.TOPICS.contains(topicName) ? CoordinatorCount.DEFAULT : 1;
            return client(replies)
                    .ensureTopic(partitions, backend.timeouts().timeoutMillis(caller))
                    .thenCompose(it -> send(it, CoordinatorClient.partitionOf(key, it), command.build(), replies))
                    .thenApply(reply -> {
                        if (!rejection.apply(reply).getCbor().isEmpty()) {
                            throw CommonMessages.decode(rejection.apply(reply)).asException();
                        }
                        return reply;
                    });
        }

        private <P> CoordinatorClient<Message, P> client(Parser<P> replies) {
            return new CoordinatorClient<>(topicName, replies, backend.topics()::metadata, gateway, controller);
        }
    }
}
