package io.millrace.raft.transport;

import io.millrace.common.net.EventLoops;
import io.millrace.common.net.RunningClock;
import io.millrace.raft.log.table.DirectoryAge;
import io.millrace.raft.model.Payload;
import io.netty.channel.EventLoop;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The owner of {@link PeerLiveness}, which publishes its routes. Thread-safe. All changes are published on one event
 * loop, so subscribers see them in order.
 */
final class PeerMonitor {
    private static final Logger LOG = LoggerFactory.getLogger(PeerMonitor.class);

    private final PeerLiveness liveness;
    private final RunningClock clock;
    private final EventLoop loop;
    private final ReceiverRegistry receivers;
    private final List<Consumer<Map<Integer, PeerRoute>>> subscribers = new ArrayList<>();
    private final PeerConnections.Limits limits;
    private final Optional<DirectoryAge> age;
    private final Map<Integer, SendWindow> windows = new ConcurrentHashMap<>();
    private boolean updateScheduled;
    private volatile Map<Integer, PeerRoute> routes = Map.of();
    private volatile Payload state = Payload.EMPTY;

    PeerMonitor(PeerConnections.Settings settings, EventLoop loop, ReceiverRegistry receivers) {
        this.liveness = new PeerLiveness(settings.self(), settings.timeout().toMillis());
        this.clock = new RunningClock(System::nanoTime, settings.tick().multipliedBy(2));
        this.loop = loop;
        this.limits = settings.limits();
        this.age = settings.age();
        this.receivers = receivers;
    }

    Map<Integer, PeerRoute> routes() {
        return routes;
    }

    void subscribe(Consumer<Map<Integer, PeerRoute>> subscriber) {
        EventLoops.submit(loop, () -> {
            subscribers.add(subscriber);
            subscriber.accept(routes);
        });
    }

    void setState(Payload announced) {
        state = announced;
    }

    SendWindow sendWindow(int brokerId) {
        return windows.computeIfAbsent(brokerId, id -> new SendWindow());
    }

    /** Divides the memory for received entries among the live brokers. See {@link PeerConnections#announceWindows}. */
    synchronized void setEntryMemory(long bytes) {
        liveness.setWindowBytes(windowFor(sharePerPeer(Math.min(bytes, limits.receiveBytesMax()))));
    }

    private long sharePerPeer(long bytes) {
        return bytes / Math.max(1, routes.size());
    }

    /** Leaves a quarter of the memory for headers, the metadata group and the message that exceeds the window. */
    private static int windowFor(long memoryBytes) {
        return (int) Math.min(Integer.MAX_VALUE, memoryBytes / 4 * 3);
    }

    synchronized void setHealth(PeerHealth own) {
        liveness.setHealth(own);
        scheduleUpdate();
    }

    synchronized Map<PeerId, PeerHealth> linkedPeers() {
        return liveness.linkedPeers(clock.millis());
    }

    synchronized boolean carriesMetadata(int brokerId) {
        return liveness.carriesMetadata(brokerId);
    }

    synchronized long nowMillis() {
        return clock.millis();
    }

    /** Records the arrival of bytes on an inbound connection, and returns the response. */
    synchronized Heartbeat onInbound(PeerId peer) {
        liveness.onInbound(peer, clock.millis());
        scheduleUpdate();
        return heartbeatFor(peer.brokerId());
    }

    synchronized Heartbeat heartbeatFor(int brokerId) {
        Heartbeat heartbeat = liveness.heartbeatFor(brokerId, state, clock.millis());
        return age.isPresent() ? heartbeat.withAge(age.get().reportFor(brokerId)) : heartbeat;
    }

    /** Checks a heartbeat of a main connection, and returns whether this broker may use that connection. */
    boolean checkAge(int brokerId, Heartbeat heartbeat) {
        return age.isEmpty() || age.get().onReport(brokerId, heartbeat.age());
    }

    /** Returns whether this broker's data directory is outdated. It then exchanges nothing with its peers. */
    boolean isOutdated() {
        return age.isPresent() && age.get().isOutdated();
    }

    synchronized void onHeartbeat(int brokerId, Heartbeat heartbeat) {
        liveness.onHeartbeat(brokerId, heartbeat, clock.millis());
        // On a slow network, all bytes that the window allows wait in this broker's send queue, so the window must fit
        // into that queue. The windows of all peers together may use half of the memory for send queues.
        int queuedBytesMax = windowFor(Math.min(limits.queueBytesMax(), sharePerPeer(limits.sendBytesMax() / 2)));
        sendWindow(brokerId)
                .setLimit(
                        heartbeat.windowBytes() > 0
                                ? Math.min(heartbeat.windowBytes(), queuedBytesMax)
                                : Long.MAX_VALUE);
        scheduleUpdate();
    }

    synchronized void onInboundClosed(int brokerId) {
        liveness.onInboundClosed(brokerId, clock.millis());
        scheduleUpdate();
    }

    synchronized void onOutboundClosed(int brokerId) {
        liveness.onOutboundClosed(brokerId, clock.millis());
        // The limit comes from the heartbeats on this connection. If a relay now takes over, no more of them arrive,
        // and the last limit would stay forever.
        sendWindow(brokerId).setLimit(Long.MAX_VALUE);
        scheduleUpdate();
    }

    /** Applies the timeouts, and forgets all but the known brokers. */
    synchronized void onTick(Set<Integer> known) {
        liveness.onTick(known, clock.millis());
        scheduleUpdate();
    }

    private void scheduleUpdate() {
        if (!updateScheduled) {
            liveness.updateDelayMillis(clock.millis()).ifPresent(delayMillis -> {
                updateScheduled = true;
                EventLoops.submit(
                        loop,
                        delayMillis == 0
                                ? this::update
                                : () -> {
                                    var _ = loop.schedule(this::update, delayMillis, TimeUnit.MILLISECONDS);
                                });
            });
        }
    }

    private void update() {
        Map<Integer, PeerRoute> before = routes;
        Map<Integer, PeerRoute> after;
        synchronized (this) {
            updateScheduled = false;
            after = liveness.update(clock.millis());
        }
        if (after.equals(before) || loop.isShuttingDown()) {
            return;
        }
        routes = after;
        subscribers.forEach(subscriber -> subscriber.accept(after));
        before.forEach((brokerId, old) -> {
            PeerRoute route = after.get(brokerId);
            if (route == null || !route.peer().equals(old.peer())) {
                LOG.info("Broker {} is unreachable", brokerId);
                receivers.notifyReachability(brokerId, false);
            }
        });
        after.forEach((brokerId, route) -> {
            PeerRoute old = before.get(brokerId);
            if (old == null || old.epoch() != route.epoch()) {
                LOG.info(
                        "Broker {} is reachable{}", brokerId, route.isDirect() ? "" : " through broker " + route.via());
                receivers.notifyReachability(brokerId, true);
            }
        });
    }
}
