package io.millrace.broker.listener.net;

import static java.nio.charset.StandardCharsets.US_ASCII;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.common.memory.MemoryPool;
import io.millrace.node.capacity.Owner;
import io.millrace.node.config.BrokerSettings.PortLimits;
import io.millrace.node.security.quota.QuotaMetrics;
import io.millrace.node.security.quota.QuotaScheduler;
import io.millrace.node.security.quota.Quotas;
import io.millrace.protocol.security.Principal;
import io.netty.buffer.ByteBuf;
import io.netty.buffer.Unpooled;
import io.netty.channel.ChannelPipeline;
import io.netty.channel.embedded.EmbeddedChannel;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ClientConnectionRegistryTest {
    private static final PortLimits LIMITS = new PortLimits(3, 2, Duration.ofSeconds(600), Duration.ofSeconds(30), 1);
    private static final String FIRST = "127.0.0.1";
    private static final String SECOND = "127.0.0.2";

    private static final PortLimits NO_LIMITS =
            new PortLimits(Integer.MAX_VALUE, Integer.MAX_VALUE, Duration.ofSeconds(600), Duration.ofSeconds(30), 1);
    private static final int CONNECTION_BYTES = 10_000;

    /** Nine tenths of it are enough for 90 connections. */
    private final MemoryPool pool = new MemoryPool("local_state_bytes", 100 * CONNECTION_BYTES);

    private long descriptors = Long.MAX_VALUE;
    private boolean reportsRefusals;
    private final List<ClientConnection> installed = new ArrayList<>();
    private final ClientProtocol protocol = new ClientProtocol() {
        @Override
        public String name() {
            return "test";
        }

        @Override
        public int connectionBytes() {
            return CONNECTION_BYTES - ClientConnection.HEAP_BYTES;
        }

        @Override
        public boolean reportsRefusals() {
            return reportsRefusals;
        }

        @Override
        public boolean matches(ByteBuf firstFourBytes) {
            return firstFourBytes.toString(US_ASCII).equals("TEST");
        }

        @Override
        public void install(ChannelPipeline pipeline, ClientConnection connection) {
            installed.add(connection);
        }

        @Override
        public CompletionStage<Void> drain() {
            return CompletableFuture.completedFuture(null);
        }
    };

    private ClientConnectionRegistry registry = new ClientConnectionRegistry(LIMITS, () -> descriptors, pool);

    @Test
    void protocolReceivesAllBytesHoweverTheyAreSplit() {
        EmbeddedChannel channel = connect(FIRST, "T", "ES", "T and", " more");

        assertThat(textOf(channel::readInbound)).isEqualTo("TEST and more");
        assertThat(registry.connectionCount("test")).isEqualTo(1);
        channel.finishAndReleaseAll();
        assertThat(registry.connectionCount("test")).isZero();
    }

    @Test
    void http1IsPointedToTheHttpPortAndUnknownProtocolsAreClosed() {
        EmbeddedChannel http = connect(FIRST, "POST /millrace.v1.AdminService/DeleteTopic HTTP/1.1\r\n");
        EmbeddedChannel unknown = connect(FIRST, "\0\0\0\0");

        assertThat(textOf(http::readOutbound)).startsWith("HTTP/1.1 505").contains("millrace.http.port");
        assertThat(textOf(unknown::readOutbound)).isEmpty();
        assertThat(List.of(http, unknown)).noneMatch(EmbeddedChannel::isOpen);
        assertThat(registry.closeCount(CloseCause.UNKNOWN_PROTOCOL)).isEqualTo(2);
    }

    @Test
    void handshakeHasADeadline() {
        EmbeddedChannel channel = connect(FIRST, "TEST");

        assertThat(isOpenAfter(channel, 29)).isTrue();
        assertThat(isOpenAfter(channel, 1)).isFalse();
        assertThat(registry.closeCount(CloseCause.HANDSHAKE_TIMEOUT)).isEqualTo(1);
    }

    @Test
    void idleTimeoutStartsWhenTheLastRequestFinishes() {
        EmbeddedChannel channel = connectAndRequest(FIRST);
        assertThat(isOpenAfter(channel, 1_000)).isTrue();
        installed.get(0).requestFinished();

        assertThat(isOpenAfter(channel, 599)).isTrue();
        assertThat(isOpenAfter(channel, 1)).isFalse();
        assertThat(registry.closeCount(CloseCause.IDLE_TIMEOUT)).isEqualTo(1);
    }

    @Test
    void oldestUnusedConnectionMakesRoomAtThePortLimit() {
        EmbeddedChannel used = connectAndRequest(FIRST);
        EmbeddedChannel oldest = connect(FIRST, "TEST");
        EmbeddedChannel younger = connect(SECOND);
        EmbeddedChannel newcomer = connect(SECOND);

        assertThat(oldest.isOpen()).isFalse();
        assertThat(List.of(used, younger, newcomer)).allMatch(EmbeddedChannel::isOpen);
        assertThat(registry.closeCount(CloseCause.DISPLACED)).isEqualTo(1);
        assertThat(registry.limitReached()).get().asString().contains("millrace.client.max-connections");
    }

    @Test
    void addressAtItsLimitDisplacesOnlyItsOwnConnections() {
        EmbeddedChannel other = connect(SECOND);
        EmbeddedChannel unused = connect(FIRST);
        connectAndRequest(FIRST);
        connectAndRequest(FIRST);

        assertThat(unused.isOpen()).isFalse();
        assertThat(connect(FIRST, "TEST").isOpen()).isFalse();
        assertThat(other.isOpen()).isTrue();
        assertThat(registry.closeCount(CloseCause.ADDRESS_LIMIT)).isEqualTo(1);
    }

    @Test
    void idleConnectionIsReplacedUnlessItHasBecomeBusyAgain() {
        EmbeddedChannel busyAgain = connectAndRequest(FIRST);
        EmbeddedChannel idle = connectAndRequest(FIRST);
        installed.forEach(ClientConnection::requestFinished);
        assertThat(connect(FIRST, "TEST").isOpen()).isFalse();

        assertThat(List.of(busyAgain, idle)).allMatch(channel -> isOpenAfter(channel, 30));
        installed.get(0).requestStarted();

        assertThat(connect(FIRST, "TEST").isOpen()).isTrue();
        assertThat(idle.isOpen()).isFalse();
        assertThat(busyAgain.isOpen()).isTrue();
    }

    @Test
    void busyAddressCannotKeepTheWholePort() {
        descriptors = 2;
        List<EmbeddedChannel> greedy = List.of(connectAndRequest(FIRST), connectAndRequest(FIRST));

        assertThat(connectAndRequest(SECOND).isOpen()).isTrue();
        assertThat(greedy).filteredOn(EmbeddedChannel::isOpen).hasSize(1);
        assertThat(connect(FIRST, "TEST").isOpen()).isFalse();
    }

    @Test
    void fileDescriptorsCapTheLimitAndClosedConnectionsFreeIt() {
        descriptors = 1;
        EmbeddedChannel first = connectAndRequest(FIRST);

        assertThat(connect(SECOND, "TEST").isOpen()).isFalse();
        assertThat(registry.closeCount(CloseCause.CONNECTION_LIMIT)).isEqualTo(1);
        assertThat(registry.limitReached()).get().asString().contains("file descriptor limit");

        first.finishAndReleaseAll();
        assertThat(registry.limitReached()).isEmpty();
        assertThat(connect(SECOND, "TEST").isOpen()).isTrue();
    }

    @Test
    void oneAddressGetsNineTenthsOfTheMemoryAndNoConnectionIsReplacedBeforeThat() {
        registry = new ClientConnectionRegistry(NO_LIMITS, () -> descriptors, pool);
        List<EmbeddedChannel> silent =
                Stream.generate(() -> connect(FIRST)).limit(90).toList();
        assertThat(silent).allMatch(EmbeddedChannel::isOpen);
        assertThat(registry.limitReached()).get().asString().contains("90 connections", "local_state_bytes", "heap");

        EmbeddedChannel newcomer = connectAndRequest(FIRST);

        assertThat(newcomer.isOpen()).isTrue();
        assertThat(silent).filteredOn(channel -> !channel.isOpen()).containsExactly(silent.get(0));
        silent.forEach(EmbeddedChannel::finishAndReleaseAll);
        newcomer.finishAndReleaseAll();
        assertThat(pool.used()).isZero();
    }

    @Test
    void principalAndItsUnauthenticatedFloodLeaveMemoryForAnotherAtTheSameAddress() {
        registry = new ClientConnectionRegistry(NO_LIMITS, () -> descriptors, pool);
        List<EmbeddedChannel> all = new ArrayList<>();
        assertThatThrownBy(() -> {
                    while (all.add(connectAndRequest(FIRST))) {
                        assignLatest("eve");
                    }
                })
                .hasMessageContainingAll("User:eve", "client_connection_bytes", "more heap");
        assertThat(pool.heldBy("User:eve")).as("nine tenths of her share").isEqualTo(81 * CONNECTION_BYTES);
        Stream.generate(() -> connect(FIRST)).limit(200).forEach(all::add);

        all.add(connectAndRequest(FIRST));
        assignLatest("bob");

        assertThat(pool.heldBy("User:bob")).isEqualTo(CONNECTION_BYTES);
        assertThat(pool.used()).isLessThanOrEqualTo(pool.limit());
        all.forEach(EmbeddedChannel::finishAndReleaseAll);
        assertThat(pool.bytesByAccount()).isEmpty();
    }

    private void assignLatest(String user) {
        registry.setQuota(
                new Quotas(
                                Map::of,
                                principal -> false,
                                new MemoryPool("in_flight_bytes", 0),
                                QuotaScheduler.system(Runnable::run),
                                QuotaMetrics.NONE)
                        .connections(),
                principal -> Owner.of(principal, false));
        installed.get(installed.size() - 1).countFor(Principal.user(user));
    }

    @Test
    void refusedClientLearnsTheLimitAndIsThenClosed() {
        reportsRefusals = true;
        descriptors = 1;
        connectAndRequest(FIRST);
        EmbeddedChannel refused = connectAndRequest(FIRST);

        assertThatThrownBy(() -> installed.get(1).countFor(Principal.ANONYMOUS))
                .hasMessageContainingAll("1 connections", "file descriptor limit", "ulimit -n");
        assertThat(isOpenAfter(refused, 2)).isFalse();
        assertThat(registry.closeCount(CloseCause.CONNECTION_LIMIT)).isEqualTo(1);
        assertThat(pool.used()).isEqualTo(CONNECTION_BYTES);
    }

    @Test
    void onlyAFewRefusedConnectionsStayOpen() {
        descriptors = 1;
        connectAndRequest(FIRST);

        assertThat(Stream.generate(() -> connect(FIRST)).limit(100).toList())
                .filteredOn(EmbeddedChannel::isOpen)
                .hasSize(32);
        assertThat(registry.closeCount(CloseCause.CONNECTION_LIMIT)).isEqualTo(100);
    }

    @Test
    void logsTakeDescriptorsBackFromUnusedConnectionsFirst() {
        List<EmbeddedChannel> busy = List.of(connectAndRequest(FIRST), connectAndRequest(SECOND));
        EmbeddedChannel unused = connect(FIRST);

        descriptors = 2;
        registry.closeExcess();
        assertThat(unused.isOpen()).isFalse();
        assertThat(busy).allMatch(EmbeddedChannel::isOpen);

        descriptors = 1;
        registry.closeExcess();
        assertThat(busy).filteredOn(EmbeddedChannel::isOpen).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({"20000, 30, 17124", "20000, 3000, 8214", "20000, 9000, 5000", "1024, 30, 256", "1048576, 5000, 988008"})
    void clientPortGetsTheDescriptorsThatTheLogsLeave(long total, int replicas, long expected) {
        assertThat(ConnectionLimits.clientDescriptors(total, replicas)).isEqualTo(expected);
    }

    @Test
    void receiveMemoryCountsForThePrincipalOnceItIsKnown() {
        EmbeddedChannel channel = connect(FIRST, "TEST");
        ClientConnection connection = installed.get(0);
        connection.setOwner(Owner.NONE);
        assertThat(connection.memoryHolder())
                .isEqualTo(connection.remoteAddress().getAddress());
        connection.setOwner(Owner.ofAccount("User:bob"));
        assertThat(connection.memoryHolder()).isEqualTo(Owner.ofAccount("User:bob"));
        channel.finishAndReleaseAll();
    }

    private EmbeddedChannel connect(String address, String... pieces) {
        EmbeddedChannel channel = new EmbeddedChannel();
        channel.freezeTime();
        registry.accept(channel, new InetSocketAddress(address, 1), List.of(protocol));
        for (String piece : pieces) {
            channel.writeInbound(Unpooled.copiedBuffer(piece, US_ASCII));
        }
        return channel;
    }

    private EmbeddedChannel connectAndRequest(String address) {
        EmbeddedChannel channel = connect(address, "TEST");
        installed.get(installed.size() - 1).requestStarted();
        return channel;
    }

    private static boolean isOpenAfter(EmbeddedChannel channel, int seconds) {
        channel.advanceTimeBy(seconds, TimeUnit.SECONDS);
        channel.runPendingTasks();
        return channel.isOpen();
    }

    private static String textOf(Supplier<ByteBuf> messages) {
        StringBuilder text = new StringBuilder();
        for (ByteBuf bytes = messages.get(); bytes != null; bytes = messages.get()) {
            text.append(bytes.toString(US_ASCII));
            bytes.release();
        }
        return text.toString();
    }
}
