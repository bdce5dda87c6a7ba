package io.millrace.requests.health;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.config.DiskReserve;
import io.millrace.node.routing.Leader;
import io.millrace.node.storage.DiskReport;
import io.millrace.partition.replica.api.PartitionStatus;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.PartitionKey;
import io.millrace.raft.log.storage.DiskSpace;
import io.millrace.raft.transport.PeerRoute;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.SortedMap;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.IntPredicate;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** A single health check, which derives problems from a broker's observations. */
final class HealthCheck {
    /** How long a follower may leave requests unanswered. Unless quiesced, it responds ten times per second. */
    private static final long UNRESPONSIVE_MILLIS_MAX = 3_000;

    private static final Duration CLOCK_DIFFERENCE_MAX = Duration.ofMillis(500);

    /**
     * The observations of one broker.
     *
     * @param missing its unmet readiness conditions
     * @param alive tests whether a broker is reachable
     * @param statuses the statuses of its active replicas; empty for a replica that did not respond
     * @param quiesced the number of its replicas that were not queried because they are quiesced
     * @param newAfterIndex partitions that a later metadata entry created may still be in their first election
     * @param committedBefore the commit index, a few seconds ago, of each partition that it leads
     * @param largestOwner describes the owner whose topics take the most space on its disk
     * @param clockDifferences a lower bound on each other broker's clock skew
     */
    record Observations(
            int brokerId,
            List<String> missing,
            ClusterMetadata metadata,
            IntPredicate alive,
            Function<PartitionKey, Optional<Leader>> leaders,
            Map<ReplicaId, Optional<PartitionStatus>> statuses,
            int quiesced,
            Map<PartitionKey, Long> committedBefore,
            long newAfterIndex,
            DiskReserve reserve,
            DiskReport.State disk,
            Optional<String> largestOwner,
            FileDescriptors files,
            List<String> connectionLimitsReached,
            SortedMap<Integer, Duration> clockDifferences) {}

    /**
     * The result of a check.
     *
     * @param committed the current commit index of each locally led partition, for {@link Observations#committedBefore} of a
     *     later check
     */
    record Result(List<Finding> findings, HealthStatistics statistics, Map<PartitionKey, Long> committed) {}

    private final Observations observed;
    private final List<Finding> findings = new ArrayList<>();
    private final Map<PartitionKey, Long> committed = new HashMap<>();
    private final Set<PartitionKey> starting = new HashSet<>();
    private int leaders;
    private int underReplicated;
    private int offlinePartitions;
    private long lagEntriesMax;
    private long uncommittedEntriesMax;

    private HealthCheck(Observations observed) {
        this.observed = observed;
    }

    static Result of(Observations observed) {
        HealthCheck check = new HealthCheck(observed);
        check.checkBroker();
        check.checkCluster();
        check.checkClocks();
        observed.metadata().topics().values().forEach(check::checkLeaders);
        observed.statuses().forEach(check::checkReplica);
        HealthStatistics statistics = new HealthStatistics(
                check.leaders,
                (int) observed.statuses().keySet().stream()
                                .filter(id -> !id.isMetadata())
                                .count()
                        + observed.quiesced(),
                observed.quiesced(),
                check.underReplicated,
                check.offlinePartitions,
                check.lagEntriesMax,
                check.uncommittedEntriesMax);
        return new Result(check.findings, statistics, check.committed);
    }

    /** Returns the links of a broker that are bypassed by a relay. Both ends report the same subject. */
    static List<Finding> brokenLinks(int brokerId, Collection<PeerRoute> routes) {
        return routes.stream()
                .filter(route -> !route.isDirect())
                .map(route -> new Finding(
                        Problem.LINK_DOWN,
                        "link between brokers "
                                + Math.min(brokerId, route.peer().brokerId()) + " and "
                                + Math.max(brokerId, route.peer().brokerId()),
                        "its traffic is relayed by broker " + route.via()))
                .toList();
    }

    /** A broker that has withdrawn is not down. It has no routes, so it cannot judge the rest of the cluster either. */
    static void removeEffectsOfWithdrawals(int brokerId, List<Finding> findings) {
        List<String> withdrawn = findings.stream()
                .filter(finding -> finding.problem() == Problem.BROKER_WITHDRAWN)
                .map(Finding::subject)
                .toList();
        boolean isolated = withdrawn.contains("broker " + brokerId);
        findings.removeIf(finding -> switch (finding.problem()) {
            case BROKER_DOWN -> isolated || withdrawn.contains(finding.subject());
            case NO_LEADER, NO_CONTROLLER, UNDER_REPLICATED -> isolated;
            default -> false;
        });
    }

