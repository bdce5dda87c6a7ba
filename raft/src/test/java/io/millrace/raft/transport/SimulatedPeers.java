package io.millrace.raft.transport;

import io.millrace.common.net.RunningClock;
import io.millrace.raft.model.Payload;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.Random;
import java.util.Set;
import java.util.SplittableRandom;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * Brokers that run {@link PeerLiveness} on virtual time, with the connection handling of {@link PeerConnections}. A cut
 * holds bytes back as TCP does, so they arrive late after a repair. Broker ids start at 0.
 */
final class SimulatedPeers {
    static final int TIMEOUT_MILLIS = 2_000;
    static final int TICK_MILLIS = TIMEOUT_MILLIS / 20;
    static final int DELAY_MILLIS_MAX = 30;
    static final int STEP_MILLIS = 10;

    final Random random;
    final List<Broker> brokers = new ArrayList<>();
    /** Whether bytes from the first broker to the second are held back. */
    final boolean[][] cut;

    private final List<Connection> connections = new ArrayList<>();
    private final Set<Integer> ids = new HashSet<>();
    private long nowMillis;

    SimulatedPeers(int size, long seed) {
        random = new Random(new SplittableRandom(seed).nextLong());
        cut = new boolean[size][size];
        IntStream.range(0, size).forEach(ids::add);
        IntStream.range(0, size).forEach(id -> brokers.add(new Broker(id)));
    }

    Broker any() {
        return brokers.get(random.nextInt(brokers.size()));
    }

    List<Broker> running() {
        return brokers.stream().filter(Broker::isRunning).toList();
    }

    void run(long millis) {
        run(millis, () -> {});
    }

    void run(long millis, Runnable invariant) {
        for (long end = nowMillis + millis; nowMillis < end; nowMillis += STEP_MILLIS) {
            List.copyOf(connections).forEach(Connection::deliver);
            running().forEach(Broker::step);
            invariant.run();
        }
    }

    /** One run of a broker. */
    final class Broker {
        final int id;
        final PeerId self;
        Map<Integer, PeerRoute> routes = Map.of();
        boolean paused;
        long heartbeatBytes;

        final PeerLiveness liveness;
        private final RunningClock clock =
                new RunningClock(() -> nowMillis * 1_000_000, Duration.ofMillis(2L * TICK_MILLIS));
        private final Map<Integer, Connection> inbound = new TreeMap<>();
        private final Map<Integer, Connection> outbound = new TreeMap<>();
        private boolean crashed;
        private long nextTickMillis = nowMillis + random.nextInt(2 * TICK_MILLIS);
        private int ticks;

        private Broker(int id) {
            this.id = id;
            this.self = new PeerId(id, random.nextLong(), "host", id);
            this.liveness = new PeerLiveness(self, TIMEOUT_MILLIS);
        }

        boolean isRunning() {
            return !crashed && !paused;
        }

        void crash(boolean closesConnections) {
            if (closesConnections && !crashed) {
                List.copyOf(inbound.values()).forEach(Connection::closeAtReceiver);
                List.copyOf(outbound.values()).forEach(Connection::closeAtSender);
            }
            crashed = true;
        }

        void restart() {
            crash(random.nextBoolean());
            brokers.set(id, new Broker(id));
        }

        private void step() {
            if (nowMillis >= nextTickMillis) {
                nextTickMillis = nowMillis + TICK_MILLIS;
                ticks++;
                brokers.stream().filter(other -> other.id != id).forEach(this::checkConnection);
                liveness.onTick(ids, clock.millis());
            }
            if (liveness.updateDelayMillis(clock.millis()).orElse(-1) == 0) {
                update();
            }
        }

        private void checkConnection(Broker other) {
            Connection connection = outbound.get(other.id);
            if (connection == null) {
                if (ticks % 5 == 0 && !other.crashed) {
                    connect(other);
                }
            } else if (clock.millis() - connection.heardMillis > TIMEOUT_MILLIS + 3_000) {
                connection.closeAtSender();
            } else if (connection.established && ticks % 2 == 0) {
                send(connection.forward, connection::onPing);
            }
        }

        private void connect(Broker other) {
            Connection connection = new Connection(this, other);
            outbound.put(other.id, connection);
            connections.add(connection);
            send(connection.forward, connection::onHandshake);
        }

        private void update() {
            Map<Integer, PeerRoute> before = routes;
            routes = liveness.update(clock.millis());
            if (!routes.equals(before)) {
                inbound.values().stream()
                        .filter(connection -> nowMillis - connection.responseMillis < 3 * TICK_MILLIS)
                        .forEach(Connection::sendHeartbeat);
            }
        }
    }

    private record Packet(long arrivalMillis, Runnable onArrival) {}

    private void send(Queue<Packet> direction, Runnable onArrival) {
        direction.add(new Packet(nowMillis + random.nextInt(DELAY_MILLIS_MAX), onArrival));
    }

    private final class Connection {
        final Broker from;
        final Broker to;
        final Queue<Packet> forward = new ArrayDeque<>();
        final Queue<Packet> backward = new ArrayDeque<>();

        @Nullable Heartbeat sent;

        @Nullable Heartbeat received;

        boolean established;
        long heardMillis;
        long responseMillis = -TICK_MILLIS;

        Connection(Broker from, Broker to) {
            this.from = from;
            this.to = to;
            this.heardMillis = from.clock.millis();
        }

        void deliver() {
            deliver(forward, from, to);
            deliver(backward, to, from);
        }

        void deliver(Queue<Packet> packets, Broker sender, Broker receiver) {
            while (!packets.isEmpty()
                    && packets.element().arrivalMillis <= nowMillis
                    && receiver.isRunning()
                    && !cut[sender.id][receiver.id]) {
                packets.remove().onArrival.run();
            }
        }

        void onHandshake() {
            Optional.ofNullable(to.inbound.get(from.id)).ifPresent(Connection::closeAtReceiver);
            to.inbound.put(from.id, this);
            onPing();
            Connection back = to.outbound.get(from.id);
            if (back != null && back.established && !back.to.equals(from)) {
                back.closeAtSender();
            }
            if (!to.outbound.containsKey(from.id)) {
                to.connect(brokers.get(from.id));
            }
        }

        void onPing() {
            if (equals(to.inbound.get(from.id)) && nowMillis - responseMillis >= TICK_MILLIS) {
                responseMillis = nowMillis;
                to.liveness.onInbound(from.self, to.clock.millis());
                sendHeartbeat();
            }
        }

        void sendHeartbeat() {
            Heartbeat heartbeat = to.liveness.heartbeatFor(from.id, Payload.EMPTY, to.clock.millis());
            ByteBuffer frame = heartbeat.toFrame(sent);
            sent = heartbeat;
            send(backward, () -> {
                if (equals(from.outbound.get(to.id))) {
                    established = true;
                    heardMillis = from.clock.millis();
                    from.heartbeatBytes += frame.remaining();
                    received = Heartbeat.parse(frame.position(Integer.BYTES), received);
                    from.liveness.onHeartbeat(to.id, received, heardMillis);
                }
            });
        }

        void closeAtSender() {
            if (from.outbound.remove(to.id, this)) {
                if (established) {
                    from.liveness.onOutboundClosed(to.id, from.clock.millis());
                }
                send(forward, this::closeAtReceiver);
            }
        }

        void closeAtReceiver() {
            if (to.inbound.remove(from.id, this)) {
                to.liveness.onInboundClosed(from.id, to.clock.millis());
                send(backward, this::closeAtSender);
            }
        }
    }
}
