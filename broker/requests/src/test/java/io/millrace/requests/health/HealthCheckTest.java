package io.millrace.requests.health;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestInbox;
import akka.actor.typed.ActorRef;
import akka.actor.typed.javadsl.Behaviors;
import com.typesafe.config.ConfigFactory;
import io.millrace.controller.metadata.BrokerRegistration;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.DynamicSettings;
import io.millrace.controller.metadata.Endpoint;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.MemberDecisions;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.quorum.MetadataView;
import io.millrace.node.config.DiskReserve;
import io.millrace.node.routing.InspectionClient;
import io.millrace.node.routing.Leader;
import io.millrace.node.routing.LeaderView;
import io.millrace.node.routing.ReplicaInspector;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.replica.api.PartitionCommand;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.replica.api.ProposalCounters;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.model.Payload;
import io.millrace.raft.transport.PeerId;
import io.millrace.raft.transport.PeerRoute;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicInteger;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Test;

/** Tests the checks on broker 1 of three, which leads partition 0 of the topic "orders" and follows partition 1. */
class HealthCheckTest {
    private static final ActorTestKit KIT = ActorTestKit.create(
            ConfigFactory.parseString("akka.actor.provider = local").withFallback(ConfigFactory.load()));
    private static final long TOPIC = 17;
    private static final ReplicaId LED = new ReplicaId("orders", TOPIC, 0, 1);
    private static final ReplicaId FOLLOWED = new ReplicaId("orders", TOPIC, 1, 1);
    private static final PartitionKey LED_KEY = new PartitionKey(TOPIC, 0);
    private static final DiskReserve RESERVE = new DiskReserve(1_000);

    private final Map<PartitionKey, Leader> leaders =
            new HashMap<>(Map.of(LED_KEY, leader(1, true), new PartitionKey(TOPIC, 1), leader(2, true)));
    private final Map<ReplicaId, Optional<PartitionStatus>> statuses = new HashMap<>();
    private List<String> missing = List.of();

    private Set<Integer> alive = Set.of(1, 2, 3);
    private long newAfterIndex = TOPIC;
    private Map<PartitionKey, Long> committedBefore = Map.of(LED_KEY, 90L);
    private List<List<Integer>> replicas = List.of(List.of(1, 2, 3), List.of(2, 3, 1));
    private OptionalInt controller = OptionalInt.of(2);
    private DiskReport.State disk = new DiskReport.State(DiskSpace.NORMAL, 1_000_000);
    private FileDescriptors files = new FileDescriptors(500, 1_000);
    private final TreeMap<Integer, Duration> clockDifferences = new TreeMap<>();

    HealthCheckTest() {
        statuses.put(LED, Optional.of(leading(peer(2, true, 95, 50), peer(3, true, 100, 50))));
        statuses.put(FOLLOWED, Optional.of(status(FOLLOWED, "RUNNING", null, null, "FOLLOWER", List.of())));
    }

    private static Leader leader(int broker, boolean reachable) {
        return reachable
                ? new Leader(
                        3,
                        OptionalInt.of(broker),
                        TestInbox.<PartitionCommand>create().getRef(),
                        List.of(1, 2, 3))
                : new Leader(3, OptionalInt.empty(), null);
    }

    private static PartitionStatus.Peer peer(int broker, boolean voter, long matchIndex, long responseWaitMillis) {
        return new PartitionStatus.Peer(
                broker, voter, matchIndex, 100 - matchIndex, false, 3_600_000L, responseWaitMillis);
    }

    private static PartitionStatus leading(PartitionStatus.Peer... peers) {
        return status(LED, "RUNNING", null, null, "LEADER", List.of(peers));
    }

    private static PartitionStatus status(
            ReplicaId id,
            String state,
            @Nullable String problem,
            @Nullable String damage,
            String role,
            List<PartitionStatus.Peer> peers) {
        return new PartitionStatus(
                id.topic(),
                id.topicId(),
                id.partition(),
                id.brokerId(),
                state,
                problem,
                damage,
                role,
                3,
                1,
                98,
                100,
                100,
                0,
                90,
                90,
                1_000,
                90,
                0,
                new ProposalCounters(0, 0, 0),
                peers,
                null);
    }

