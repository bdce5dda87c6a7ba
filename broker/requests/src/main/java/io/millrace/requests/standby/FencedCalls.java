package io.millrace.requests.standby;

import com.google.protobuf.Message;
import com.google.protobuf.Parser;
import io.millrace.controller.config.CoordinatorCount;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.EncodedError;
import io.millrace.coordinator.format.Fence;
import io.millrace.coordinator.format.ListItems;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.CoordinatorClient;
import io.millrace.coordinator.runtime.CoordinatorClient.CommandKind;
import io.millrace.coordinator.runtime.CoordinatorKind;
import io.millrace.protocol.v1.StateItem;
import io.millrace.requests.request.RequestContext;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;

/**
 * The calls of one request to one kind of coordinator. Thread-safe.
 *
 * @param fence makes a read linearizable, or ties a write to the copier's version of the role
 * @param deadlineMillis a time on the gateway's clock
 */
record FencedCalls(StateCopyApi api, CoordinatorKind kind, Fence fence, RequestContext caller, long deadlineMillis) {
    /** Returns the versions of the items of one coordinator, by their public names. */
    CompletionStage<SortedMap<String, Long>> list(TopicMetadata topic, int partition, ItemTransfer transfer) {
        return send(topic, partition, ListItems.getDefaultInstance(), StateItem.parser())
                .thenApply(listing -> {
                    SortedMap<String, Long> versions = new TreeMap<>();
                    listing.getVersionsMap()
                            .forEach((name, version) ->
                                    transfer.publicName(name).ifPresent(it -> versions.put(it, version)));
                    return versions;
                });
    }

    /** Sends a command to the coordinator of a key. The reply can be a rejection. */
    <P> CompletionStage<P> send(String key, Message.Builder command, Parser<P> replies) {
        int partitions = CoordinatorCount.TOPICS.contains(kind.topic()) ? CoordinatorCount.DEFAULT : 1;
        return client(replies)
                .ensureTopic(
                        partitions, Math.max(1, deadlineMillis - api.gateway().nowMillis()))
                .thenCompose(topic -> send(topic, CoordinatorClient.partitionOf(key, topic), command.build(), replies));
    }

    /** Like the other overload, but a rejection fails the stage. */
    <P> CompletionStage<P> send(
            String key, Message.Builder command, Parser<P> replies, Function<P, EncodedError> rejection) {
        return send(key, command, replies).thenApply(reply -> {
            if (!rejection.apply(reply).getCbor().isEmpty()) {
                throw CommonMessages.decode(rejection.apply(reply)).asException();
            }
            return reply;
        });
    }

    private <P> CompletionStage<P> send(TopicMetadata topic, int partition, Message command, Parser<P> replies) {
        CommandKind access = fence.hasMetadataIndex() ? CommandKind.READ : CommandKind.WRITE;
        return client(replies)
                .send(topic, partition, command, access, fence, 0, deadlineMillis)
                .thenApplyAsync(reply -> reply, api.backend().executor()); // A large reply must not hold up the router.
    }

    private <P> CoordinatorClient<Message, P> client(Parser<P> replies) {
        return new CoordinatorClient<>(
                kind.topic(), replies, api.backend().topics()::metadata, api.gateway(), api.controller());
    }
}
