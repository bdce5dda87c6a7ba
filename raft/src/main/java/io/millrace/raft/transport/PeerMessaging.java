package io.millrace.raft.transport;

import akka.actor.setup.Setup;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.ActorRefResolverSetup;
import akka.actor.typed.ActorSystem;
import akka.actor.typed.Behavior;
import akka.actor.typed.Props;
import akka.actor.typed.javadsl.AskPattern;
import akka.actor.typed.javadsl.Behaviors;
import akka.serialization.Serialization;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import akka.serialization.Serializers;
import io.millrace.common.memory.HeapBudget;
import io.millrace.common.net.RateLimitedLog;
import io.millrace.raft.routing.ReservedAddresses;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.BiConsumer;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.function.IntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.slf4j.LoggerFactory;

/**
 * Actor messages between brokers, carried by the peer connections. They therefore take the same routes as Raft, and do
 * not depend on Akka's membership (docs/dev/membership.md#failure-detection). Thread-safe.
 *
 * <p>This class replaces Akka's {@link ActorRefResolver}, so a reference in a received message becomes a
 * {@link PeerRef}. Delivery is at most once and in order. A frame carries the epoch of its route, and a frame from an
 * earlier epoch is dropped: a repaired link can deliver it long after its successors were relayed.
 */
public final class PeerMessaging extends ActorRefResolver {
    /** The bytes that may wait for one broker before {@link #tryTell} refuses large messages. */
    public static final long WINDOW_BYTES = Math.min(32L << 20, HeapBudget.REPLICATION_SEND.bytes() / 2);

    private static final int SMALL_MESSAGE_BYTES = 4 * 1024;

    private final PeerConnections connections;
    private final ActorSystem<?> system;
    private final ActorRefResolver local;
    private final Map<String, BiConsumer<String, Object>> services = new ConcurrentHashMap<>();
    private final List<IntConsumer> lossListeners = new CopyOnWriteArrayList<>();

    private final RateLimitedLog log = new RateLimitedLog(LoggerFactory.getLogger(PeerMessaging.class));

    private PeerMessaging(PeerConnections connections, ActorSystem<?> system) {
        this.connections = connections;
        this.system = system;
        this.local = ActorRefResolver.createExtension(system);
    }

    /** Returns the setup that makes an actor system use these connections. */
    public static Setup setup(PeerConnections connections) {
        return new ActorRefResolverSetup(system -> new PeerMessaging(connections, system));
    }

    /** Returns the instance of an actor system that was created with {@link #setup}. */
    public static PeerMessaging of(ActorSystem<?> system) {
        return (PeerMessaging) ActorRefResolver.get(system);
    }

    private ActorRef<InboundFrame> spawnInbox(int index) {
        Map<Long, Long> epochs = new HashMap<>();
        Behavior<InboundFrame> behavior = Behaviors.receiveMessage(frame -> {
            frame.release();
            try {
                receive(frame.brokerId(), frame.bytes(), epochs);
            } catch (Exception e) { // Akka's serializers throw checked exceptions without declaring them.
                connections.rejections().onInvalidMessage("broker " + frame.brokerId(), e.toString());
            }
            return Behaviors.same();
        });
        return system.systemActorOf(behavior, "peer-inbox-" + index, Props.empty());
    }

    /**
     * Starts to receive messages. Those of different brokers are deserialized and delivered in parallel. Call it once.
     */
    public void start() {
        List<ActorRef<InboundFrame>> inboxes = IntStream.range(0, connections.threads())
                .mapToObj(this::spawnInbox)
                .toList();
        connections.register(ReservedAddresses.ACTORS, new FrameReceiver() {
            @Override
            public void onFrame(InboundFrame frame) {
                inboxes.get(Math.floorMod(frame.brokerId(), inboxes.size())).tell(frame);
            }

            @Override
            public void onReachabilityChanged(int brokerId, boolean reachable) {
                PeerRoute route = connections.routes().get(brokerId);
                if (reachable && route != null) {
                    send(route, List.of(header(route, 0).flip())); // announces the new epoch
                    lossListeners.forEach(listener -> listener.accept(brokerId));
                }
            }
        });
    }

    /** Registers the receiver of the messages to {@link #refTo}{@code (peer, name)}. It must not block. */
    public <T> void register(String name, Class<T> type, Consumer<T> receiver) {
        registerAll(name, type, (suffix, message) -> receiver.accept(message));
    }

    /** Registers the receiver for all names of the form {@code prefix/suffix}. It gets the suffix and the message. */
    public <T> void registerAll(String prefix, Class<T> type, BiConsumer<String, T> receiver) {
        services.put(prefix, (suffix, message) -> receiver.accept(suffix, type.cast(message)));
    }

    /** Adds a listener that gets a live broker's id whenever messages to or from it may have been lost. */
    public void onPossibleLoss(IntConsumer listener) {
        lossListeners.add(listener);
    }

    /** Returns a reference to the receiver that another broker has registered under this name. */
    public <T> ActorRef<T> refTo(PeerId peer, String name) {
        return new PeerRef<>(this, peer.brokerId(), peer.bootId(), name);
    }

    /** Returns the receivers with this name on all other live brokers that have announced a state, by broker id. */
    public <T> Map<Integer, ActorRef<T>> refsTo(String name) {
        return connections.routes().values().stream()
                .filter(route -> route.state().sizeBytes() > 0)
                .collect(Collectors.toMap(route -> route.peer().brokerId(), route -> refTo(route.peer(), name)));
    }

