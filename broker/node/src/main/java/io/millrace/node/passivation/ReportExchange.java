package io.millrace.node.passivation;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.passivation.MemberReport;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.transport.PeerId;
import io.millrace.raft.transport.PeerMessaging;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * The actor that exchanges {@link MemberReport}s with the other brokers, for many groups at a time.
 *
 * <p>A request has the states of some local members, and its response has the states of the same groups' members on the
 * other broker. One request to each broker is in flight, and it is repeated until it has a response. A broker that
 * becomes reachable gets the states of all members. Each state is read when it is sent, and messages between two
 * brokers stay in order, so the last report that arrives is the newest.
 */
final class ReportExchange extends AbstractBehavior<ReportExchange.Command> {
    private static final String SERVICE = "report-exchange";
    private static final int GROUPS_PER_REQUEST = 2_000;
    private static final int REPORT_BYTES = 3 * Long.BYTES + Integer.BYTES + 1;
    private static final Duration TICK = Duration.ofMillis(250);
    private static final int TICKS_UNTIL_REPEAT = 4;
    private static final List<MemberReport.Kind> KINDS = List.of(MemberReport.Kind.values());

    sealed interface Command {}

    record Changed(ReplicaProxy proxy) implements Command {}

    /**
     * A request or a response.
     *
     * @param sender the address of the sending actor, which changes when its broker restarts
     * @param reports for each group: int64 topic id, int32 partition, int8 kind, int64 index, int64 term
     */
    @SerialName("passivation.reports")
    record Reports(
            int from, ActorRef<Command> sender, long round, boolean response, Occupancy occupancy, ByteBuffer reports)
            implements Command, JacksonSerializable {}

    private record Peers(Map<Integer, ActorRef<Command>> exchanges) implements Command {}

    private enum Tick implements Command {
        INSTANCE
    }

    private static final class Peer {
        final ActorRef<Command> ref;
        final Set<GroupKey> unsent = new LinkedHashSet<>();
        List<GroupKey> inFlight = List.of();
        /** The round of the request in flight, or 0 if there is none. */
        long round;

        int waitedTicks;
        /** This broker's occupancy in the latest message to the peer. */
        @Nullable Occupancy announced;

        Peer(ActorRef<Command> ref) {
            this.ref = ref;
        }
    }

    private final ReplicaProxies proxies;
    private final ActorRef<Command> address;
    private final Map<Integer, Peer> peers = new HashMap<>();

    static Behavior<Command> create(ReplicaProxies proxies, PeerId self) {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.INSTANCE, TICK);
            return new ReportExchange(context, proxies, self);
        }));
    }

    private ReportExchange(ActorContext<Command> context, ReplicaProxies proxies, PeerId broker) {
        super(context);
        ActorRef<Command> self = context.getSelf();
        PeerMessaging messaging = PeerMessaging.of(context.getSystem());
        this.proxies = proxies;
        this.address = messaging.refTo(broker, SERVICE);
        messaging.register(SERVICE, Command.class, self::tell);
        messaging.<Command>subscribe(SERVICE, exchanges -> self.tell(new Peers(exchanges)));
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessage(Changed.class, this::onChanged)
                .onMessage(Reports.class, this::onReports)
                .onMessage(Peers.class, this::onPeers)
                .onMessageEquals(Tick.INSTANCE, this::onTick)
                .build();
    }

    private Behavior<Command> onChanged(Changed changed) {
        for (int broker : proxies.brokersOf(changed.proxy().id)) {
            Peer peer = peers.get(broker);
            if (peer != null) {
                peer.unsent.add(changed.proxy().id.groupKey());
                sendNext(peer);
            }
        }
        return this;
    }

    private Behavior<Command> onPeers(Peers current) {
        Map.copyOf(peers).forEach((broker, peer) -> {
            if (!peer.ref.equals(current.exchanges().get(broker))) {
                peers.remove(broker);
                proxies.peerOccupancy.remove(broker);
                proxies.all().forEach(proxy -> proxy.onReport(broker, MemberReport.UNKNOWN, 0));
            }
        });
        current.exchanges().forEach((broker, ref) -> peers.computeIfAbsent(broker, any -> connect(broker, ref)));
        return this;
    }

    private Peer connect(int broker, ActorRef<Command> ref) {
        Peer peer = new Peer(ref);
        for (ReplicaProxy proxy : proxies.all()) {
            if (proxies.brokersOf(proxy.id).contains(broker)) {
                peer.unsent.add(proxy.id.groupKey());
            }
        }
        sendNext(peer);
        return peer;
    }

    private Behavior<Command> onTick() {
        for (Peer peer : peers.values()) {
            if (peer.round != 0 && ++peer.waitedTicks % TICKS_UNTIL_REPEAT == 0) {
                send(peer, peer.round, false, peer.inFlight);
            }
            sendNext(peer);
        }
        return this;
    }

    private void sendNext(Peer peer) {
        if (peer.round != 0 || (peer.unsent.isEmpty() && peer.announced == proxies.occupancy())) {
            return;
        } else if (!proxies.isEnabled()) {
            // An older release cannot read reports. They are dropped only if the low feature level is current,
            // and not just that of metadata which is still being replayed.
            if (proxies.services.metadata().caughtUp()) {
                peer.unsent.clear();
            }
            return;
        }
        peer.inFlight = peer.unsent.stream().limit(GROUPS_PER_REQUEST).toList();
        peer.inFlight.forEach(peer.unsent::remove);
        peer.round = proxies.round.incrementAndGet();
        peer.waitedTicks = 0;
        send(peer, peer.round, false, peer.inFlight);
    }

    private void send(Peer peer, long round, boolean isResponse, List<GroupKey> groups) {
        ByteBuffer bytes = ByteBuffer.allocate(groups.size() * REPORT_BYTES);
        for (GroupKey group : groups) {
            ReplicaProxy proxy = proxies.find(group);
            MemberReport report = proxy == null ? MemberReport.UNKNOWN : proxy.report();
            bytes.putLong(group.id()).putInt(group.index()).put((byte) KINDS.indexOf(report.kind()));
            bytes.putLong(report.last().index()).putLong(report.last().term());
        }
        peer.announced = proxies.occupancy();
        peer.ref.tell(new Reports(proxies.brokerId, address, round, isResponse, peer.announced, bytes.flip()));
    }

    private Behavior<Command> onReports(Reports message) {
        Peer peer = peers.get(message.from());
        if (peer == null || !peer.ref.equals(message.sender())) {
            return this; // The sender repeats its request.
        }
        proxies.peerOccupancy.put(message.from(), message.occupancy());
        List<GroupKey> groups = new ArrayList<>();
        for (ByteBuffer bytes = message.reports(); bytes.remaining() >= REPORT_BYTES; ) {
            GroupKey group = new GroupKey(bytes.getLong(), bytes.getInt());
            int kind = Byte.toUnsignedInt(bytes.get());
            LogPosition last = new LogPosition(bytes.getLong(), bytes.getLong());
            groups.add(group);
            ReplicaProxy proxy = proxies.find(group);
            if (proxy != null && kind < KINDS.size()) {
                proxy.onReport(
                        message.from(),
                        new MemberReport(KINDS.get(kind), last),
                        message.response() ? message.round() : 0);
            }
        }
        if (!message.response()) {
            send(peer, message.round(), true, groups);
        } else if (message.round() == peer.round) {
            peer.round = 0;
            sendNext(peer);
        }
        return this;
    }
}
