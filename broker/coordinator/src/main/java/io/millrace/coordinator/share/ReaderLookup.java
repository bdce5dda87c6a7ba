package io.millrace.coordinator.share;

import com.google.common.collect.Lists;
import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.format.FindReaders;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.ReaderPosition;
import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.SlowestReaders;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.TopicName;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BinaryOperator;
import java.util.function.Function;
import java.util.function.Supplier;

/**
 * The lookup of the slowest reader of partitions, among all consumer groups, share groups and routes. It sends one
 * request to each coordinator, however many groups and topics there are. Thread-safe.
 */
public final class ReaderLookup {
    /** A response with the longest names fits into one message between brokers. */
    private static final int QUERIES_MAX = 4_000;

    private static final BinaryOperator<ReaderPosition> SLOWER = BinaryOperator.minBy(
            Comparator.comparingLong(ReaderPosition::getOffset).thenComparing(ReaderPosition::getName));

    /** @param readers returns empty for a rejection */
    private record Coordinators<C extends Message, P>(
            String topic,
            CoordinatorClient<C, P> client,
            Function<FindReaders, C> command,
            Function<P, Optional<SlowestReaders>> readers) {
        CompletionStage<SlowestReaders> ask(
                TopicMetadata internal, int partition, FindReaders request, Fence fence, long deadlineMillis) {
            return client.send(internal, partition, command.apply(request), CommandKind.READ, fence, 0, deadlineMillis)
                    .thenApply(reply -> readers.apply(reply)
                            .orElseThrow(() -> new IllegalStateException("the coordinator of " + topic + "-" + partition
                                    + " is overloaded, or has a release that cannot list its readers")));
        }
    }

    private final Supplier<ClusterMetadata> metadata;
    private final PartitionGateway gateway;
    private final ControllerClient controller;
    private final List<Coordinators<?, ?>> kinds;

    public ReaderLookup(Supplier<ClusterMetadata> metadata, PartitionGateway gateway, ControllerClient controller) {
        this.metadata = metadata;
        this.gateway = gateway;
        this.controller = controller;
        this.kinds = List.of(
                coordinators(
                        TopicName.GROUPS,
                        GroupReply.parser(),
                        find -> GroupCommand.newBuilder().setFindReaders(find).build(),
                        reply -> Optional.of(reply.getReaders()).filter(it -> reply.hasReaders())),
                coordinators(
                        TopicName.SHARES,
                        ShareReply.parser(),
                        find -> ShareCommand.newBuilder().setFindReaders(find).build(),
                        reply -> Optional.of(reply.getReaders()).filter(it -> reply.hasReaders())),
                coordinators(
                        TopicName.ROUTES,
                        RouteReply.parser(),
                        find -> RouteCommand.newBuilder().setFindReaders(find).build(),
                        reply -> Optional.of(reply.getReaders()).filter(it -> reply.hasReaders())));
    }

    private <C extends Message, P> Coordinators<C, P> coordinators(
            String topic,
            Parser<P> replies,
            Function<FindReaders, C> command,
            Function<P, Optional<SlowestReaders>> readers) {
        return new Coordinators<>(
                topic, new CoordinatorClient<>(topic, replies, metadata, gateway, controller), command, readers);
    }

    /**
     * Returns the slowest reader of each partition that has one. The reads are linearizable, and see only committed
     * state. The stage fails unless every coordinator responds.
     *
     * @param logStarts the log start offset of each partition
     * @param known says which coordinators exist. Each responds only once it has applied this metadata.
     */
    public CompletionStage<Map<PartitionKey, ReaderPosition>> findSlowest(
            Map<PartitionKey, Long> logStarts, ClusterMetadata known, long timeoutMillis) {
        Map<PartitionKey, ReaderPosition> slowest = new ConcurrentHashMap<>();
        CompletionStage<Void> all = CompletableFuture.completedFuture(null);
        for (List<PartitionKey> batch : Lists.partition(List.copyOf(logStarts.keySet()), QUERIES_MAX)) {
            FindReaders.Builder request = FindReaders.newBuilder();
            batch.forEach(partition -> request.addQueriesBuilder()
                    .setPartition(CommonMessages.encode(partition))
                    .setLogStartOffset(logStarts.getOrDefault(partition, 0L)));
            all = all.thenCompose(done -> CompletableFuture.allOf(askAll(request.build(), known, timeoutMillis).stream()
                    .map(reply -> reply.thenAccept(found -> found.getReadersMap()
                                    .forEach((index, reader) -> slowest.merge(batch.get(index), reader, SLOWER)))
                            .toCompletableFuture())
                    .toArray(CompletableFuture<?>[]::new)));
        }
        return all.thenApply(done -> slowest);
    }

    private List<CompletionStage<SlowestReaders>> askAll(
            FindReaders request, ClusterMetadata known, long timeoutMillis) {
        Fence fence = Fence.newBuilder().setMetadataIndex(known.appliedIndex()).build();
        long deadline = gateway.nowMillis() + timeoutMillis;
        List<CompletionStage<SlowestReaders>> replies = new ArrayList<>();
        for (Coordinators<?, ?> kind : kinds) {
            known.topic(kind.topic()).ifPresent(topic -> {
                for (int partition = 0; partition < topic.partitionCount(); partition++) {
                    replies.add(kind.ask(topic, partition, request, fence, deadline));
                }
            });
        }
        return replies;
    }
}
