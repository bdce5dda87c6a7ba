package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import akka.cluster.typed.Cluster;
import akka.cluster.typed.Join;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.Applied;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.controller.quorum.ProposalOutcome;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.testing.Await;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

/** Tests the controller on a real single-node Akka cluster, with a metadata group that commits immediately. */
class ControllerSingletonTest {
    private static final Duration TIMEOUT = Await.TIMEOUT;
    private static final Config CONFIG =
            ConfigFactory.parseString("""
                    akka.actor.provider = cluster
                    akka.remote.artery.canonical { hostname = "127.0.0.1", port = 0 }
                    akka.cluster.roles = ["broker-1"]
                    akka.cluster.jmx.enabled = off
                    # The shutdown may ask a singleton manager that is just stopping, and then waits for this time.
                    akka.coordinated-shutdown.phases.cluster-exiting.timeout = 1 s
                    """).withFallback(ConfigFactory.load("application-test"));
    private static final ActorTestKit KIT = ActorTestKit.create("millrace", CONFIG);

    @BeforeAll
    static void join() {
        Cluster cluster = Cluster.get(KIT.system());
        cluster.manager().tell(Join.create(cluster.selfMember().address()));
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    @Test
    void brokerRegistersAndCreatesATopicThroughTheSingleton() {
        MetadataView view = new MetadataView();
        BrokerLiveness liveness = new BrokerLiveness();
        liveness.publish(new LiveBrokers(new TreeMap<>(Map.of(1, new TreeSet<>(Set.of("self"))))));
        ActorRef<ReplicaMessage> metadata = KIT.spawn(Behaviors.receiveMessage(message -> {
            MetadataReplica.Propose proposal = (MetadataReplica.Propose) message;
            ClusterMetadata before = view.current();
            Applied applied = before.apply(before.appliedIndex() + 1, proposal.command());
            view.publish(new MetadataView.State(applied.next(), true, Optional.empty()));
            proposal.replyTo()
                    .tell(new ProposalOutcome.Applied(
                            proposal.requestId(), applied.next().appliedIndex(), applied.result()));
            return Behaviors.same();
        }));
        Behavior<ControllerCommand> behavior = Controller.create(
                1,
                metadata::tell,
                NoReplicas.INSTANCE,
                view,
                liveness,
                Samples.configuration(() -> ControllerSettings.DEFAULT),
                () -> UUID.randomUUID().toString(),
                (grant, security) -> true,
                Clock.systemUTC());
        CompletableFuture<ControllerSingleton> singleton = new CompletableFuture<>();
        ActorRef<String> parent = KIT.spawn(Behaviors.setup(context -> {
            singleton.complete(new ControllerSingleton(context, 1, behavior));
            return Behaviors.receiveMessage(stop -> {
                singleton.join().stop();
                return Behaviors.same();
            });
        }));
        TestProbe<ControllerReply> replies = KIT.createTestProbe();
        ActorRef<ControllerCommand> controller =
                Await.untilReturned(() -> singleton.join().local().orElseThrow());

        controller.tell(new ControllerCommand.RegisterBroker(
                Optional.empty(),
                false,
                BrokerLiveness.addressOf(KIT.system()),
                Samples.broker(1),
                TIMEOUT.toMillis(),
                replies.getRef()));
        assertThat(replies.receiveMessage(TIMEOUT)).isInstanceOf(ControllerReply.BrokerRegistered.class);

        controller.tell(
                TestCommands.createTopic("orders", 3, 1, List.of(), Map.of(), TIMEOUT.toMillis(), replies.getRef()));
        assertThat(replies.receiveMessage(TIMEOUT)).isInstanceOf(ControllerReply.TopicCreated.class);

        parent.tell("stop");
        replies.expectTerminated(controller, TIMEOUT);
    }
}
