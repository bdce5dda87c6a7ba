package com.example.transfer;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertNotNull;
import static org.junit.jupiter.api.Assertions.assertThrows;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.grpc.GrpcClientSettings;
import akka.management.javadsl.AkkaManagement;
import akka.pattern.StatusReply;
import ch.qos.logback.classic.Logger;
import com.google.protobuf.ByteString;
import com.typesafe.config.ConfigFactory;
import io.grpc.Status;
import io.millrace.client.common.Credentials;
import io.millrace.grpc.MillraceGrpc;
import io.millrace.protocol.v1.AdminServiceClient;
import io.millrace.protocol.v1.MessageServiceClient;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import java.io.IOException;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.CompletionException;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.slf4j.LoggerFactory;

/** Tests of the actors against three real brokers with TLS and passwords, which run in this JVM. */
class ActorsTest {
    @RegisterExtension
    static final MillraceExtension MILLRACE = MillraceExtension.secure(3, Map.of());

    private static final ActorTestKit KIT = ActorTestKit.create();
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final TestProbe<StatusReply<Long>> replies = KIT.createTestProbe();
    private final TestProbe<ConsumerActor.Delivery> deliveries = KIT.createTestProbe();

    @AfterAll
    static void stopActors() {
        KIT.shutdownTestKit();
    }

    @Test
    void recordsArriveOnceAndInOrderWhenTheConnectedBrokerStops(EmbeddedCluster cluster) {
        var settings = settings(cluster, cluster.adminCredentials());
        Main.createTopic(AdminServiceClient.create(settings, KIT.system()), "events");
        var messages = MessageServiceClient.create(settings, KIT.system());
        var producer = KIT.spawn(ProducerActor.create(messages, "events"));
        var consumer = KIT.spawn(ConsumerActor.create(messages, "events", deliveries.ref()));

        for (long i = 0; i < 20; i++) {
            var value = ByteString.copyFromUtf8("event " + i);
            producer.tell(new ProducerActor.Send("key", value, replies.ref()));
            if (i == 10) {
                cluster.stopBroker(1);
            }
            replies.expectMessage(TIMEOUT, StatusReply.success(i));
            deliveries.expectMessage(TIMEOUT, new ConsumerActor.Delivery(i, value, consumer));
            consumer.tell(ConsumerActor.Next.INSTANCE);
        }

        assertEquals("event 7", Main.fetch(messages, "events", 7).toStringUtf8());
        KIT.stop(consumer);
    }

    @Test
    void aMisspeltTopicFails(EmbeddedCluster cluster) {
        var messages = MessageServiceClient.create(settings(cluster, cluster.adminCredentials()), KIT.system());

        var failure = assertThrows(CompletionException.class, () -> Main.fetch(messages, "evnets", 0));
        assertEquals(Status.Code.NOT_FOUND, Status.fromThrowable(failure).getCode());
        deliveries.expectTerminated(KIT.spawn(ConsumerActor.create(messages, "evnets", deliveries.ref())), TIMEOUT);
    }

    @Test
    void aWrongPasswordIsNotRetried(EmbeddedCluster cluster) {
        var messages =
                MessageServiceClient.create(settings(cluster, Credentials.password("stranger", "wrong")), KIT.system());

        KIT.spawn(ProducerActor.create(messages, "events"))
                .tell(new ProducerActor.Send("key", ByteString.EMPTY, replies.ref()));
        var consumer = KIT.spawn(ConsumerActor.create(messages, "events", deliveries.ref()));

        assertEquals(
                Status.Code.UNAUTHENTICATED,
                Status.fromThrowable(replies.receiveMessage(TIMEOUT).getError()).getCode());
        deliveries.expectTerminated(consumer, TIMEOUT);
    }

    @Test
    void theApplicationKeepsItsOwnAkkaAndLoggingSettings() throws IOException {
        ActorTestKit second = ActorTestKit.create(ConfigFactory.load());
        try {
            assertEquals("local", second.system().settings().config().getString("akka.actor.provider"));
            var management = AkkaManagement.get(second.system())
                    .start()
                    .toCompletableFuture()
                    .join();
            try (var response = URI.create(management + "/alive").toURL().openStream()) {
                assertEquals("OK", new String(response.readAllBytes(), StandardCharsets.UTF_8));
            }
            assertNotNull(((Logger) LoggerFactory.getLogger("ROOT")).getAppender("APPLICATION"));
        } finally {
            second.shutdownTestKit();
        }
    }

    private static GrpcClientSettings settings(EmbeddedCluster cluster, Credentials credentials) {
        return MillraceGrpc.settings(cluster.bootstrap(), cluster.tls(), credentials, KIT.system());
    }
}
