package io.millrace.broker.health;

import io.millrace.broker.disk.DiskReport;
import io.millrace.broker.disk.DiskReserve;
import io.millrace.broker.routing.Leader;
import io.millrace.broker.routing.PartitionKey;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.partition.replica.DiskSpace;
import io.millrace.partition.replica.PartitionStatus;
import io.millrace.partition.replica.ReplicaId;
import io.millrace.protocol.ByteSize;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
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
    private static final long SILENT_MILLIS_MAX = 3_000;

    private static final Duration CLOCK_DIFFERENCE_MAX = Duration.ofMillis(500);

    /**
     * The observations of one broker.
     *
     * @param missing its unmet readiness conditions
     * @param alive tests whether a broker is reachable
     * @param statuses the statuses of its active replicas; empty for a replica that did not respond
     * @param quiesced the number of its replicas that were not queried because they are quiesced
     * @param committedBefore the commit index, a few seconds ago, of each partition that it leads
     * @param clockDifferences a lower bound on each other broker's clock skew
     */
    record Seen(
            int brokerId,
            List<String> missing,
            ClusterMetadata metadata,
            IntPredicate alive,
            Function<PartitionKey, Optional<Leader>> leaders,
            Map<ReplicaId, Optional<PartitionStatus>> statuses,
            int asleep,
            Map<PartitionKey, Long> committedBefore,
            DiskReserve reserve,
            DiskReport.State disk,
            FileDescriptors files,
            List<String> connectionLimitsReached,
            SortedMap<Integer, Duration> clockDifferences) {}

    /**
     * The result of a check.
     *
     * @param committed the current commit index of each locally led partition, for {@link Seen#committedBefore} of a
     *     later check
     */
    record Result(List<Finding> findings, Figures statistics, Map<PartitionKey, Long> committed) {}

    private final Seen seen;
    private final List<Finding> findings = new ArrayList<>();
    private final Map<PartitionKey, Long> committed = new HashMap<>();
    private int leaders;
    private int underReplicated;
    private int offlinePartitions;
    private long lagEntriesMax;
    private long uncommittedEntriesMax;

    private HealthCheck(Seen seen) {
        this.seen = seen;
    }

    static Result of(Seen seen) {
        HealthCheck check = new HealthCheck(seen);
        check.broker();
        check.brokers();
        check.clocks();
        seen.metadata().topics().values().forEach(check::leadersOf);
        seen.statuses().forEach(check::replica);
        Figures statistics = new Figures(
                check.leaders,
                (int) seen.statuses().keySet().stream()
                                .filter(id -> !id.isOfMetadata())
                                .count()
                        + seen.asleep(),
                seen.asleep(),
                check.underReplicated,
                check.offlinePartitions,
                check.lagEntriesMax,
                check.uncommittedEntriesMax);
        return new Result(check.findings, statistics, check.committed);
    }

    private void broker() {
        String self = "broker " + seen.brokerId();
        if (!seen.missing().isEmpty()) {
            found(Problem.BROKER_NOT_READY, self, String.join(", ", seen.missing()));
        }
        long reserve = seen.reserve().bytes();
        String room = ByteSize.text(seen.disk().freeBytes()) + " free, the reserve is " + ByteSize.text(reserve);
        if (seen.disk().space() != DiskSpace.NORMAL) {
            found(Problem.DISK_FULL, self, room);
        } else if (reserve > 0 && seen.disk().isKnown() && seen.disk().freeBytes() < 2 * reserve) {
            found(Problem.DISK_LOW, self, room);
        }
        if (seen.files().areLow()) {
            found(
                    Problem.FILE_DESCRIPTORS_LOW,
                    self,
                    seen.files().open() + " of " + seen.files().max() + " file descriptors are in use");
        }
        seen.connectionLimitsReached().forEach(limit -> found(Problem.CONNECTION_LIMIT_REACHED, self, limit));
    }

    private void brokers() {
        seen.metadata().brokers().keySet().stream()
                .filter(broker -> !seen.alive().test(broker))
                .forEach(broker -> found(Problem.BROKER_DOWN, "broker " + broker, "cannot be reached"));
        OptionalInt controller = seen.metadata().controllerId();
        MetadataQuorum quorum = seen.metadata().quorum();
        List<Integer> voters =
                quorum.voters().stream().filter(seen.alive()::test).toList();
        if (voters.size() <= quorum.voters().size() / 2 && !quorum.voters().isEmpty()) {
            // The controller itself does not notice the lost quorum until it gets a request.
            found(
                    Problem.NO_CONTROLLER,
                    "controller",
                    "only " + voters + " of the metadata voters " + quorum.voters() + " can be reached");
        } else if (controller.isEmpty() || !seen.alive().test(controller.getAsInt())) {
            found(
                    Problem.CONTROLLER_FAILOVER,
                    "controller",
                    controller.isEmpty()
                            ? "no controller is known"
                            : "the last controller was on broker " + controller.getAsInt() + ", which cannot be reached");
        }
    }

    /** Checks for clock skew. If one clock differs from most others, all brokers report that one. */
    private void clocks() {
        SortedMap<Integer, Duration> differ = new TreeMap<>(seen.clockDifferences());
        differ.values().removeIf(difference -> difference.compareTo(CLOCK_DIFFERENCE_MAX) <= 0);
        if (differ.size() > 1 && differ.size() > seen.clockDifferences().size() / 2) {
            clockOf(seen.brokerId(), differ.keySet(), Collections.min(differ.values()));
        } else {
            differ.forEach((broker, difference) -> clockOf(broker, Set.of(seen.brokerId()), difference));
        }
    }

    private void clockOf(int broker, Set<Integer> others, Duration difference) {
        found(
                Problem.CLOCK_SKEW,
                "broker " + broker,
                "its clock differs by " + difference.toMillis() + " ms or more from "
                        + (others.size() == 1 ? "that of broker " : "those of brokers ")
                        + others.stream().map(String::valueOf).collect(Collectors.joining(", ")));
    }

    private void leadersOf(TopicMetadata topic) {
        for (int number = 0; number < topic.partitionCount(); number++) {
            Optional<Leader> leader = seen.leaders().apply(new PartitionKey(topic.id(), number));
            if (leader.isEmpty() || leader.get().readyRef() == null) {
                offlinePartitions++;
                underReplicated += counts(topic.replicas(number)) ? 1 : 0;
                found(Problem.NO_LEADER, topic.name() + "-" + number, "replicas on brokers " + topic.replicas(number));
            } else if (leader.get().broker().equals(OptionalInt.of(seen.brokerId()))) {
                leaders++;
                asleepWithout(topic, number);
            }
        }
    }

    /**
     * Returns whether this broker counts a leaderless partition as under-replicated. Exactly one broker does, so that
     * the statistics can be summed: the first reachable replica, or else the first reachable broker.
     */
    private boolean counts(List<Integer> replicas) {
        return Stream.concat(replicas.stream(), seen.metadata().brokers().keySet().stream())
                .filter(seen.alive()::test)
                .findFirst()
                .equals(Optional.of(seen.brokerId()));
    }

    /**
     * Checks a quiesced partition without querying it. Its followers are up to date, except for those that were down
     * when it quiesced.
     */
    private void asleepWithout(TopicMetadata topic, int number) {
        ReplicaId own = new ReplicaId(topic.name(), topic.id(), number, seen.brokerId());
        List<Integer> replicas = topic.replicas(number);
        if (seen.statuses().containsKey(own) || replicas.stream().allMatch(seen.alive()::test)) {
            return;
        }
        underReplicated(
                own,
                replicas.stream()
                        .filter(broker -> !seen.alive().test(broker))
                        .map(broker -> "broker " + broker + " cannot be reached")
                        .toList());
    }

    private void underReplicated(ReplicaId leader, List<String> behind) {
        underReplicated++;
        found(Problem.UNDER_REPLICATED, leader.topic() + "-" + leader.partition(), String.join(", ", behind));
    }

    private void replica(ReplicaId id, Optional<PartitionStatus> answer) {
        String subject = id.topic() + "-" + id.partition() + " on broker " + id.brokerId();
        if (answer.isEmpty()) {
            found(Problem.RECOVERING_REPLICA, subject, "it is not responding");
            return;
        }
        PartitionStatus status = answer.get();
        switch (status.state()) {
            case "FAILED" -> found(Problem.FAILED_REPLICA, subject, String.valueOf(status.problem()));
            case "RECOVERING" -> found(Problem.RECOVERING_REPLICA, subject, "its log is being opened");
            case "REBUILDING" ->
                found(
                        Problem.REBUILDING_REPLICA,
                        subject,
                        "it cannot vote yet" + (status.leader() == null ? " and has no leader" : ""));
            default -> {}
        }
        if (status.damage() != null) {
            found(Problem.DAMAGED_REPLICA, subject, status.damage());
        }
        if (status.role().equals("LEADER")) {
            followers(id, status);
        }
    }

    private void followers(ReplicaId id, PartitionStatus leader) {
        PartitionKey key = new PartitionKey(id.topicId(), id.partition());
        committed.put(key, leader.commitIndex());
        uncommittedEntriesMax = Math.max(uncommittedEntriesMax, leader.lastIndex() - leader.commitIndex());
        List<Integer> assigned = seen.metadata()
                .topic(id.topic())
                .filter(topic -> topic.id() == id.topicId() && topic.hasPartition(id.partition()))
                .map(topic -> topic.replicas(id.partition()))
                .orElse(List.of());
        long mustHave = seen.committedBefore().getOrDefault(key, 0L);
        List<String> behind = new ArrayList<>();
        for (int broker : assigned) {
            Optional<PartitionStatus.Peer> peer = leader.peers().stream()
                    .filter(one -> one.brokerId() == broker)
                    .findFirst();
            if (broker != id.brokerId()) {
                peer.ifPresent(one -> lagEntriesMax = Math.max(lagEntriesMax, one.lagEntries()));
                problemOf(peer, broker, mustHave).ifPresent(problem -> behind.add("broker " + broker + " " + problem));
            }
        }
        if (!behind.isEmpty()) {
            underReplicated(id, behind);
        }
    }

    /**
     * Returns why a follower is out of sync, if it is. Under load a follower always lags a little, so it counts only if
     * it lacks entries that were committed a few seconds ago.
     */
    private Optional<String> problemOf(Optional<PartitionStatus.Peer> peer, int broker, long mustHave) {
        if (!seen.alive().test(broker)) {
            return Optional.of("cannot be reached");
        } else if (peer.isEmpty()) {
            return Optional.of("is not a member of the Raft group");
        } else if (peer.get().responseWaitMillis() > SILENT_MILLIS_MAX) {
            return Optional.of("has not responded for " + peer.get().responseWaitMillis() + " ms");
        } else if (peer.get().matchIndex() < mustHave) {
            return Optional.of("lacks " + peer.get().lagEntries() + " entries");
        }
        return peer.get().voter() ? Optional.empty() : Optional.of("cannot vote yet");
    }

    private void found(Problem problem, String subject, String detail) {
        findings.add(new Finding(problem, subject, detail));
    }
}
