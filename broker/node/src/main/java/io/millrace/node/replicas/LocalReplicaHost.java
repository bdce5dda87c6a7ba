package io.millrace.node.replicas;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.ChildFailed;
import akka.actor.typed.DispatcherSelector;
import akka.actor.typed.Terminated;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.common.supervision.ComponentFailure;
import io.millrace.controller.liveness.BrokerLiveness;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.controller.metadata.TopicSettings;
import io.millrace.controller.quorum.MetadataReplica;
import io.millrace.controller.quorum.MetadataStateMachine;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.config.BrokerSettings;
import io.millrace.node.config.LiveSettings;
import io.millrace.node.config.TopicSettingsCache;
import io.millrace.node.lifecycle.ReplicaRegistry;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.RequestRouter;
import io.millrace.node.storage.ClusterIdentity;
import io.millrace.node.storage.DataDirectory;
import io.millrace.partition.hosting.ReplicaContext;
import io.millrace.partition.hosting.ReplicaSupervisor;
import io.millrace.partition.producer.DedupBounds;
import io.millrace.partition.replica.PartitionActor;
import io.millrace.partition.replica.ReplicaSpec;
import io.millrace.partition.replica.api.CompactionPolicy;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionRecovery;
import io.millrace.partition.replica.api.SegmentPolicy;
import io.millrace.partition.routing.PeerRouter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.FlushPolicy;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.log.Retention;
import io.millrace.raft.log.segment.OffsetReader;
import io.millrace.raft.membership.Membership;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.routing.GroupKey;
import io.millrace.raft.routing.MemberId;
import io.millrace.raft.runtime.RaftActor;
import io.millrace.raft.runtime.RaftContext;
import io.millrace.raft.runtime.RaftGroup;
import io.millrace.raft.transport.PeerConnections;
import io.millrace.raft.transport.PeerMessaging;
import io.millrace.raft.transport.PeerRoute;
import io.millrace.raft.transport.RaftMessageCodec;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Function;
import java.util.stream.Collectors;

/**
 * The factory and router for replicas. Local partitions run as sharded entities. The metadata replica is a plain actor,
 * because the Akka cluster depends on it. Messages for other brokers use the peer connections. Thread-safe.
 */
public final class LocalReplicaHost implements PeerRouter, RequestRouter.LocalReplicas, ReplicaRegistry.Host {
    public static final long GROUPS_SEGMENT_BYTES = 4 << 20;

    /** The largest segment of the scheduler's payloads, which are not replayed. */
    public static final long PAYLOAD_SEGMENT_BYTES = 64 << 20;

    private static final String SERVICE = ReplicaRegistry.SERVICE;
    private static final int METADATA_PROPOSALS_MAX = 1_000;
    /** The number of segments in a metadata log of maximum size. The log is truncated by whole segments. */
    private static final int METADATA_SEGMENTS = 4;

    private final BrokerSettings settings;
    private final LiveSettings live;
    private final DataDirectory directory;
    private final MetadataView view;
    private final BrokerLiveness liveness;

    private final PeerConnections peers;
    private final BrokerTiering tiering;
    private final PeerMessaging messaging;
    private final ActorRef<ReplicaMessage> metadataReplica;

    private final ReplicaRegistry registry;
    private final TopicSettingsCache parsedSettings = new TopicSettingsCache();

    private final ReplicaContext context;