    @AfterAll
    static void stop() {
        KIT.shutdownTestKit();
    }

    private ClusterMetadata metadata() {
        TreeMap<Integer, BrokerRegistration> brokers = new TreeMap<>();
        for (int broker = 1; broker <= 3; broker++) {
            brokers.put(
                    broker,
                    new BrokerRegistration(
                            broker, "d" + broker, new Endpoint("h", 1), new Endpoint("h", 2), Optional.empty()));
        }
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        topics.put("orders", new TopicMetadata("orders", TOPIC, new UUID(0, 1), 3, replicas));
        return new ClusterMetadata(
                Optional.of("c"),
                1,
                controller,
                brokers,
                new TreeSet<>(),
                topics,
                DynamicSettings.NONE,
                false,
                MetadataQuorum.of(Set.of(1, 2, 3)),
                SecurityMetadata.EMPTY,
                FeatureRange.INITIAL_LEVEL,
                MemberDecisions.NONE,
                ClusterRole.INITIAL,
                100);
    }

    private HealthCheck.Result check() {
        return HealthCheck.of(new HealthCheck.Observations(
                1,
                missing,
                metadata(),
                alive::contains,
                key -> Optional.ofNullable(leaders.get(key)),
                statuses,
                0,
                committedBefore,
                newAfterIndex,
                RESERVE,
                disk,
                Optional.of("the largest owner is User:eve with 1 GiB"),
                files,
                List.of(),
                clockDifferences));
    }

    private List<String> findings() {
        List<String> findings = new ArrayList<>();
        check().findings().forEach(one -> findings.add(one.problem() + " " + one.subject()));
        return findings;
    }

    @Test
    void slightFollowerLagIsCountedButNotAProblem() {
        HealthCheck.Result result = check();

        assertThat(result.findings()).isEmpty();
        assertThat(result.statistics()).isEqualTo(new HealthStatistics(1, 2, 0, 0, 0, 5, 2));
        assertThat(result.committed()).isEqualTo(Map.of(LED_KEY, 98L));
    }

    @Test
    void quiescedPartitionWithUnreachableReplicaIsUnderReplicated() {
        statuses.remove(LED);
        assertThat(findings()).isEmpty();
        alive = Set.of(1, 2);
        assertThat(findings()).containsExactly("BROKER_DOWN broker 3", "UNDER_REPLICATED orders-0");
        assertThat(check().statistics().underReplicated()).isEqualTo(1);
    }

    @Test
    void passivePartitionWithALaggingReplicaIsUnderReplicated() {
        statuses.remove(LED);
        leaders.put(LED_KEY, new Leader(3, OptionalInt.of(1), leader(1, true).readyRef(), List.of(1, 2)));

        assertThat(check().findings())
                .containsExactly(new Finding(Problem.UNDER_REPLICATED, "orders-0", "broker 3 is not in sync"));
    }

    @Test
    void followerMissingOldCommitsIsUnderReplicated() {
        committedBefore = Map.of(LED_KEY, 96L);

        assertThat(check().findings())
                .containsExactly(new Finding(Problem.UNDER_REPLICATED, "orders-0", "broker 2 lacks 5 entries"));
        assertThat(check().statistics().underReplicated()).isEqualTo(1);
    }

    @Test
    void unresponsiveNonVotingOrMissingFollowerIsUnderReplicated() {
        statuses.put(LED, Optional.of(leading(peer(2, true, 100, 60_000), peer(3, true, 100, 50))));
        assertThat(findings()).containsExactly("UNDER_REPLICATED orders-0");
        statuses.put(LED, Optional.of(leading(peer(2, true, 100, 50), peer(3, false, 100, 50))));
        assertThat(findings()).containsExactly("UNDER_REPLICATED orders-0");
        statuses.put(LED, Optional.of(leading(peer(2, true, 100, 50))));
        assertThat(findings()).containsExactly("UNDER_REPLICATED orders-0");
    }

