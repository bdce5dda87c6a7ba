package io.millrace.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.ManualTime;
import akka.actor.testkit.typed.javadsl.TestProbe;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.CaughtUpView;
import io.millrace.node.routing.LeaderDirectory;
import io.millrace.partition.replica.api.PartitionControl;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.UUID;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ReplicaManagerTest {
    private final ReplicaOpenQueue openQueue = new ReplicaOpenQueue();

    private static final ActorTestKit KIT = ActorTestKit.create(
            ManualTime.config().withFallback(ConfigFactory.parseString("akka.actor.provider = local")));
    private static final ManualTime TIME = ManualTime.get(KIT.system());
    private static final long TOPIC_ID = 4;

    private final TestProbe<ReplicaMessage> replica = KIT.createTestProbe();
    private final MetadataView view = new MetadataView();

    private ClusterMetadata metadata = ClusterMetadata.EMPTY;
    private volatile boolean replicasStart = true;

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private void apply(MetadataCommand command) {
        metadata = metadata.apply(metadata.appliedIndex() + 1, command).next();
        CaughtUpView.change(view, metadata);
    }

    private void startWithReassignment(Path directory, boolean shardIsRunning) {
        apply(new MetadataCommand.ClaimController(0, 1, "c"));
        for (int id : List.of(1, 2)) {
            Endpoint somewhere = new Endpoint("h", 1);
            apply(new MetadataCommand.RegisterBroker(
                    1,
                    Optional.empty(),
                    Optional.empty(),
                    new BrokerRegistration(id, "d" + id, somewhere, somewhere, Optional.empty())));
        }
        apply(new MetadataCommand.CreateTopic(
                1, "orders", new UUID(0, 1), 1, List.of(List.of(2)), new TreeMap<>(), ""));
        apply(new MetadataCommand.ReassignPartitions(
                1,
                List.of(new MetadataCommand.PartitionTarget(
                        "orders", TOPIC_ID, 0, List.of(1), ReassignmentCause.REQUESTED))));
        KIT.spawn(ReplicaManager.create(
                1,
                view,
                () -> Retention.FOREVER,
                new PeerRouter() {
                    @Override
                    public boolean send(ReplicaId to, ReplicaMessage message) {
                        replica.getRef().tell(message);
                        if (shardIsRunning && replicasStart) {
                            openQueue.onStarted(to);
                        }
                        return shardIsRunning;
                    }

                    @Override
                    public boolean isReachable(int broker) {
                        return true;
                    }
                },
                openQueue,
                KIT.<LeaderDirectory.Command>createTestProbe().getRef(),
                KIT.<ControllerCommand>createTestProbe().getRef(),
                new OrphanedReplicaCleaner(directory, 1, view, new OpenLogs()),
                Runnable::run));
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void topicThatIsDeletedBeforeItsReplicaStartsLosesItsFiles(boolean shardIsRunning, @TempDir Path directory)
            throws IOException {
        replicasStart = false;
        Path files = createFiles(directory);
        startWithReassignment(directory, shardIsRunning);
        replica.expectMessage(ReplicaMessage.Open.INSTANCE);

        view.recordDeletion(TOPIC_ID, "orders");
        apply(new MetadataCommand.DeleteTopic(1, "orders", TOPIC_ID));

        Await.untilAsserted(() -> assertThat(files).doesNotExist());
        assertThat(directory.resolve("orphaned")).doesNotExist();
    }

    @Test
    void topicThatVanishesWithoutARecordedDeletionKeepsItsFiles(@TempDir Path directory) throws IOException {
        Path files = createFiles(directory);
        startWithReassignment(directory, true);
        replica.expectMessage(ReplicaMessage.Open.INSTANCE);

        apply(new MetadataCommand.DeleteTopic(1, "orders", TOPIC_ID));

        Await.untilAsserted(() -> assertThat(directory.resolve("orphaned").resolve(files.getFileName()))
                .isNotEmptyDirectory());
    }

    private static Path createFiles(Path data) throws IOException {
        Path replica = Files.createDirectories(data.resolve("replicas/orders-0~" + TOPIC_ID));
        Files.writeString(replica.resolve("0001.log"), "records");
        return replica;
    }

    @Test
    void targetReplicasAreResentUntilReassignmentCompletes(@TempDir Path directory) {
        startWithReassignment(directory, true);

        replica.expectMessage(ReplicaMessage.Open.INSTANCE);
        for (int times = 0; times < 3; times++) {
            assertThat(replica.expectMessageClass(PartitionControl.Reassign.class)
                            .brokers())
                    .isEqualTo(Set.of(1));
            TIME.timePasses(Duration.ofSeconds(5));
        }
        assertThat(replica.expectMessageClass(PartitionControl.Reassign.class).index())
                .isEqualTo(5);

        apply(new MetadataCommand.CompleteReassignments(
                1, List.of(new MetadataCommand.PartitionReassigned("orders", TOPIC_ID, 0, 5))));
        replica.expectMessageClass(PartitionControl.Reassign.class); // the final replica set
        TIME.expectNoMessageFor(Duration.ofSeconds(20), replica);
    }
}