    /**
     * Starts the actors, as children of {@code parent}.
     *
     * @param contextFor creates the replicas' context, which refers to this router
     */
    public LocalReplicaHost(
            ActorContext<?> parent,
            ReplicaRegistry.Services services,
            DataDirectory directory,
            BrokerLiveness liveness,
            PeerConnections peers,
            BrokerTiering tiering,
            Function<PeerRouter, ReplicaContext> contextFor) {
        this.live = services.settings();
        this.settings = live.get();
        this.directory = directory;
        this.view = services.metadata();
        this.liveness = liveness;

        this.peers = peers;
        this.tiering = tiering;
        this.messaging = PeerMessaging.of(parent.getSystem());
        this.context = contextFor.apply(this);

        this.metadataReplica = parent.spawn(
                metadataHost(context), "metadata", DispatcherSelector.fromConfig(RaftContext.METADATA_DISPATCHER));

        this.registry = new ReplicaRegistry(parent, this, services, context, peers.self());
        messaging.registerAll(
                SERVICE,
                ReplicaMessage.class,
                (id, message) -> sendOnDemand(ReplicaId.parse(id).on(settings.brokerId()), message));
        messaging.onPossibleLoss(brokerId -> metadataReplica.tell(new MetadataReplica.MessagesLost(brokerId)));
    }

    public ActorRef<ReplicaMessage> metadataReplica() {
        return metadataReplica;
    }

    public ReplicaRegistry registry() {
        return registry;
    }

    @Override
    public boolean send(ReplicaId to, ReplicaMessage message) {
        if (to.brokerId() != settings.brokerId()) {
            return sendToPeer(to, message);
        } else if (to.isMetadata()) {
            metadataReplica.tell(message);
        } else {
            registry.send(to, message);
        }
        return true;
    }

    @Override
    public void sendRaftMessage(MemberId to, GroupKey address, Message message) {
        peers.send(to.brokerId(), address, RaftMessageCodec.toBuffers(message));
    }

    private boolean sendToPeer(ReplicaId to, ReplicaMessage message) {
        PeerRoute route = peers.routes().get(to.brokerId());
        if (route == null || !(to.isMetadata() || liveness.isAlive(to.brokerId()))) {
            return false;
        }
        messaging.refTo(route.peer(), SERVICE + "/" + to.entityId()).tell(message);
        return true;
    }

    /** Sends a command to the local replica, if the setting {@code follower-read} allows it. */
    @Override
    public boolean tell(PartitionTarget partition, PartitionCommand command) {
        ReplicaId id =
                new ReplicaId(partition.topic(), partition.topicId(), partition.partition(), settings.brokerId());
        return live.get().followerRead()
                && view.current()
                        .topic(partition.topic())
                        .filter(topic -> topic.id() == partition.topicId() && isAssignedLocally(topic, id))
                        .isPresent()
                && send(id, command);
    }

    /** Starts a partition's replicas on all brokers, unless they are running. */
    public void open(PartitionTarget partition) {
        int number = partition.partition();
        view.current()
                .topic(partition.topic())
                .filter(topic -> topic.id() == partition.topicId() && topic.hasPartition(number))
                .ifPresent(topic -> topic.replicas(number)
                        .forEach(broker -> sendOnDemand(
                                new ReplicaId(topic.name(), topic.id(), number, broker),
                                ReplicaMessage.Open.INSTANCE)));
    }

    /** Like {@link #send}. An {@code Open} means that a client is waiting. */
    private void sendOnDemand(ReplicaId to, ReplicaMessage message) {
        if (message instanceof ReplicaMessage.Open && to.brokerId() == settings.brokerId()) {
            context.electionLimiter().prioritize(to.groupKey());
        }
        send(to, message);
    }

    @Override
    public boolean isReachable(int brokerId) {
        return brokerId == settings.brokerId() || peers.routes().containsKey(brokerId);
    }

    @Override
    public boolean isStopping(int brokerId) {
        return liveness.isStopping(brokerId);
    }

    @Override
    public OptionalLong bootId(int brokerId) {
        PeerRoute route = peers.routes().get(brokerId);
        return route == null
                ? OptionalLong.empty()
                : OptionalLong.of(route.peer().bootId());
    }