    @Test
    void unreachableBrokerIsReportedWithAffectedPartitions() {
        alive = Set.of(1, 2);

        assertThat(findings()).containsExactly("BROKER_DOWN broker 3", "UNDER_REPLICATED orders-0");
    }

    @Test
    void relayedRouteIsReportedAsABrokenLink() {
        var relayed = new PeerRoute(new PeerId(1, 11, "one", 1), Payload.EMPTY, 2, 1, false);
        var direct = new PeerRoute(new PeerId(2, 22, "two", 1), Payload.EMPTY, 2, 2, false);

        assertThat(HealthCheck.brokenLinks(3, List.of(relayed, direct)))
                .containsExactly(new Finding(
                        Problem.LINK_DOWN, "link between brokers 1 and 3", "its traffic is relayed by broker 2"));
    }

    @Test
    void firstElectionOfANewPartitionIsNoProblemWhileItsBrokersRun() {
        newAfterIndex = TOPIC - 1;
        leaders.put(new PartitionKey(TOPIC, 1), leader(2, false));
        leaders.remove(LED_KEY);
        statuses.put(LED, Optional.empty());
        assertThat(findings()).isEmpty();
        assertThat(check().statistics().offlinePartitions()).isEqualTo(2);

        alive = Set.of(1, 2);
        assertThat(findings()).contains("NO_LEADER orders-0");
    }

    @Test
    void monitorReportsAMissingLeaderOnlyIfItIsStillMissingAMomentLater() {
        ActorRef<ReplicaInspector.Command> inspector = KIT.spawn(Behaviors.receiveMessage(command -> {
            ((ReplicaInspector.Inspect) command).result().complete(Map.of());
            return Behaviors.same();
        }));
        MetadataView view = new MetadataView();
        view.publish(new MetadataView.State(metadata(), true, Optional.empty()));
        AtomicInteger misses = new AtomicInteger(1);
        var sources = new HealthMonitor.Sources(
                1,
                new Readiness(),
                view,
                alive::contains,
                key -> Optional.of(leader(2, misses.getAndDecrement() <= 0)),
                new InspectionClient(
                        new LeaderView(), KIT.system().deadLetters(), inspector, waiter -> {}, Runnable::run),
                id -> true,
                RESERVE,
                new DiskReport(),
                Optional::empty,
                () -> files,
                List::of,
                List.of(),
                Map::of,
                new ClusterClock(() -> 0, () -> 0));
        HealthService health = new HealthService(sources, Clock.systemUTC(), KIT::spawn);

        assertThat(health.check().toCompletableFuture().join().problems())
                .noneMatch(group -> group.problem() == Problem.NO_LEADER);
        misses.set(Integer.MAX_VALUE);
        assertThat(health.check().toCompletableFuture().join().problems())
                .anyMatch(group -> group.problem() == Problem.NO_LEADER);
    }

    @Test
    void partitionWithoutReachableLeaderIsReported() {
        leaders.put(new PartitionKey(TOPIC, 1), leader(2, false));
        leaders.remove(LED_KEY);

        assertThat(findings()).containsExactly("NO_LEADER orders-0", "NO_LEADER orders-1");
        assertThat(check().statistics().offlinePartitions()).isEqualTo(2);
    }

    @Test
    void leaderlessPartitionIsCountedByFirstReachableReplica() {
        leaders.remove(new PartitionKey(TOPIC, 1)); // on brokers 2, 3 and 1
        assertThat(check().statistics().underReplicated())
                .as("broker 2 counts it")
                .isZero();
        leaders.remove(LED_KEY);
        statuses.remove(LED);
        assertThat(check().statistics().underReplicated()).as("orders-0").isEqualTo(1);
        alive = Set.of(1);
        assertThat(check().statistics().underReplicated()).isEqualTo(2);
    }