    private void checkBroker() {
        String self = "broker " + observed.brokerId();
        if (!observed.missing().isEmpty()) {
            report(Problem.BROKER_NOT_READY, self, String.join(", ", observed.missing()));
        }
        long reserve = observed.reserve().bytes();
        String spaceDetail =
                ByteSize.format(observed.disk().freeBytes()) + " free, the reserve is " + ByteSize.format(reserve)
                        + observed.largestOwner().map(owner -> "; " + owner).orElse("");
        if (observed.disk().space() != DiskSpace.NORMAL) {
            report(Problem.DISK_FULL, self, spaceDetail);
        } else if (reserve > 0 && observed.disk().isKnown() && observed.disk().freeBytes() < 2 * reserve) {
            report(Problem.DISK_LOW, self, spaceDetail);
        }
        if (observed.files().areLow()) {
            report(
                    Problem.FILE_DESCRIPTORS_LOW,
                    self,
                    observed.files().open() + " of " + observed.files().max() + " file descriptors are in use");
        }
        observed.connectionLimitsReached().forEach(limit -> report(Problem.CONNECTION_LIMIT_REACHED, self, limit));
    }

    private void checkCluster() {
        observed.metadata().brokers().values().stream()
                .filter(broker -> !observed.alive().test(broker.brokerId()))
                .forEach(broker -> report(
                        Problem.BROKER_DOWN,
                        "broker " + broker.brokerId(),
                        broker.declaredLost() ? "was declared lost" : "cannot be reached"));
        OptionalInt controller = observed.metadata().controllerId();
        MetadataQuorum quorum = observed.metadata().quorum();
        List<Integer> voters =
                quorum.voters().stream().filter(observed.alive()::test).toList();
        if (voters.size() <= quorum.voters().size() / 2 && !quorum.voters().isEmpty()) {
            // The controller itself does not notice the lost quorum until it gets a request.
            report(
                    Problem.NO_CONTROLLER,
                    "controller",
                    "only " + voters + " of the metadata voters " + quorum.voters() + " can be reached");
        } else if (controller.isEmpty() || !observed.alive().test(controller.getAsInt())) {
            report(
                    Problem.CONTROLLER_FAILOVER,
                    "controller",
                    controller.isEmpty()
                            ? "no controller is known"
                            : "the last controller was on broker " + controller.getAsInt()
                                    + ", which cannot be reached");
        }
    }

    /** Checks for clock skew. If one clock differs from most others, all brokers report that one. */
    private void checkClocks() {
        SortedMap<Integer, Duration> skewed = new TreeMap<>(observed.clockDifferences());
        skewed.values().removeIf(difference -> difference.compareTo(CLOCK_DIFFERENCE_MAX) <= 0);
        if (skewed.size() > 1 && skewed.size() > observed.clockDifferences().size() / 2) {
            reportClockSkew(observed.brokerId(), skewed.keySet(), Collections.min(skewed.values()));
        } else {
            skewed.forEach((broker, difference) -> reportClockSkew(broker, Set.of(observed.brokerId()), difference));
        }
    }

    private void reportClockSkew(int broker, Set<Integer> others, Duration difference) {
        report(
                Problem.CLOCK_SKEW,
                "broker " + broker,
                "its clock differs by " + difference.toMillis() + " ms or more from "
                        + (others.size() == 1 ? "that of broker " : "those of brokers ")
                        + others.stream().map(String::valueOf).collect(Collectors.joining(", ")));
    }

    private void checkLeaders(TopicMetadata topic) {
        for (int number = 0; number < topic.partitionCount(); number++) {
            PartitionKey key = new PartitionKey(topic.id(), number);
            Optional<Leader> leader = observed.leaders().apply(key);
            if (topic.createdAt(number) > observed.newAfterIndex()
                    && topic.replicas(number).stream().allMatch(observed.alive()::test)) {
                starting.add(key);
            }
            if (leader.isEmpty() || leader.get().readyRef() == null) {
                offlinePartitions++;
                underReplicated += isCountingBroker(topic.replicas(number)) ? 1 : 0;
                if (!starting.contains(key)) {
                    report(
                            Problem.NO_LEADER,
                            topic.name() + "-" + number,
                            "replicas on brokers " + topic.replicas(number));
                }
            } else if (leader.get().broker().equals(OptionalInt.of(observed.brokerId()))) {
                leaders++;
                if (topic.isRebuilding(number)) {
                    reportUnderReplicated(
                            new ReplicaId(topic.name(), topic.id(), number, observed.brokerId()),
                            List.of("it was recovered, and does not have all of its replicas "
                                    + topic.targetReplicas(number) + " yet"));
                } else {
                    checkQuiesced(topic, number, leader.get().inSync());
                }
            }
        }
    }