    /**
     * Like a shard, it starts the replica on demand. It drops messages until the data directory has a cluster. The
     * replica stops by itself when it has set a damaged log aside, and is then started again. If it fails, the broker exits.
     */
    private Behavior<ReplicaMessage> metadataHost(ReplicaContext context) {
        ReplicaId id = MetadataReplica.idOn(settings.brokerId());
        return Behaviors.receive(
                (host, message) -> {
                    host.getChild("replica")
                            .map(ActorRef::<ReplicaMessage>unsafeUpcast)
                            .or(() -> directory
                                    .cluster()
                                    .map(cluster -> host.spawn(
                                            metadataBehavior(id, cluster.identity(), context),
                                            "replica",
                                            DispatcherSelector.sameAsParent())))
                            .ifPresent(replica -> {
                                host.watch(replica);
                                replica.tell(message);
                            });
                    return Behaviors.same();
                },
                (host, signal) -> {
                    if (signal instanceof ChildFailed failed) {
                        return ComponentFailure.onTerminated(host, failed);
                    } else if (signal instanceof Terminated) {
                        host.getSelf().tell(ReplicaMessage.Open.INSTANCE);
                    }
                    return Behaviors.same();
                });
    }

    @Override
    public Behavior<ReplicaMessage> behavior(ReplicaId id, TopicMetadata topic, ReplicaSupervisor supervisor) {
        return PartitionActor.create(
                () -> spec(id, latest(topic)),
                () -> live.get().partition(),
                topic.hasInternalName()
                        ? () -> ClusterRole.INITIAL
                        : () -> view.current().role(),
                contextOf(topic, context),
                supervisor);
    }

    /**
     * Returns the latest metadata of the topic, or the argument if the topic was deleted. In that case the replica
     * stops soon.
     */
    private TopicMetadata latest(TopicMetadata topic) {
        return view.current()
                .topic(topic.name())
                .filter(now -> now.id() == topic.id())
                .orElse(topic);
    }

    /**
     * Returns the context for a topic. A coordinator's log gets small segments, so that it can be kept short: each new
     * coordinator reads all of it.
     */
    private static ReplicaContext contextOf(TopicMetadata topic, ReplicaContext context) {
        long segmentBytesMax =
                topic.name().equals(TopicName.SCHEDULER_PAYLOADS) ? PAYLOAD_SEGMENT_BYTES : GROUPS_SEGMENT_BYTES;
        return TopicName.isInternal(topic.name())
                ? context.withLog(context.log()
                        .withSegmentBytes(
                                Math.min(segmentBytesMax, context.log().segmentBytes())))
                : context;
    }

    /** This also holds for a replica that was reassigned away and back, whose journal still has its hard state. */
    @Override
    public boolean isBootstrapMember(ReplicaId id, TopicMetadata topic) {
        return topic.bootstrapReplicas(id.partition()).contains(id.brokerId())
                && topic.recoveryOf(id.partition()).generation() == 0
                && topic.replicas(id.partition()).contains(id.brokerId())
                && topic.createdAt(id.partition()) > directory.registeredAt();
    }

    @Override
    public ReplicaSpec spec(ReplicaId id, TopicMetadata topic) {
        TopicSettings topicSettings = parsedSettings.of(topic);
        return new ReplicaSpec(
                id,
                topic.bootstrapReplicas(id.partition()),
                isBootstrapMember(id, topic),
                otherReplicaCount(topic, id),
                // A lost decision could leave a transaction committed in only some of its partitions.
                topic.hasInternalName() && !topic.name().equals(TopicName.GROUPS)
                        ? FlushPolicy.COMMIT
                        : topicSettings.flush(),
                retention(topicSettings),
                topic.minInSyncReplicas(id.partition(), topicSettings.minInSyncReplicas()),
                dedupBounds(topicSettings),
                compaction(topicSettings),
                new SegmentPolicy(topicSettings.segmentBytes(), topicSettings.number(TopicSetting.SEGMENT_MS)),
                tiering.policyOf(id, topic, topicSettings, retention(topicSettings)),
                topic.gapsOf(id.partition()),
                recoveryFor(topic.recoveryOf(id.partition())));
    }

