package io.millrace.node.cluster.controller;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.errors.ApiException;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.message.ReadOutcome;
import java.util.Optional;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

class MetadataReaderTest {
    private static final ActorTestKit KIT =
            ActorTestKit.create(ConfigFactory.parseString("akka.actor.provider = local"));

    private final TestProbe<ReplicaMessage> replica = KIT.createTestProbe();
    private final MetadataView view = new MetadataView();
    private final MetadataReader reader = new MetadataReader(KIT.system(), replica.getRef(), view);

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void laggingMetadataIsNeverReturned() {
        var read = reader.read(200).toCompletableFuture();
        respond(new ReadOutcome.Ready(1));
        assertThatThrownBy(read::join).hasCauseInstanceOf(ApiException.class);
    }

    @Test
    void readWaitsForALeaderAndForItsIndex() {
        var read = reader.read(30_000).toCompletableFuture();
        respond(new ReadOutcome.Rejected(ReadOutcome.Reason.NO_LEADER));
        respond(new ReadOutcome.Ready(1));
        view.publish(new MetadataView.State(ClusterMetadata.EMPTY.skip(1), true, Optional.empty()));
        assertThat(read.join().appliedIndex()).isEqualTo(1);
    }

    private void respond(ReadOutcome outcome) {
        replica.expectMessageClass(MetadataReplica.ReadIndex.class).replyTo().tell(outcome);
    }
}
