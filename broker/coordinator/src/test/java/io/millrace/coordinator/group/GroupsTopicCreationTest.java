package io.millrace.coordinator.group;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import com.typesafe.config.ConfigFactory;
import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MemberDecisions;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.state.GroupFixtures;
import io.millrace.coordinator.group.state.GroupStateMachine;
import io.millrace.errors.ApiException;
import io.millrace.errors.GroupError;
import io.millrace.errors.RequestError;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.routing.RequestRouter;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.standby.ClusterRole;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the creation of the groups topic on first use, possibly by several concurrent requests. */
class GroupsTopicCreationTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));
    private static final long TIMEOUT_MILLIS = 60_000;
    private static final TopicMetadata TOPIC =
            new TopicMetadata(TopicName.GROUPS, 1, new UUID(0, 1), 1, List.of(List.of(1)));

    private final TestProbe<ControllerCommand> controller = KIT.createTestProbe();
    private final TestProbe<RequestRouter.Command> router = KIT.createTestProbe();
    private volatile ClusterMetadata metadata = metadataWith(new TreeMap<>());
    private final GroupCoordinatorClient groups = new GroupCoordinatorClient(
            () -> metadata,
            new PartitionGateway(List.of(router.ref()), () -> 0, () -> Long.MAX_VALUE, () -> 100, RequestListener.NONE)
                    .as(Owner.NONE),
            new ControllerClient(KIT.system(), controller.ref(), () -> metadata.appliedIndex()),
            new GroupStateMachine.Limits(100, 1_000, 2_000),
            new MemoryPool("pool", 1 << 20));

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    private static ClusterMetadata metadataWith(NavigableMap<String, TopicMetadata> topics) {
        return new ClusterMetadata(
                Optional.of("cluster"),
                1,
                OptionalInt.of(1),
                new TreeMap<>(),
                new TreeSet<>(),
                topics,
                DynamicSettings.NONE,
                false,
                MetadataQuorum.of(Set.of(1, 2, 3)),
                SecurityMetadata.EMPTY,
                FeatureRange.INITIAL_LEVEL,
                MemberDecisions.NONE,
                ClusterRole.INITIAL,
                1);
    }

    private CompletableFuture<GroupReply.OffsetsCommitted> commit() {
        return groups.ask(GroupFixtures.commit("readers", "", 0, List.of(), false), TIMEOUT_MILLIS)
                .thenApply(GroupReply::getOffsetsCommitted)
                .toCompletableFuture();
    }

    private ControllerCommand.CreateTopic expectCreation() {
        ControllerCommand.CreateTopic request = controller.expectMessageClass(ControllerCommand.CreateTopic.class);
        assertThat(request.name()).isEqualTo(TopicName.GROUPS);
        assertThat(request.replicationFactor())
                .as("even though no broker has registered yet")
                .isEqualTo(3);
        return request;
    }

    @Test
    void concurrentFirstRequestsBothReachCoordinator() {
        CompletableFuture<GroupReply.OffsetsCommitted> first = commit();
        CompletableFuture<GroupReply.OffsetsCommitted> second = commit();
        ControllerCommand.CreateTopic winner = expectCreation();
        ControllerCommand.CreateTopic loser = expectCreation();
        metadata = metadataWith(new TreeMap<>(Map.of(TOPIC.name(), TOPIC)));
        winner.replyTo().tell(new ControllerReply.TopicCreated(TOPIC, 1));
        loser.replyTo().tell(new ControllerReply.Failed(new TopicError.TopicAlreadyExists(TOPIC.name())));

        router.receiveSeveralMessages(2); // requests to a partition of the groups topic
        assertThat(first).isNotDone();
        assertThat(second).isNotDone();
    }

    @Test
    void brokerWithStaleMetadataReportsCoordinatorUnavailable() {
        CompletableFuture<GroupReply.OffsetsCommitted> commit = commit();
        expectCreation().replyTo().tell(new ControllerReply.Failed(new TopicError.TopicAlreadyExists(TOPIC.name())));

        assertThatThrownBy(commit::join)
                .rootCause()
                .isInstanceOfSatisfying(
                        ApiException.class,
                        e -> assertThat(e.error()).isInstanceOf(RequestError.CoordinatorUnavailable.class));
    }

    @Test
    void readOnlyRequestDoesNotCreateTopic() {
        assertThatThrownBy(groups.ask(GroupFixtures.describe("readers"), TIMEOUT_MILLIS)
                        .thenApply(GroupReply::getDescribed)
                        .toCompletableFuture()::join)
                .rootCause()
                .isInstanceOfSatisfying(
                        ApiException.class, e -> assertThat(e.error()).isInstanceOf(GroupError.UnknownGroup.class));
    }
}