    /** Release 4.0.0 promises no window, and all replicas must have the same bounds. */
    private Optional<DedupBounds> dedupBounds(TopicSettings topic) {
        boolean isPromised =
                topic.deduplicatesByTime() && view.current().featureLevel() >= FeatureRange.RELEASE_5_LEVEL;
        return topic.deduplication()
                .map(window -> new DedupBounds(
                        window.windowMillis(),
                        isPromised ? topic.promisedRecordsMax() : window.windowRecords(),
                        topic.deduplicationHeader(),
                        isPromised));
    }

    /** A directory that has replaced the source's would start a second log in the same generation. */
    private PartitionRecovery recoveryFor(PartitionRecovery recovery) {
        return recovery.index() > directory.registeredAt() ? recovery : recovery.withoutSource();
    }

    private Retention retention(TopicSettings topic) {
        Retention defaults = live.get().retention();
        return topic.hasRetention()
                ? new Retention(
                        Math.max(1, topic.retentionMillis().orElse(defaults.maxAgeMillis())),
                        topic.retentionBytes().orElse(defaults.maxBytes()))
                : Retention.FOREVER;
    }

    private static Optional<CompactionPolicy> compaction(TopicSettings topic) {
        return topic.isCompacted()
                ? Optional.of(new CompactionPolicy(
                        topic.number(TopicSetting.DELETE_RETENTION_MS),
                        topic.number(TopicSetting.MIN_COMPACTION_LAG_MS),
                        topic.number(TopicSetting.MAX_COMPACTION_LAG_MS),
                        topic.minCleanableDirtyRatio()))
                : Optional.empty();
    }

    /** The targets of a reassignment count, because they become voters before the metadata lists them as replicas. */
    private static int otherReplicaCount(TopicMetadata topic, ReplicaId id) {
        return (int) topic.brokersWithReplica(id.partition()).stream()
                .filter(broker -> broker != id.brokerId())
                .count();
    }

    /**
     * Returns whether the data directory is registered, and the metadata does not list a different directory for this
     * broker.
     */
    @Override
    public boolean isDirectoryRegistered() {
        return directory.isRegistered()
                && view.current()
                        .broker(settings.brokerId())
                        .filter(registered -> !registered.directoryId().equals(directory.directoryId()))
                        .isEmpty();
    }

    private boolean isAssignedLocally(TopicMetadata topic, ReplicaId id) {
        return id.brokerId() == settings.brokerId()
                && topic.hasPartition(id.partition())
                && topic.hasReplicaOn(id.brokerId(), id.partition());
    }

    private Behavior<ReplicaMessage> metadataBehavior(ReplicaId id, ClusterIdentity identity, ReplicaContext context) {
        long logBytesMax = settings.cluster().metadataLogBytesMax();
        ReplicaContext smallSegments = context.withLog(context.log().withSegmentBytes(logBytesMax / METADATA_SEGMENTS));
        return MetadataReplica.create(
                settings.brokerId(),
                identity.initialVoters(),
                () -> peers.routes().keySet(),
                view,
                this,
                parent -> RaftActor.create(metadataGroup(id, identity), smallSegments, parent),
                METADATA_PROPOSALS_MAX,
                logBytesMax);
    }

    /**
     * Describes the metadata Raft group. A bootstrap voter may start with an empty log only until it is registered.
     * After that, an empty log means that data was lost.
     */
    private RaftGroup metadataGroup(ReplicaId id, ClusterIdentity identity) {
        Set<Integer> voters = directory.cluster().orElseThrow().members().voters();
        return new RaftGroup(
                id,
                Membership.ofVoters(
                        identity.initialVoters().stream().map(NodeId::new).collect(Collectors.toSet())),
                identity.bootstrapDirectoryIds().contains(directory.directoryId()) && !directory.isRegistered(),
                voters.size() - (voters.contains(settings.brokerId()) ? 1 : 0),
                OffsetReader.withoutOffsets(),
                () -> new MetadataStateMachine(identity.initialVoters()));
    }
}