    /** Calls the subscriber with the result of {@link #refsTo} whenever that may have changed. It must not block. */
    public <T> void subscribe(String name, Consumer<Map<Integer, ActorRef<T>>> subscriber) {
        connections.subscribe(routes -> subscriber.accept(refsTo(name)));
    }

    /**
     * Sends a message of about {@code bytes} bytes to a local or remote actor.
     *
     * @return false if the message was not sent because {@link #WINDOW_BYTES} are waiting for the actor's broker, or
     *     the memory for all send queues is short
     */
    public static <T> boolean tryTell(ActorRef<T> to, T message, int bytes) {
        if (bytes > SMALL_MESSAGE_BYTES
                && to instanceof PeerRef<T> remote
                && remote.messaging()
                        .connections
                        .isCongested(remote.brokerId(), ReservedAddresses.ACTORS, WINDOW_BYTES)) {
            return false;
        }
        to.tell(message);
        return true;
    }

    /** Like {@link AskPattern#ask}, which does not accept an actor on another broker. */
    public <T, R> CompletionStage<R> ask(ActorRef<T> to, Function<ActorRef<R>, T> request, Duration timeout) {
        return AskPattern.<Object, R>ask(
                system.ignoreRef(),
                replyTo -> {
                    to.tell(request.apply(replyTo));
                    return replyTo;
                },
                timeout,
                system.scheduler());
    }

    void send(PeerRef<?> to, Object message) {
        PeerRoute route = connections.routes().get(to.brokerId());
        if (route == null || route.peer().bootId() != to.bootId()) {
            return;
        }
        try {
            Serialization serialization = SerializationExtension.get(system);
            Serializer serializer = serialization.findSerializerFor(message);
            String manifest = Serializers.manifestFor(serializer, message);
            ByteBuffer head = header(route, 12 + 3 * (to.name().length() + manifest.length()));
            LengthPrefixed.putString(head, to.name());
            LengthPrefixed.putString(head.putInt(serializer.identifier()), manifest);
            send(
                    route,
                    List.of(
                            head.flip(),
                            ByteBuffer.wrap(serialization.serialize(message).get())));
        } catch (Exception e) { // A failed tell must not stop the sending actor.
            log.warn("Cannot send {} to broker {}: {}", message.getClass().getName(), to.brokerId(), e.toString());
        }
    }

    private ByteBuffer header(PeerRoute route, int moreBytes) {
        return ByteBuffer.allocate(3 * Long.BYTES + moreBytes)
                .putLong(connections.self().bootId())
                .putLong(route.epoch())
                .putLong(route.peer().bootId());
    }

    private void send(PeerRoute route, List<ByteBuffer> frame) {
        connections.send(
                route,
                new FrameHeader(connections.self().brokerId(), route.peer().brokerId(), 0, ReservedAddresses.ACTORS),
                frame);
    }

    /** @param epochs the highest epoch that this inbox has received, by the sender's boot id */
    private void receive(int from, ByteBuffer frame, Map<Long, Long> epochs) throws NotSerializableException {
        long bootId = frame.getLong();
        long epoch = frame.getLong();
        if (frame.getLong() != connections.self().bootId()
                || !isCurrent(from, bootId, epoch, epochs)
                || !frame.hasRemaining()) {
            return;
        }
        String name = LengthPrefixed.getString(frame);
        int serializerId = frame.getInt();
        String manifest = LengthPrefixed.getString(frame);
        Object message = SerializationExtension.get(system).deserializeByteBuffer(frame, serializerId, manifest);
        if (name.startsWith(system.address() + "/")) {
            local.resolveActorRef(name).tell(message);
            return;
        }
        int slash = name.indexOf('/');
        BiConsumer<String, Object> service = services.get(slash < 0 ? name : name.substring(0, slash));
        if (service != null) {
            service.accept(name.substring(slash + 1), message);
        }
    }

    private boolean isCurrent(int from, long bootId, long epoch, Map<Long, Long> epochs) {
        Long known = epochs.get(bootId);
        if (known != null && epoch <= known) {
            return epoch == known;
        }
        if (epochs.size() >= 2 * PeerLiveness.PEERS_MAX) {
            epochs.keySet()
                    .retainAll(connections.routes().values().stream()
                            .map(route -> route.peer().bootId())
                            .toList());
        }
        epochs.put(bootId, epoch);
        lossListeners.forEach(listener -> listener.accept(from));
        return true;
    }

    @Override
    public <T> String toSerializationFormat(ActorRef<T> ref) {
        if (ref instanceof NamedRef<T> named) {
            return refTo(connections.self(), named.name()).toString();
        }
        return (ref instanceof PeerRef ? ref : refTo(connections.self(), local.toSerializationFormat(ref))).toString();
    }

    @Override
    public <T> ActorRef<T> resolveActorRef(String serialized) {
        String[] parts = serialized.split(" ", 3);
        if (parts.length < 3) {
            throw new IllegalArgumentException("Invalid actor reference");
        }
        PeerRef<T> ref = new PeerRef<>(this, Integer.parseInt(parts[0]), Long.parseLong(parts[1]), parts[2]);
        return ref.bootId() == connections.self().bootId() ? local.resolveActorRef(ref.name()) : ref;
    }
}