    /**
     * Returns whether this broker counts a leaderless partition as under-replicated. Exactly one broker does, so that
     * the statistics can be summed: the first reachable replica, or else the first reachable broker.
     */
    private boolean isCountingBroker(List<Integer> replicas) {
        return Stream.concat(replicas.stream(), observed.metadata().brokers().keySet().stream())
                .filter(observed.alive()::test)
                .findFirst()
                .equals(Optional.of(observed.brokerId()));
    }

    /** Checks a quiesced or passive partition without querying it. */
    private void checkQuiesced(TopicMetadata topic, int number, List<Integer> inSync) {
        ReplicaId own = new ReplicaId(topic.name(), topic.id(), number, observed.brokerId());
        List<String> behind = topic.replicas(number).stream()
                .filter(broker -> !observed.alive().test(broker) || !inSync.contains(broker))
                .map(broker ->
                        "broker " + broker + (observed.alive().test(broker) ? " is not in sync" : " cannot be reached"))
                .toList();
        if (!behind.isEmpty()
                && !observed.statuses().containsKey(own)
                && !starting.contains(new PartitionKey(topic.id(), number))) {
            reportUnderReplicated(own, behind);
        }
    }

    private void reportUnderReplicated(ReplicaId leader, List<String> behind) {
        underReplicated++;
        report(Problem.UNDER_REPLICATED, leader.topic() + "-" + leader.partition(), String.join(", ", behind));
    }

    private void checkReplica(ReplicaId id, Optional<PartitionStatus> response) {
        if (starting.contains(new PartitionKey(id.topicId(), id.partition()))
                && response.map(status -> status.state().equals("RECOVERING")).orElse(true)) {
            return;
        }
        String subject = id.topic() + "-" + id.partition() + " on broker " + id.brokerId();
        if (response.isEmpty()) {
            report(Problem.RECOVERING_REPLICA, subject, "it is not responding");
            return;
        }
        PartitionStatus status = response.get();
        switch (status.state()) {
            case "FAILED" -> report(Problem.FAILED_REPLICA, subject, String.valueOf(status.problem()));
            case "RECOVERING" -> report(Problem.RECOVERING_REPLICA, subject, "its log is not open yet");
            case "REBUILDING" ->
                report(
                        Problem.REBUILDING_REPLICA,
                        subject,
                        "it cannot vote yet" + (status.leader() == null ? " and has no leader" : ""));
            default -> {}
        }
        if (status.corruption() != null) {
            report(Problem.DAMAGED_REPLICA, subject, status.corruption());
        }
        if (status.role().equals("LEADER")) {
            checkFollowers(id, status);
        }
    }

    private void checkFollowers(ReplicaId id, PartitionStatus leader) {
        PartitionKey key = new PartitionKey(id.topicId(), id.partition());
        committed.put(key, leader.commitIndex());
        uncommittedEntriesMax = Math.max(uncommittedEntriesMax, leader.lastIndex() - leader.commitIndex());
        List<Integer> assigned = observed.metadata()
                .topic(id.topic())
                .filter(topic -> topic.id() == id.topicId() && topic.hasPartition(id.partition()))
                .map(topic -> topic.replicas(id.partition()))
                .orElse(List.of());
        long requiredIndex = observed.committedBefore().getOrDefault(key, 0L);
        List<String> behind = new ArrayList<>();
        for (int broker : assigned) {
            Optional<PartitionStatus.Peer> peer = leader.peers().stream()
                    .filter(one -> one.brokerId() == broker)
                    .findFirst();
            if (broker != id.brokerId()) {
                peer.ifPresent(one -> lagEntriesMax = Math.max(lagEntriesMax, one.lagEntries()));
                problemOf(peer, broker, requiredIndex)
                        .ifPresent(problem -> behind.add("broker " + broker + " " + problem));
            }
        }
        if (!behind.isEmpty()) {
            reportUnderReplicated(id, behind);
        }
    }

    /**
     * Returns why a follower is out of sync, if it is. Under load a follower always lags a little, so it counts only if
     * it lacks entries that were committed a few seconds ago.
     */
    private Optional<String> problemOf(Optional<PartitionStatus.Peer> peer, int broker, long requiredIndex) {
        if (!observed.alive().test(broker)) {
            return Optional.of("cannot be reached");
        } else if (peer.isEmpty()) {
            return Optional.of("is not a member of the Raft group");
        } else if (peer.get().responseWaitMillis() > UNRESPONSIVE_MILLIS_MAX) {
            return Optional.of("has not responded for " + peer.get().responseWaitMillis() + " ms");
        } else if (peer.get().matchIndex() < requiredIndex) {
            return Optional.of("lacks " + peer.get().lagEntries() + " entries");
        }
        return peer.get().voter() ? Optional.empty() : Optional.of("cannot vote yet");
    }

    private void report(Problem problem, String subject, String detail) {
        findings.add(new Finding(problem, subject, detail));
    }
}
