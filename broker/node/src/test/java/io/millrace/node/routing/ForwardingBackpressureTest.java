package io.millrace.node.routing;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.BootstrapSetup;
import akka.actor.setup.ActorSystemSetup;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.javadsl.Adapter;
import com.typesafe.config.Config;
import com.typesafe.config.ConfigFactory;
import io.millrace.node.capacity.Owner;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.raft.model.Payload;
import io.millrace.raft.transport.PeerConnections;
import io.millrace.raft.transport.PeerId;
import io.millrace.raft.transport.PeerMessaging;
import io.millrace.testing.Await;
import io.millrace.testing.Ports;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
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

/** Tests forwarding over real peer connections whose queue does not drain. */
@Tag("slow")
class ForwardingBackpressureTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);
    private static final PartitionTarget TARGET = new PartitionTarget("orders", 7, 0);
    private static final int REQUEST_BYTES = 1 << 20;
    private static final Config CONFIG =
            ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load());

    private final CompletableFuture<Boolean> resumed = new CompletableFuture<>();
    private final PeerConnections localPeers = open(1);
    private final PeerConnections remotePeers = open(2);
    private final ActorTestKit local = kit(localPeers);
    private final ActorTestKit remote = kit(remotePeers);

    private static PeerConnections open(int brokerId) {
        try {
            int port = Ports.reserveOne();
            return PeerConnections.open(new PeerConnections.Settings(
                    new InetSocketAddress(InetAddress.getLoopbackAddress(), port),
                    Optional.empty(),
                    new PeerId(brokerId, brokerId, "127.0.0.1", port),
                    Duration.ofSeconds(30),
                    () -> "cluster",
                    new PeerConnections.Limits(4 << 20, 1 << 30, 1 << 30, 1 << 30, TIMEOUT, 8, 1),
                    Optional.empty(),
                    Optional.empty()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private static ActorTestKit kit(PeerConnections peers) {
        ActorSystem<?> system = Adapter.toTyped(akka.actor.ActorSystem.create(
                "broker", ActorSystemSetup.create(BootstrapSetup.create(CONFIG), PeerMessaging.setup(peers))));
        PeerMessaging.of(system).start();
        return ActorTestKit.create(system);
    }

    @AfterEach
    void shutDown() {
        resumed.complete(true);
        local.shutdownTestKit();
        remote.shutdownTestKit();
        localPeers.close();
        remotePeers.close();
    }

    @Test
    void requestsBeyondTheWindowWaitInTheRouterAndKeepTheirOrder() {
        TestProbe<PartitionCommand> leader = remote.createTestProbe();
        LeaderView view = new LeaderView();
        view.leaders().put(TARGET.key(), new Leader(1, OptionalInt.of(2), resolve(leader.ref())));
        ActorRef<RequestRouter.Command> router = local.spawn(RequestRouter.create(
                view,
                local.system().ignoreRef(),
                RequestRouter.LocalReplicas.NONE,
                (id, listener) -> Optional.empty(),
                () -> 0));
        PartitionGateway gateway = new PartitionGateway(
                        List.of(router), () -> 0, () -> 1 << 30, () -> 1_000, RequestListener.NONE)
                .as(Owner.NONE);
        localPeers.addPeer(remotePeers.self());
        Await.untilAsserted(() -> assertThat(localPeers.count()).isOne());
        // Blocks this broker's event loop, so that nothing leaves its queue.
        CompletableFuture<Boolean> blocked = new CompletableFuture<>();
        localPeers.subscribe(routes -> {
            blocked.complete(true);
            resumed.join();
        });
        blocked.join();

        int fitting = (int) Math.ceil((double) PeerMessaging.WINDOW_BYTES / REQUEST_BYTES);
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
        Await.untilAsserted(() -> assertThat(gateway.pendingRequests()).isEqualTo(fitting + 2));

        resumed.complete(true);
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
