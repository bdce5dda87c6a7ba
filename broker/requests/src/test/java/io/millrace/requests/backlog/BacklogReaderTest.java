package io.millrace.requests.backlog;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import com.typesafe.config.ConfigFactory;
import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.scheduler.PayloadStore;
import io.millrace.coordinator.scheduler.SchedulerClient;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.cluster.controller.ControllerClient;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.routing.StubRouter;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.requests.backlog.BacklogReader.Detail;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Predicate;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the counts of a group on a partition with ten records, some of whose requests fail. */
class BacklogReaderTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ConfigFactory.parseString("akka.actor.provider = local"));
    private static final TopicMetadata TOPIC = new TopicMetadata("q", 5, new UUID(0, 5), 1, List.of(List.of(1)));
    private static final ClusterMetadata METADATA = new ClusterMetadata(
            Optional.of("cluster"),
            1,
            OptionalInt.of(1),
            new TreeMap<>(),
            new TreeSet<>(),
            new TreeMap<>(
                    Map.of("q", TOPIC, "q.dlq", new TopicMetadata("q.dlq", 6, new UUID(0, 6), 1, List.of(List.of(1))))),
            5);

    private volatile Predicate<PartitionRequest.Offsets> isServed = _ -> true;

    private final PartitionGateway gateway = new PartitionGateway(
            List.of(KIT.spawn(StubRouter.create(this::respond))),
            () -> 0,
            () -> Long.MAX_VALUE,
            () -> 100,
            RequestListener.NONE);
    private final ControllerClient controller =
            new ControllerClient(KIT.system(), KIT.system().deadLetters(), () -> 0);
    private final PartitionReader reader =
            new PartitionReader(() -> METADATA, gateway, _ -> true, new MemoryPool("pool", 1 << 24));
    private final BacklogReader backlogs = new BacklogReader(
            () -> METADATA,
            reader,
            new SchedulerClient(
                    () -> METADATA, gateway, controller, _ -> new PayloadStore(() -> METADATA, gateway, reader)),
            Runnable::run);
    private final ShareReply.Described.Builder group = ShareReply.Described.newBuilder();

    @AfterAll
    static void shutDown() {
        KIT.shutdownTestKit();
    }

    /** Every fetch fails. */
    private PartitionReply.Result respond(PartitionRequest request) {
        if (request instanceof PartitionRequest.Offsets offsets && isServed.test(offsets)) {
            return new PartitionReply.Offsets(0, 0, 10, Optional.empty());
        }
        throw new RequestError.RequestTimedOut().asException();
    }

    private Backlog read(Detail... details) {
        return backlogs.read("q", group.build(), List.of(TOPIC), Set.of(details), Owner.NONE)
                .toCompletableFuture()
                .join();
    }

    @Test
    void unavailablePartitionMakesTheCountsAndTheAgeLowerBounds() {
        assertThat(read().description().getCountsAreLowerBounds()).isFalse();

        isServed = _ -> false;
        ShareGroupDescription description = read(Detail.OLDEST_AGE).description();

        assertThat(description.getCountsAreLowerBounds()).isTrue();
        assertThat(description.getOldestAgeIsLowerBound()).isTrue();
    }

    @Test
    void failedReadLeavesTheAgeAndTheDeadLettersUnknown() {
        assertThat(read(Detail.OLDEST_AGE).isAgeUnknown()).isTrue();
        assertThat(backlogs.countOpenDeadLetters("q", group.build(), List.of(TOPIC), Owner.NONE)
                        .toCompletableFuture()
                        .join())
                .isEmpty();
    }

    @Test
    void failedSearchForExpiredMessagesIsReported() {
        isServed = offsets -> offsets.timestampMillis().isEmpty();
        var coordinators = new ShareCoordinatorClient(() -> METADATA, gateway, controller);

        assertThat(backlogs.finishExpired(
                        "q", group.setExpiredBeforeMillis(1).build(), Owner.NONE, coordinators, 1_000))
                .failsWithin(Duration.ofSeconds(30));
    }

    @Test
    void redrivenLettersAreVisibleBeforeTheGroupHasScannedThem() {
        var redrive = StoredCursor.newBuilder()
                .setTopicId(TOPIC.id())
                .setPosition(100)
                .setEndOffset(400)
                .addAllRedrivenOffsets(List.of(200L, 400L));
        group.putRedrives(6, redrive.build());

        ShareGroupDescription description = read().description();

        assertThat(description.getCounts().getVisible()).isEqualTo(10 + 299);
        assertThat(description.getTopics(0).getCounts()).isEqualTo(description.getCounts());
    }
}
