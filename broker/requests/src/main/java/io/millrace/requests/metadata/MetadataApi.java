package io.millrace.requests.metadata;

import io.millrace.common.dispatch.Tenant;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import java.util.function.IntPredicate;
import java.util.function.Predicate;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * The brokers, topics and leaders, for clients that route their own requests. It responds from local state.
 * Thread-safe.
 *
 * <p>Every method except {@link #awaitElection(BooleanSupplier)} throws {@code BROKER_NOT_READY} until this broker has
 * loaded the metadata. A method that checks permissions can also throw {@code SESSION_EXPIRED}.
 */
public final class MetadataApi {
    /** A partition that has had no leader for longer than this is offline, and waiting for it would be useless. */
    private static final Duration ELECTION_TIME = Duration.ofSeconds(2);

    /** The wait also delays the other partitions of a connection, so it is short. */
    private static final long ELECTION_WAIT_MILLIS_MAX = 250;

    private static final long ELECTION_CHECK_MILLIS = 5;

    /** A client repeats its request until it has all leaders, so each request opens only this many partitions. */
    private static final int OPENED_PARTITIONS_MAX = 128;

    /** A registered broker and its address on the caller's listener. */
    public record Node(
            int id, String host, int port, @Nullable String rack, boolean alive) {}

    /**
     * The cluster.
     *
     * @param controllerId this broker while there is no usable controller, because every broker accepts admin requests
     * @param brokers the brokers that have the caller's listener
     * @param alive the ids of the live brokers, including those without that listener
     */
    public record Cluster(String id, int controllerId, List<Node> brokers, Set<Integer> alive) {}

    /**
     * A leader that accepts requests.
     *
     * @param epoch its Raft term, which it also writes into record batches
     * @param local whether it is this broker
     * @param inSync the brokers of the in-sync replicas
     */
    public record CurrentLeader(int broker, int epoch, boolean local, List<Integer> inSync) {}

    /** A partition and its replicas, the preferred leader first. */
    public record PartitionInfo(int partition, Optional<CurrentLeader> leader, List<Integer> replicas) {}

    /** A topic and all of its partitions. */
    public record TopicInfo(String name, long id, List<PartitionInfo> partitions) {}

    private final AccessControl access;
    private final TopicLookup topics;
    private final LeaderHints leaders;
    private final IntPredicate alive;
    private final Executor executor;

    public MetadataApi(
            AccessControl access, TopicLookup topics, LeaderHints leaders, IntPredicate alive, Executor executor) {

        this.access = access;
        this.topics = topics;
        this.leaders = leaders;
        this.alive = alive.and(leaders.suspected().negate());
        this.executor = executor;
    }

    /** Returns the cluster, which every authenticated caller may see. */
    public Cluster cluster(RequestContext caller) {
        ClusterMetadata known = topics.metadata();
        Set<Integer> live = liveBrokers(known);
        List<Node> brokers = new ArrayList<>();
        known.brokers()
                .forEach((id, broker) -> broker.endpoint(caller.listener())
                        .ifPresent(address -> brokers.add(new Node(
                                id,
                                address.host(),
                                address.port(),
                                broker.rack().orElse(null),
                                live.contains(id)))));
        int controller = known.controllerId().stream()
                .filter(id -> alive.test(id) && leaders.endpoint(id, caller).isPresent())
                .findFirst()
                .orElse(leaders.broker());
        return new Cluster(known.clusterId().orElse(""), controller, brokers, live);
    }

    /** Returns the number of registered brokers, whichever listeners they have. */
    public int brokerCount() {
        return topics.metadata().brokers().size();
    }

    private Set<Integer> liveBrokers(ClusterMetadata known) {
        return known.brokers().keySet().stream()
                .filter(id -> id == leaders.broker() || alive.test(id))
                .collect(Collectors.toSet());
    }

    /** Returns whether this broker reaches no majority of the brokers. The others may then know leaders that it does not. */
    public boolean isInMinority() {
        ClusterMetadata known = topics.metadata();
        return liveBrokers(known).size() <= known.brokers().size() / 2;
    }

    /** Returns all topics that the caller may describe, including internal ones. */
    public List<TopicInfo> visibleTopics(RequestContext caller) {
        Predicate<String> visible = access.visibleTopics(caller);
        return topics.metadata().topics().values().stream()
                .filter(topic -> visible.test(topic.name()))
                .map(this::describe)
                .toList();
    }

    /** Returns the names of {@link #visibleTopics}, in ascending order. */
    public List<String> visibleTopicNames(RequestContext caller) {
        return topics.metadata().topics().keySet().stream()
                .filter(access.visibleTopics(caller))
                .toList();
    }

    /**
     * Returns a topic, or empty if it does not exist. Throws {@code NOT_AUTHORIZED} without {@code DESCRIBE} on the
     * topic.
     */
    public Optional<TopicInfo> topic(String name, RequestContext caller) {
        access.require(caller, Operation.DESCRIBE, Resource.topic(name));
        return topics.metadata().topic(name).map(this::describe);
    }

    /** Opens the partitions of these topics that have no leader, ahead of those that no client has asked for. */
    public void openLeaderless(List<TopicInfo> wanted) {
        int opened = 0;
        for (TopicInfo topic : wanted) {
            for (PartitionInfo partition : topic.partitions()) {
                if (partition.leader().isEmpty() && hasLiveMajority(partition) && opened++ < OPENED_PARTITIONS_MAX) {
                    leaders.leaders()
                            .onLeaderNeeded(new PartitionTarget(topic.name(), topic.id(), partition.partition()));
                }
            }
        }
    }

    private boolean hasLiveMajority(PartitionInfo partition) {
        return 2 * partition.replicas().stream().filter(alive::test).count()
                > partition.replicas().size();
    }

    /** Returns the name of a topic, without authorization. A listener uses it to address another operation. */
    public Optional<String> topicName(long id) {
        return topics.topicWithId(id).map(TopicMetadata::name);
    }

    /** Returns a partition's leader, without authorization. A listener uses it to explain a NO_LEADER error. */
    public Optional<CurrentLeader> leader(String topic, int partition) {
        return topics.metadata().topic(topic).flatMap(known -> leader(known.id(), partition));
    }

    /**
     * Waits briefly until the condition holds, but only while an election may be in progress. A client that is sent
     * away without a leader backs off, usually for longer than the rest of the election.
     *
     * @param elected whether the partitions of interest have leaders
     */
    public CompletionStage<Void> awaitElection(BooleanSupplier elected) {
        return awaitElection(elected, System.nanoTime() + TimeUnit.MILLISECONDS.toNanos(ELECTION_WAIT_MILLIS_MAX));
    }

    private CompletionStage<Void> awaitElection(BooleanSupplier elected, long deadlineNanos) {
        if (!leaders.leaders().lostLeaderWithin(ELECTION_TIME)
                || System.nanoTime() - deadlineNanos >= 0
                || elected.getAsBoolean()) {
            return CompletableFuture.completedFuture(null);
        }
        Executor nextCheck = CompletableFuture.delayedExecutor(
                ELECTION_CHECK_MILLIS, TimeUnit.MILLISECONDS, Tenant.current().on(executor));
        return CompletableFuture.runAsync(() -> {}, nextCheck)
                .thenCompose(due -> awaitElection(elected, deadlineNanos));
    }

    private TopicInfo describe(TopicMetadata topic) {
        return new TopicInfo(
                topic.name(),
                topic.id(),
                IntStream.range(0, topic.partitionCount())
                        .mapToObj(
                                number -> new PartitionInfo(number, leader(topic.id(), number), topic.replicas(number)))
                        .toList());
    }

    private Optional<CurrentLeader> leader(long topicId, int partition) {
        return leaders.advertisedLeader(new PartitionKey(topicId, partition)).map(leader -> {
            int broker = leader.broker().orElseThrow();
            return new CurrentLeader(broker, (int) leader.term(), broker == leaders.broker(), leader.inSync());
        });
    }
}