    @Test
    void partitionWithoutReachableReplicaIsCountedByFirstReachableBroker() {
        replicas = List.of(List.of(1, 2), List.of(2, 3));
        leaders.remove(new PartitionKey(TOPIC, 1));
        statuses.clear();
        alive = Set.of(1);

        assertThat(check().statistics().underReplicated())
                .as("orders-0, which is quiesced without broker 2, and orders-1")
                .isEqualTo(2);
    }

    @Test
    void unknownOrUnreachableControllerIsReported() {
        controller = OptionalInt.empty();
        assertThat(findings()).containsExactly("CONTROLLER_FAILOVER controller");
        controller = OptionalInt.of(3);
        alive = Set.of(1, 2);
        assertThat(findings()).contains("CONTROLLER_FAILOVER controller");
    }

    @Test
    void lostMetadataQuorumIsReportedAsNoController() {
        controller = OptionalInt.of(1);
        alive = Set.of(1);
        assertThat(check().findings())
                .contains(new Finding(
                        Problem.NO_CONTROLLER,
                        "controller",
                        "only [1] of the metadata voters [1, 2, 3] can be reached"));
    }

    @Test
    void unhealthyReplicasAreReported() {
        statuses.put(FOLLOWED, Optional.of(status(FOLLOWED, "FAILED", "no luck", null, "FOLLOWER", List.of())));
        assertThat(check().findings())
                .containsExactly(new Finding(Problem.FAILED_REPLICA, "orders-1 on broker 1", "no luck"));
        statuses.put(FOLLOWED, Optional.of(status(FOLLOWED, "RUNNING", null, "a hole", "FOLLOWER", List.of())));
        assertThat(findings()).containsExactly("DAMAGED_REPLICA orders-1 on broker 1");
        statuses.put(FOLLOWED, Optional.of(status(FOLLOWED, "REBUILDING", null, null, "FOLLOWER", List.of())));
        assertThat(check().findings())
                .containsExactly(new Finding(Problem.REBUILDING_REPLICA, "orders-1 on broker 1", "it cannot vote yet"));
        statuses.put(FOLLOWED, Optional.of(PartitionStatus.notRunning(FOLLOWED, "REBUILDING", null, 3)));
        assertThat(check().findings())
                .as("the replica has no leader to catch up from")
                .containsExactly(new Finding(
                        Problem.REBUILDING_REPLICA, "orders-1 on broker 1", "it cannot vote yet and has no leader"));
        statuses.put(FOLLOWED, Optional.empty());
        assertThat(findings()).containsExactly("RECOVERING_REPLICA orders-1 on broker 1");
    }

    @Test
    void diskIsReportedLowBeforeFull() {
        disk = new DiskReport.State(DiskSpace.NORMAL, 1_999);
        assertThat(findings()).containsExactly("DISK_LOW broker 1");
        disk = new DiskReport.State(DiskSpace.LOW, 900);
        assertThat(findings()).containsExactly("DISK_FULL broker 1");
        assertThat(check().findings().get(0).detail()).endsWith("the largest owner is User:eve with 1 GiB");
        disk = new DiskReport().state();
        assertThat(findings()).isEmpty();
    }

    @Test
    void fileDescriptorsAreReportedLowBeforeExhausted() {
        files = new FileDescriptors(800, 1_000);
        assertThat(findings()).isEmpty();
        files = new FileDescriptors(801, 1_000);
        assertThat(check().findings())
                .containsExactly(new Finding(
                        Problem.FILE_DESCRIPTORS_LOW, "broker 1", "801 of 1000 file descriptors are in use"));
        files = FileDescriptors.UNKNOWN;
        assertThat(findings()).isEmpty();
        files = new FileDescriptors(5_000, Long.MAX_VALUE);
        assertThat(findings()).as("unlimited").isEmpty();
    }

