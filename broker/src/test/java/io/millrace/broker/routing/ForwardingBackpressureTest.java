package io.millrace.broker.routing;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.serialization.JSerializer;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.raft.transport.ArterySendWindows;
import io.millrace.partition.replica.api.PartitionCommand;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests forwarding over real Artery to a broker that has stopped reading. */
@Tag("slow")
class ForwardingBackpressureTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final PartitionTarget TARGET = new PartitionTarget("orders", 7, 0);
    private static final int REQUEST_BYTES = 1 << 20;
    private static final CompletableFuture<Boolean> RESUMED = new CompletableFuture<>();
    private static final Config CONFIG = ConfigFactory.parseString(
                    """
                    akka.actor.provider = remote
                    akka.remote.use-unsafe-remote-features-outside-cluster = on
                    akka.remote.artery.canonical { hostname = 127.0.0.1, port = 0 }
                    akka.remote.artery.advanced.inbound-lanes = 1
                    akka.actor.serializers.pause = "%s"
                    akka.actor.serialization-bindings { "%s" = pause }
                    """
                            .formatted(PauseSerializer.class.getName(), Pause.class.getName()))
            .withFallback(ConfigFactory.load());

    /** A message whose deserialization blocks the receiver's inbound stream. */
    public record Pause() {}

    public static final class PauseSerializer extends JSerializer {
        @Override
        public int identifier() {
            return 7_999;
        }

        @Override
        public boolean includeManifest() {
            return false;
        }

        @Override
        public byte[] toBinary(Object message) {
            return new byte[0];
        }

        @Override
        public Object fromBinaryJava(byte[] bytes, Class<?> manifest) {
            RESUMED.join();
            return new Pause();
        }
    }

    private final ActorTestKit local = ActorTestKit.create("local", CONFIG);
    private final ActorTestKit remote = ActorTestKit.create("remote", CONFIG);

    @AfterEach
    void shutDown() {
        RESUMED.complete(true);
        local.shutdownTestKit();
        remote.shutdownTestKit();
    }

    @Test
    void requestsBeyondTheWindowWaitInTheRouterAndKeepTheirOrder() {
        TestProbe<PartitionCommand> leader = remote.createTestProbe();
        LeaderView view = new LeaderView();
        view.leaders().put(TARGET.key(), new Leader(1, OptionalInt.of(2), resolve(leader.ref()), true));
        ActorRef<RequestRouter.Command> router = local.spawn(RequestRouter.create(
                view, local.system().ignoreRef(), RequestRouter.LocalReplicas.NONE, id -> Optional.empty(), () -> 0));
        PartitionGateway gateway =
                new PartitionGateway(List.of(router), () -> 0, () -> 1 << 30, () -> 1_000, RequestListener.NONE);
        resolve(remote.<Pause>createTestProbe().ref()).tell(new Pause());

        int fitting =
                (int) Math.ceil((double) ArterySendWindows.get(local.system()).windowBytes() / REQUEST_BYTES);
        byte[] records = new byte[REQUEST_BYTES];
        List<PartitionCall> calls = new ArrayList<>();
        for (int i = 1; i <= fitting + 3; i++) {
            int bytes = i == fitting + 3 ? 1 : REQUEST_BYTES; // The last one would bypass the window.
            calls.add(gateway.send(
                    TARGET,
                    new PartitionRequest.Produce(Payload.wrap(records, 0, bytes), i),
                    TimeUnit.HOURS.toMillis(1)));
        }
        leader.expectNoMessage(Duration.ofMillis(500));
        // A cancelled write is dropped only if it has not been sent.
        calls.get(fitting).cancel();
        leader.awaitAssert(TIMEOUT, () -> assertThat(gateway.pendingRequests()).isEqualTo(fitting + 2));

        RESUMED.complete(true);
        assertThat(leader.receiveSeveralMessages(fitting + 2, TIMEOUT))
                .extracting(command -> ((PartitionCommand.Produce) command).recordCount())
                .isSorted()
                .endsWith(fitting, fitting + 2, fitting + 3);
    }

    private <T> ActorRef<T> resolve(ActorRef<T> remoteRef) {
        return ActorRefResolver.get(local.system())
                .resolveActorRef(ActorRefResolver.get(remote.system()).toSerializationFormat(remoteRef));
    }
}
