package io.millrace.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Behaviors;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.routing.ReservedAddresses;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.LinkedBlockingQueue;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests actor messages between two actor systems over real loopback sockets. */
@Timeout(120)
@Tag("slow")
class PeerMessagingTest {
    private static final Config CONFIG = ConfigFactory.parseMap(
                    Map.of("akka.serialization.millrace-cbor.classes.test", List.of(PeerMessagingTest.class.getName())))
            .withFallback(RaftFixtures.CONFIG);

    @SerialName("test.request")
    record Request(int id, ActorRef<Reply> replyTo) implements JacksonSerializable {}

    @SerialName("test.reply")
    record Reply(int id) implements JacksonSerializable {}

    private static final class Broker {
        final TestPeer peer;
        final ActorSystem<Void> system;
        final PeerMessaging messaging;
        final BlockingQueue<Object> inbox = new LinkedBlockingQueue<>();
        final BlockingQueue<Integer> losses = new LinkedBlockingQueue<>();

        Broker(int id) throws IOException {
            peer = new TestPeer(id, TestPeer.LONG_TIMEOUT);
            system = ActorSystem.create(
                    Behaviors.empty(),
                    "millrace",
                    ActorSystemSetup.create(BootstrapSetup.create(CONFIG), PeerMessaging.setup(peer.connections)));
            messaging = PeerMessaging.of(system);
            messaging.register("inbox", Object.class, inbox::add);
            messaging.onPossibleLoss(losses::add);
            messaging.start();
        }
    }

    private final Broker one = new Broker(1);
    private final Broker two = new Broker(2);
    private final ActorRef<Object> inboxOfTwo = one.messaging.refTo(two.peer.id(), "inbox");

    PeerMessagingTest() throws IOException {}

    @BeforeEach
    @Timeout(120)
    void connect() throws InterruptedException {
        one.peer.connect(two.peer);
        awaitLossesInBothDirections();
    }

    /** Each broker reports its own new route and the new epoch that the other one announces. */
    private void awaitLossesInBothDirections() throws InterruptedException {
        for (int i = 0; i < 2; i++) {
            assertThat(one.losses.take()).isEqualTo(2);
            assertThat(two.losses.take()).isOne();
        }
    }

    @AfterEach
    void stop() throws IOException {
        for (Broker broker : List.of(one, two)) {
            broker.peer.close();
            ActorTestKit.shutdown(broker.system, RaftFixtures.TIMEOUT);
        }
    }

    private ActorRef<Reply> nextReplyTo() throws InterruptedException {
        return ((Request) two.inbox.take()).replyTo();
    }

    @Test
    void deserializedReferenceReachesItsActorAndKeepsItsIdentity() throws Exception {
        TestProbe<Reply> probe = TestProbe.create(one.system);
        var request = new Request(1, probe.getRef());
        inboxOfTwo.tell(request);
        inboxOfTwo.tell(request);
        inboxOfTwo.tell(new Request(1, TestProbe.<Reply>create(one.system).getRef()));
        ActorRef<Reply> remote = nextReplyTo();
        assertThat(nextReplyTo()).isEqualTo(remote).hasSameHashCodeAs(remote);
        assertThat(nextReplyTo()).isNotEqualTo(remote);

        var reply = new Reply(1);
        remote.tell(reply);
        probe.expectMessage(RaftFixtures.TIMEOUT, reply);
        two.messaging.refTo(one.peer.id(), "inbox").tell(new Request(1, remote));
        assertThat(one.inbox.take()).as("the reference is local again").isEqualTo(request);
        assertThat(two.losses).isEmpty();
    }

    @Test
    void askCompletesWithTheResponse() throws Exception {
        CompletionStage<Reply> response =
                one.messaging.ask(inboxOfTwo, replyTo -> new Request(1, replyTo), RaftFixtures.TIMEOUT);
        nextReplyTo().tell(new Reply(1));
        assertThat(response.toCompletableFuture().get()).isEqualTo(new Reply(1));
    }

    @Test
    void staleAndMalformedFramesAreDropped() throws Exception {
        long epoch = one.peer.routeTo(2).epoch();
        long bootId = two.peer.id().bootId();
        one.messaging.refTo(PeerFixtures.id(2, 1), "inbox").tell("through a reference to an earlier run");
        sendFrame(epoch, bootId - 1, "for an earlier run");
        one.peer.connections.send(2, ReservedAddresses.ACTORS, List.of(ByteBuffer.allocate(3)));
        sendFrame(epoch + 1, bootId, "first");
        sendFrame(epoch, bootId, "overtaken");
        sendFrame(epoch + 1, bootId, "second");
        assertThat(List.of(two.inbox.take(), two.inbox.take())).containsExactly("first", "second");
        assertThat(two.losses).containsExactly(1);
        assertThat(two.peer.connections.rejections().messages()).isOne();
    }

    private void sendFrame(long epoch, long receiverBootId, String text) {
        Serializer serializer = SerializationExtension.get(one.system).findSerializerFor(text);
        ByteBuffer frame = ByteBuffer.allocate(200)
                .putLong(one.peer.id().bootId())
                .putLong(epoch)
                .putLong(receiverBootId);
        LengthPrefixed.putString(frame, "inbox");
        LengthPrefixed.putString(frame.putInt(serializer.identifier()), "");
        one.peer.connections.send(
                2,
                ReservedAddresses.ACTORS,
                List.of(frame.put(serializer.toBinary(text)).flip()));
    }

    @Test
    void reconnectionIsReportedAsAPossibleLossAtBothEnds() throws Exception {
        two.peer.closeInboundConnections();
        awaitLossesInBothDirections();
        inboxOfTwo.tell("the reference still works");
        assertThat(two.inbox.take()).isEqualTo("the reference still works");
    }

    @Test
    void tryTellRefusesOnlyLargeMessagesWhileTheWindowIsFull() {
        byte[] large = new byte[1 << 20];
        two.peer.throttle(1, 0);
        long acceptedBytes = 0;
        while (PeerMessaging.tryTell(inboxOfTwo, large, large.length)) {
            acceptedBytes += large.length;
            assertThat(one.peer.connections.framesDropped()).isZero();
        }
        assertThat(acceptedBytes).isGreaterThan(PeerMessaging.WINDOW_BYTES - large.length);
        assertThat(PeerMessaging.tryTell(inboxOfTwo, "small", 5)).isTrue();

        two.peer.unthrottle(1);
        Await.until("a large message is accepted", () -> PeerMessaging.tryTell(inboxOfTwo, large, large.length));
    }
}