    @Test
    void clockThatDiffersFromMajorityIsReported() {
        clockDifferences.put(2, Duration.ZERO);
        clockDifferences.put(3, Duration.ofMillis(500));
        assertThat(findings()).isEmpty();

        clockDifferences.put(3, Duration.ofMillis(1_500));
        assertThat(check().findings())
                .containsExactly(new Finding(
                        Problem.CLOCK_SKEW, "broker 3", "its clock differs by 1500 ms or more from that of broker 1"));

        clockDifferences.put(2, Duration.ofMillis(700));
        assertThat(check().findings())
                .containsExactly(new Finding(
                        Problem.CLOCK_SKEW,
                        "broker 1",
                        "its clock differs by 700 ms or more from those of brokers 2, 3"));

        clockDifferences.remove(3);
        assertThat(findings()).as("with two clocks, either may be wrong").containsExactly("CLOCK_SKEW broker 2");
    }

    @Test
    void lowFileLimitProducesStartupAdvice() {
        assertThat(new FileDescriptors(300, 20_000).adviceAtStart())
                .contains("The open file limit (ulimit -n) is 20,000, which is enough for about 6,666 replicas."
                        + " At least 65,536 is recommended");
        assertThat(new FileDescriptors(300, 65_536).adviceAtStart()).isEmpty();
        assertThat(FileDescriptors.UNKNOWN.adviceAtStart()).isEmpty();
        FileDescriptors own = FileDescriptors.ofProcess();
        assertThat(own.open()).isBetween(0L, own.max());
    }

    @Test
    void unreadyBrokerReportsUnmetConditions() {
        missing = List.of("it has not joined the cluster");

        assertThat(check().findings())
                .containsExactly(new Finding(Problem.BROKER_NOT_READY, "broker 1", "it has not joined the cluster"));
    }

    @Test
    void problemsHaveFirstSeenTimeAndAreSortedBySeverity() {
        ProblemHistory history = new ProblemHistory();
        Finding low = new Finding(Problem.DISK_LOW, "broker 1", "1");
        Finding leaderless = new Finding(Problem.NO_LEADER, "orders-0", "");
        Instant first = Instant.ofEpochSecond(100);
        Instant second = Instant.ofEpochSecond(200);

        assertThat(history.report(1, first, List.of(), HealthStatistics.NONE).status())
                .isEqualTo(HealthReport.Status.OK);
        assertThat(history.report(1, first, List.of(low), HealthStatistics.NONE).status())
                .isEqualTo(HealthReport.Status.WARNING);
        HealthReport report = history.report(
                1, second, List.of(new Finding(Problem.DISK_LOW, "broker 1", "2"), leaderless), HealthStatistics.NONE);

        assertThat(report.status()).isEqualTo(HealthReport.Status.CRITICAL);
        assertThat(report.problems())
                .extracting(HealthReport.Group::problem)
                .containsExactly(Problem.NO_LEADER, Problem.DISK_LOW);
        assertThat(report.problems()).extracting(HealthReport.Group::since).containsExactly(second, first);
        assertThat(report.problems().get(1).affected().get(0).detail()).isEqualTo("2");
        // A problem that is resolved and returns gets a new start time.
        history.report(1, second, List.of(), HealthStatistics.NONE);
        assertThat(history.report(1, Instant.ofEpochSecond(300), List.of(low), HealthStatistics.NONE)
                        .problems()
                        .get(0)
                        .since())
                .isEqualTo(Instant.ofEpochSecond(300));
    }

    @Test
    void widespreadProblemIsCountedAndOnlyFirstSubjectsListed() {
        List<Finding> many = new ArrayList<>();
        for (int i = 0; i < 500; i++) {
            many.add(new Finding(Problem.NO_LEADER, "orders-" + i, ""));
        }

        HealthReport.Group group = new ProblemHistory()
                .report(1, Instant.EPOCH, many, HealthStatistics.NONE)
                .problems()
                .get(0);

        assertThat(group.count()).isEqualTo(500);
        assertThat(group.affected()).hasSize(ProblemHistory.AFFECTED_MAX);
    }
}
