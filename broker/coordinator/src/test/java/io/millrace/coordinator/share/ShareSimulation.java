package io.millrace.coordinator.share;

import com.google.common.collect.Iterables;
import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredCursor;
import io.millrace.coordinator.format.StoredDelivery.Status;
import io.millrace.coordinator.format.StoredLaneChunk;
import io.millrace.coordinator.format.StoredShareGroup;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.share.group.ShareCommands;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.simulation.RuntimeBug;
import io.millrace.coordinator.simulation.SimulatedCoordinator;
import io.millrace.coordinator.simulation.SimulatedNetwork;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/**
 * A share group under failovers, checkpoints and network faults, with consumers that fail, stall and die. The checks use
 * only what the consumers and the dead-letter topic see.
 *
 * <p>A reset moves a partition forward or back to an unused range of offsets, so each offset has only one history.
 */
final class ShareSimulation {
    private static final String GROUP = "g";
    private static final long TOPIC = 5;
    private static final int LEASE_MILLIS = 400;
    private static final List<Integer> POLL_LEASE_MILLIS = List.of(0, 50, LEASE_MILLIS, 3 * LEASE_MILLIS);
    private static final int RETRIES = 2;
    private static final int RANGE = 2_000;
    private static final int BLOCKED_KEY = 9;
    private static final int TRACKED_MAX = 400;
    /** The jobs of failing tenants have the keys from this one on. */
    private static final int FAILING_KEY_MIN = 100;

    private static final int FAILING_TENANTS = 3;
    private static final int ENDLESS_JOBS = 40;
    private static final int LONG_BACKOFF_MILLIS = 60_000;

    enum Bug {
        NONE,
        RESPONDS_BEFORE_COMMIT,
        WRITES_DEAD_LETTERS_BEFORE_COMMIT,
        FORGETS_EFFECTS_IN_FAILOVER,
        DOES_NOT_STORE_LEASES,
        DOES_NOT_STORE_SUCCESSORS,
        DOES_NOT_STORE_RESETS,
        DOES_NOT_STORE_ACKNOWLEDGEMENTS,
        CONFIRMS_LINGERING_ACKNOWLEDGEMENTS,
        DOES_NOT_STORE_WRITE_NUMBERS,
        OMITS_MESSAGES_FROM_CHECKPOINTS,
        OVERTAKES_WITH_THE_SAME_PRODUCER_ID,
        IGNORES_KEYS,
        DOES_NOT_STORE_LEASES_OF_POLLS(Scenario.POLLS),
        DOES_NOT_STORE_POSTPONEMENTS,
        DOES_NOT_STORE_LANE_APPENDS(Scenario.LANES),
        DOES_NOT_STORE_LANE_TRIMS(Scenario.LANES),
        OMITS_LANES_FROM_CHECKPOINTS(Scenario.LANES),
        RESCAN_SKIPS_A_RECORD(Scenario.LANES),
        LANES_IGNORE_KEYS(Scenario.LANES),
        DOES_NOT_STORE_EVICTIONS(Scenario.EVICTIONS),
        IGNORES_RETENTION_GROUPS(Scenario.KAFKA_DEFAULTS),
        IGNORES_SKIPPED_RECORDS(Scenario.NAMED_LATER),
        ALL_KEYS_WAIT_FOR_THE_BLOCKED_ONE(Scenario.BLOCKED_KEY),
        KEEPS_RETRIES_TRACKED(Scenario.FAILING_TENANTS),
        RETRY_KEEPS_ITS_PLACE(Scenario.ENDLESS_RETRIES),
        IGNORES_TENANTS(Scenario.FAILING_TENANTS);

        final Scenario scenario;

        Bug() {
            this(Scenario.PLAIN);
        }

        Bug(Scenario scenario) {
            this.scenario = scenario;
        }
    }

    enum Scenario {
        PLAIN,
        /** A group with Kafka's defaults finds a backlog in a topic that deletes finished messages. */
        KAFKA_DEFAULTS,
        /** Like KAFKA_DEFAULTS, but the topic gets that setting after the group has skipped and discarded jobs. */
        NAMED_LATER,
        /** Bursts with levels and tenants. The settings change, and an expression's result differs between reads. */
        LANES,
        /** Like LANES, and with polls that choose and change the durations of their leases. */
        POLLS,
        /** Like POLLS, and other state fills the pool at times, so that the group gives back its read-ahead. */
        EVICTIONS,
        /** One key never finishes a message, and has more of them than the group can track. */
        BLOCKED_KEY,
        /**
         * More jobs than the group can track fail, and wait for a long backoff. Each must be tried meanwhile, and a
         * healthy tenant must get its turn while they are retried.
         */
        FAILING_TENANTS,
        /**
         * More jobs than the read-ahead fail for ever, and are available again at once. They must not hold up the new
         * jobs, and the new jobs must not hold up their retries.
         */
        ENDLESS_RETRIES,
        /** Like {@link #LANES}, and an operator pauses, resumes and purges the group while its consumers run. */
        OPERATIONS
    }

    static final class Violation extends RuntimeException {
        Violation(String message) {
            super(message);
        }
    }

    /** What is known about one message outside the coordinator. */
    private static final class History {
        final MessageLocation location;
        final long key;
        final boolean poison;
        final Set<Integer> deliveryCounts = new HashSet<>();
        boolean processed;
        boolean acknowledged;
        boolean deadLettered;
        boolean failed;
        boolean skipped;
        /** Since when it must not be leased, because it is finished or its successor was delivered. */
        long closedAtMillis = Long.MAX_VALUE;

        int latestCount;
        int deliveries;
        /** The deliveries that a consumer has tried to postpone, by their counts. */
        final Set<Integer> postponed = new HashSet<>();

        boolean rejected;
        int scannedAtPoll = Integer.MAX_VALUE;
        long heldUntilMillis;
        long purgedAtMillis = Long.MAX_VALUE;

        /** The poll that has seen the latest delivery, or empty, and since when. */
        String pollId = "";

        long polledAtMillis;

        History(MessageLocation location, long key, boolean poison) {
            this.location = location;
            this.key = key;
            this.poison = poison;
        }
    }

    final SimulatedNetwork network;
    final SimulatedCoordinator<ShareCommand, KeyedRecord<StoredShareRecord>, ShareReply> coordinator;
    int acknowledged;
    int deadLetters;
    int resets;
    int pauses;
    int purgedLeases;
    int acknowledgedSuccessors;
    int lateAcknowledgements;
    /** The deliveries that only postponements have made possible. */
    int postponedBeyondRetries;

    /** Whether the topic deletes finished messages, as far as the current coordinator can know. */
    private boolean deletesFinished = true;

    private int polls;
    private boolean areRetriesEndless;
    private long pausedAtMillis = Long.MAX_VALUE;
    final Set<StoredLaneChunk.Kind> laneKinds = new HashSet<>();

    private final MemoryPool pool = new MemoryPool("pool", 1L << 30);
    private final Bug bug;
    private final Scenario scenario;
    private final boolean ordered;
    private final Map<MessageLocation, List<History>> ranges = new LinkedHashMap<>();
    /** The ids of each member's requests in flight. */
    private final Map<String, List<Long>> requestIds = new HashMap<>();

    private final long[] starts = new long[2];
    private final Map<Long, Short> epochsByProducer = new HashMap<>();

    ShareSimulation(long seed, Scenario scenario, Bug bug) {
        this.scenario = scenario;
        this.bug = bug;
        this.areRetriesEndless = scenario == Scenario.ENDLESS_RETRIES;
        this.network = new SimulatedNetwork(seed);
        this.ordered = (network.chance(0.7) && scenario != Scenario.NAMED_LATER) || scenario == Scenario.BLOCKED_KEY;
        int trackedMax = switch (scenario) {
            case PLAIN, KAFKA_DEFAULTS, NAMED_LATER -> 30;
            case LANES, OPERATIONS, POLLS -> network.pick(List.of(30, 80, TRACKED_MAX));
            case BLOCKED_KEY, FAILING_TENANTS, ENDLESS_RETRIES, EVICTIONS -> TRACKED_MAX;
        };
        this.coordinator = new SimulatedCoordinator<>(
                network,
                new ShareCoordinator(
                        new ShareLimits(10, 10, trackedMax, trackedMax, 4, readAhead(scenario, bug), 16, 1L << 30),
                        1,
                        () -> 1_000_000 + network.nowMillis() + network.random.nextInt(400),
                        (outcome, count) -> {},
                        (group, topicId, isKafka) -> {}),
                new RuntimeBug<>(
                        bug == Bug.RESPONDS_BEFORE_COMMIT,
                        bug == Bug.WRITES_DEAD_LETTERS_BEFORE_COMMIT,
                        bug == Bug.FORGETS_EFFECTS_IN_FAILOVER,
                        false,
                        record -> isOmitted(record.value()),
                        record -> (bug == Bug.OMITS_MESSAGES_FROM_CHECKPOINTS
                                        && record.value().hasMessages())
                                || (bug == Bug.DOES_NOT_STORE_EVICTIONS && isOmitted(record.value()))
                                || (bug == Bug.OMITS_LANES_FROM_CHECKPOINTS
                                        && record.value().hasLanes())),
                this::perform,
                record -> {
                    record.value()
                            .getReset()
                            .getCursorsList()
                            .forEach(scenario == Scenario.OPERATIONS ? this::onPurge : this::onReset);
                    if (record.value().hasGroup()) {
                        onSettings(record.value().getGroup().getOverridesMap());
                    }
                    record.value().getLanes().getChunksList().forEach(chunk -> laneKinds.add(chunk.getKind()));
                });
    }

    private static int readAhead(Scenario scenario, Bug bug) {
        if (bug == Bug.KEEPS_RETRIES_TRACKED) {
            return 2 * TRACKED_MAX; // Only the messages beyond the read-ahead go to lanes.
        }
        return scenario == Scenario.FAILING_TENANTS ? 40 : 8;
    }

    private boolean isOmitted(StoredShareRecord record) {
        Status status = record.getTransition().getDelivery().getStatus();
        return (bug == Bug.DOES_NOT_STORE_LEASES && status == Status.LEASED)
                || (bug == Bug.DOES_NOT_STORE_LEASES_OF_POLLS
                        && record.getTransition().getDelivery().getIsPolled())
                || (bug == Bug.DOES_NOT_STORE_SUCCESSORS
                        && record.getTransition().getDelivery().getIsSuccessor())
                || (bug == Bug.DOES_NOT_STORE_POSTPONEMENTS
                        && record.getTransition().getDelivery().getPostponements() > 0)
                || (bug == Bug.DOES_NOT_STORE_ACKNOWLEDGEMENTS && status == Status.FINISHED)
                || (bug == Bug.DOES_NOT_STORE_LANE_APPENDS && record.getLanes().getAppendsCount() > 0)
                || (bug == Bug.DOES_NOT_STORE_EVICTIONS
                        && record.getLanes().getChunksList().stream()
                                .anyMatch(chunk -> chunk.getKind() == StoredLaneChunk.Kind.UNSORTED))
                || (bug == Bug.DOES_NOT_STORE_LANE_TRIMS && record.getLanes().getTrimsCount() > 0)
                || (bug == Bug.DOES_NOT_STORE_RESETS && record.hasReset())
                || (bug == Bug.DOES_NOT_STORE_WRITE_NUMBERS && record.hasGroup());
    }

    /** With resets, the consumers send no heartbeats, so the group is empty whenever it has no leases. */
    void run(boolean withResets) {
        StoredShareGroup.Builder group = StoredShareGroup.newBuilder()
                .putOverrides("ordering", ordered ? "key" : "none")
                .putOverrides("lease.ms", String.valueOf(LEASE_MILLIS))
                .putOverrides("max.retries", String.valueOf(RETRIES))
                .putOverrides("retry.backoff.ms", "20");
        if (scenario == Scenario.FAILING_TENANTS) {
            group.putOverrides("fairness.key", "tenant");
            IntStream.range(0, TRACKED_MAX + 50).forEach(i -> produce(FAILING_KEY_MIN + i));
        } else if (scenario == Scenario.ENDLESS_RETRIES) {
            group.putOverrides("max.retries", "unlimited").putOverrides("retry.backoff.ms", "0");
            IntStream.range(0, ENDLESS_JOBS).forEach(i -> produce(FAILING_KEY_MIN + i));
        } else if (scenario == Scenario.KAFKA_DEFAULTS || scenario == Scenario.NAMED_LATER) {
            group.putOverrides("defaults", "kafka");
            IntStream.range(0, network.pick(List.of(0, 20))).forEach(i -> produce());
            coordinator.metadata = this::metadataAtLoad;
        } else if (scenario != Scenario.PLAIN) {
            group.putAllOverrides(randomFairness());
            network.faultEvery(
                    2_000,
                    () -> coordinator.handle(
                            ShareCommands.alter(GROUP, randomFairness()).build(), reply -> {}));
            network.faultEvery(2_000, () -> IntStream.range(0, 30).forEach(i -> produce()));
        }
        if (scenario == Scenario.OPERATIONS) {
            network.faultEvery(600, () -> coordinator.handle(setPaused(network.chance(0.4)), reply -> {}));
            network.faultEvery(1_500, this::purge);
        }
        if (scenario == Scenario.EVICTIONS) {
            coordinator.setFeatureLevel(FeatureRange.RELEASE_5_LEVEL);
            coordinator.setPool(pool);
            network.faultEvery(2_000, () -> setPoolFull(network.chance(0.7)));
        }
        if (scenario == Scenario.BLOCKED_KEY) {
            IntStream.rangeClosed(0, TRACKED_MAX + 50).forEach(i -> produce(BLOCKED_KEY));
        }
        List<StoredShareRecord.Builder> initial =
                new ArrayList<>(List.of(StoredShareRecord.newBuilder().setGroup(group)));
        if (withResets) {
            for (int i = 0; i < starts.length; i++) {
                initial.add(StoredShareRecord.newBuilder()
                        .setCursor(StoredCursor.newBuilder().setTopicId(TOPIC).setPartition(i)));
            }
            network.faultEvery(150, this::reset);
        }
        coordinator.start(
                initial.stream().map(it -> new KeyedRecord<>(GROUP, it.build())).toList(),
                scenario == Scenario.EVICTIONS ? 6_000 : 800);
        network.faultEvery(40, () -> {
            produce();
            checkRetention();
        });
        for (String member : List.of("a", "b", "c")) {
            var topics = List.of(ShareCommands.subscribedTopic("t", TOPIC, starts.length));
            if (!withResets) {
                network.every(
                        500,
                        () -> coordinator.handle(
                                ShareCommands.heartbeat(GROUP, member, topics, RunAs.NONE)
                                        .build(),
                                reply -> {}));
            }
            acquire(member);
            if (isNative(member)) {
                acquire(member);
            }
        }
        if (hasPolls()) {
            IntStream.range(0, 3).forEach(i -> poll());
        }
        // A group gives memory back at its second periodic check, so its coordinator must last longer.
        network.runFor(scenario == Scenario.EVICTIONS ? 30_000 : 8_000);
        network.heal();
        setPoolFull(false);
        if (scenario == Scenario.OPERATIONS) {
            network.<ShareReply>callUntilDone(respond -> coordinator.handle(setPaused(false), respond), reply -> {});
        }
        if (scenario == Scenario.ENDLESS_RETRIES) {
            checkProgressBesideEndlessRetries();
        }
        network.runFor(20_000);
        if (scenario == Scenario.FAILING_TENANTS) {
            checkProgressBesideFailingTenants();
        }
        for (int round = 0; round < 20 && scenario != Scenario.PLAIN && backlog() != blockedCount(); round++) {
            network.runFor(5_000);
        }
        ranges.values()
                .forEach(log -> log.forEach(message -> check(
                        message.processed
                                || message.deadLettered
                                || message.key == BLOCKED_KEY
                                || scenario == Scenario.NAMED_LATER
                                || (message.skipped && !message.failed),
                        message,
                        "was lost, or made no progress")));
        if (backlog() != blockedCount()) {
            throw new Violation("the group is stuck with a backlog of " + backlog());
        }
    }

    private boolean hasPolls() {
        return scenario == Scenario.POLLS || scenario == Scenario.EVICTIONS;
    }

    private void setPoolFull(boolean isFull) {
        MemoryPool.Kind other = pool.kind("other");
        other.add(MemoryPool.EXEMPT, (isFull ? pool.limit() : 0) - other.used());
    }

    private ClusterMetadata metadataAtLoad() {
        deletesFinished = scenario == Scenario.KAFKA_DEFAULTS || network.nowMillis() > 3_000;
        boolean isNamed = deletesFinished && bug != Bug.IGNORES_RETENTION_GROUPS;
        var settings = new TreeMap<String, String>(isNamed ? Map.of("retention.share.groups", GROUP) : Map.of());
        var topic = new TopicMetadata("t", TOPIC, new UUID(0, TOPIC), 1, List.of(List.of(1), List.of(1)), settings);
        var topics = new TreeMap<>(Map.of("t", topic));
        return new ClusterMetadata(
                Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), topics, TOPIC);
    }

    /** Checks that a job could be deleted only after an acknowledgement, a dead letter, a purge or a reset. */
    private void checkRetention() {
        for (int i = 0; i < starts.length && coordinator.isLoaded() && deletesFinished; i++) {
            PartitionKey partition = new PartitionKey(TOPIC, i);
            var query = bug == Bug.IGNORES_SKIPPED_RECORDS
                    ? ShareCommands.findFinished(GROUP, partition)
                    : ShareCommands.findReaders(partition);
            // The reply waits for the commit of the state that it has seen, such as a purge.
            coordinator.handle(query.build(), reply -> {
                long offset = reply.getReaders().containsReaders(0)
                        ? reply.getReaders().getReadersOrThrow(0).getOffset()
                        : reply.getFinished().getOffsetsOrDefault(0, 0);
                logOf(partition, offset).stream()
                        .limit(offset % RANGE)
                        .forEach(message -> check(
                                message.processed || message.deadLettered || (message.skipped && !message.failed),
                                message,
                                "could be deleted before it is finished"));
            });
        }
    }

    private void checkProgressBesideFailingTenants() {
        network.runFor(LONG_BACKOFF_MILLIS - 30_000);
        ranges.values()
                .forEach(log -> log.forEach(message ->
                        check(message.latestCount > 0 || message.failed, message, "was hidden by waiting retries")));
        for (int probe = 0; probe < 40; probe++) {
            network.runFor(500);
            produce(10 + probe);
            History healthy = Iterables.getLast(logOf(new PartitionKey(TOPIC, probe % 2), 0));
            while (healthy.latestCount == 0) {
                network.runFor(10);
                // Each other tenant can have two turns, and each of the three consumers can have a response in flight.
                check(
                        healthy.latestCount > 0
                                || (polls - healthy.scannedAtPoll <= 2 * (FAILING_TENANTS + 3)
                                        && network.nowMillis() < 10L * LONG_BACKOFF_MILLIS),
                        healthy,
                        "has not had its turn");
            }
        }
    }

    /** Checks that each job is delivered during a burst of new ones, and then lets the failing jobs be rejected. */
    private void checkProgressBesideEndlessRetries() {
        IntStream.range(0, 300).forEach(i -> produce(1 + i % 8));
        List<History> all = ranges.values().stream().flatMap(List::stream).toList();
        List<History> failing = all.stream().filter(this::failsForEver).toList();
        for (int round = 0; all.stream().anyMatch(it -> it.deliveries == 0 && !it.failed); round++) {
            failing.forEach(message -> message.deliveries = 0);
            network.runFor(2_000);
            failing.forEach(message -> check(message.deliveries > 0, message, "was starved by other jobs"));
            for (History message : round < 40 ? List.<History>of() : all) {
                check(message.deliveries > 0 || message.failed, message, "was starved by retries");
            }
        }
        areRetriesEndless = false;
    }

    private boolean failsForEver(History message) {
        return areRetriesEndless && message.key >= FAILING_KEY_MIN;
    }

    /** Includes the messages that the group has not scanned. */
    private long backlog() {
        ShareReply reply = coordinator.inspect(ShareCommands.describe(GROUP).build());
        long backlog = reply.hasDescribed() ? 0 : -1;
        for (ShareReply.PartitionProgress progress : reply.getDescribed().getPartitionsList()) {
            int partition = progress.getPartition().getPartition();
            long end = starts[partition]
                    + logOf(new PartitionKey(TOPIC, partition), starts[partition])
                            .size();
            backlog += progress.getSummary().getBacklog() + end - progress.getScannedOffset();
        }
        return backlog;
    }

    private long blockedCount() {
        return ranges.values().stream()
                .flatMap(List::stream)
                .filter(message -> message.key == BLOCKED_KEY && !message.deadLettered && !message.processed)
                .count();
    }

    /** The state machine does not evaluate expressions, so any text will do. */
    private Map<String, String> randomFairness() {
        List<String> expressions = List.of("", "a", "b");
        return Map.of(
                "priority",
                network.pick(expressions),
                "fairness.key",
                network.pick(expressions),
                "priority.strict",
                String.valueOf(network.chance(0.3)),
                "fairness.max.leases",
                network.pick(List.of("0", "0", "1", "3")));
    }

    private void produce() {
        produce(1 + network.random.nextInt(8));
    }

    private void produce(int key) {
        List<History> log = logOf(new PartitionKey(TOPIC, key % 2), starts[key % 2]);
        log.add(new History(
                new MessageLocation(new PartitionKey(TOPIC, key % 2), starts[key % 2] + log.size()),
                key,
                network.chance(0.15) || key >= FAILING_KEY_MIN));
    }

    private void reset() {
        long offset = (long) RANGE * network.random.nextInt(Integer.MAX_VALUE);
        var start = ShareCommands.startOffsets(
                ShareCommands.subscribedTopic("t", TOPIC, starts.length),
                Map.of(network.random.nextInt(starts.length), offset));
        coordinator.handle(ShareCommands.reset(GROUP, List.of(start), List.of()).build(), reply -> {});
    }

    private static ShareCommand setPaused(boolean paused) {
        return ShareCommands.alter(GROUP, Map.of("paused", String.valueOf(paused)))
                .build();
    }

    private void onSettings(Map<String, String> overrides) {
        if (!"true".equals(overrides.get("paused"))) {
            pausedAtMillis = Long.MAX_VALUE;
        } else if (pausedAtMillis == Long.MAX_VALUE) {
            pausedAtMillis = network.nowMillis();
            pauses++;
        }
    }

    /** The command is delayed, so the consumers can pass its end offsets. */
    private void purge() {
        Map<Integer, Long> ends = new HashMap<>();
        for (int i = 0; i < starts.length; i++) {
            ends.put(i, (long) logOf(new PartitionKey(TOPIC, i), 0).size());
        }
        var command = ShareCommands.purge(GROUP, ShareCommands.subscribedTopic("t", TOPIC, starts.length), ends);
        network.within(500, () -> coordinator.handle(command.build(), reply -> {}));
    }

    private void onPurge(StoredCursor cursor) {
        List<History> log = logOf(new PartitionKey(TOPIC, cursor.getPartition()), 0);
        for (History message : log.subList(0, (int) cursor.getPosition())) {
            purgedLeases += !message.skipped && message.heldUntilMillis > network.nowMillis() ? 1 : 0;
            message.skipped = true;
            message.purgedAtMillis = Math.min(message.purgedAtMillis, network.nowMillis());
            close(message);
        }
    }

    private void onReset(StoredCursor cursor) {
        for (History message : logOf(new PartitionKey(TOPIC, cursor.getPartition()), starts[cursor.getPartition()])) {
            message.skipped = true;
            close(message);
        }
        starts[cursor.getPartition()] = cursor.getPosition();
        resets++;
    }

    /** Returns whether a member has two requests in flight, accepts key runs, and acquires with its settlements. */
    private boolean isNative(String member) {
        return member.equals("c") && scenario != Scenario.FAILING_TENANTS;
    }

    private ShareCommand.Acquire newRequest(String member, long session) {
        return ShareCommands.acquire(GROUP, member, TOPIC, isNative(member) ? 6 : 3, session)
                .getAcquireBuilder()
                .setAcceptsKeyRuns(isNative(member))
                .setRequestId(network.random.nextLong())
                .addAllRequestsInFlight(requestIds.computeIfAbsent(member, absent -> new ArrayList<>()))
                .build();
    }

    private void acquire(String member) {
        long sentMillis = network.nowMillis();
        long session = network.random.nextLong();
        boolean disconnects = network.fault(0.05);
        ShareCommand.Acquire request = newRequest(member, session);
        List<Long> inFlight = Objects.requireNonNull(requestIds.get(member));
        inFlight.add(request.getRequestId());
        var command =
                ShareCommand.newBuilder().setGroup(GROUP).setAcquire(request).build();
        network.<ShareReply>call(
                SimulatedNetwork.Delivery.REPEATED, respond -> coordinator.handle(command, respond), reply -> {
                    inFlight.remove(Long.valueOf(request.getRequestId()));
                    if (disconnects) { // This must not release the leases of the member's later sessions.
                        network.within(
                                100,
                                () -> coordinator.handle(
                                        ShareCommands.endSession(GROUP, member, session, true)
                                                .build(),
                                        done -> {}));
                    } else if (reply.isPresent()) {
                        onAcquired(member, reply.get().getAcquired(), sentMillis);
                    }
                    network.within(30, () -> acquire(member));
                });
    }

    private void poll() {
        long sentMillis = network.nowMillis();
        String member = "poll" + network.random.nextLong();
        int leaseMillis = network.pick(POLL_LEASE_MILLIS);
        var command = ShareCommands.poll(GROUP, member, ShareCommands.subscribedTopic("t", TOPIC, starts.length), 6);
        command.getAcquireBuilder().getPollBuilder().setLeaseMillis(leaseMillis);
        if (network.chance(0.3)) {
            command.getAcquireBuilder().getPollBuilder().putEndOffsets(0, starts[0]);
        }
        network.<ShareReply>call(
                SimulatedNetwork.Delivery.REPEATED, respond -> coordinator.handle(command.build(), respond), reply -> {
                    List<Lease> leases =
                            reply.map(it -> Lease.listOf(it.getAcquired())).orElse(List.of());
                    leases.forEach(lease -> onDelivery(lease, sentMillis, leaseMillis, member));
                    leases.forEach(lease -> processPolled(member, lease, leaseMillis));
                    network.within(60, this::poll);
                });
    }

    /** Processes a message at once, unless an earlier one of its key has failed. Settlements follow in any order. */
    private void processPolled(String member, Lease lease, int leaseMillis) {
        History message = historyOf(lease.location());
        boolean isNext = predecessorsOf(message).stream().allMatch(it -> it.processed || it.deadLettered);
        check(isNext || isSuccessor(lease), message, "overtook an earlier message of its key");
        boolean succeeds = isNext && !message.poison && network.chance(0.9);
        message.processed |= succeeds;
        network.within(network.chance(0.2) ? LEASE_MILLIS : 30, () -> {
            if (succeeds) {
                acknowledgePolled(member, lease, leaseMillis);
            } else if (network.chance(0.7)) {
                renewPolled(member, lease, network.pick(POLL_LEASE_MILLIS));
            }
        });
    }

    private void acknowledgePolled(String member, Lease lease, int leaseMillis) {
        History message = historyOf(lease.location());
        message.heldUntilMillis = message.pollId.equals(member) ? 0 : message.heldUntilMillis;
        settlePolled(member, actionOn(lease, Action.ACKNOWLEDGE), () -> {
            check(!message.deadLettered, message, "was acknowledged as a dead letter");
            // After a member's lease, the holder can be a poll whose response has not arrived.
            boolean mayBePolled = !message.pollId.isEmpty() || network.nowMillis() >= message.heldUntilMillis;
            check(
                    lease.deliveryCount() == message.latestCount || (!ordered && mayBePolled),
                    message,
                    "was acknowledged after a redelivery");
            message.acknowledged = true;
            lateAcknowledgements += leaseMillis == 0 ? 1 : 0;
            close(message);
        });
    }

    private void renewPolled(String member, Lease lease, int leaseMillis) {
        History message = historyOf(lease.location());
        long untilMillis = network.nowMillis() + leaseMillis;
        if (message.pollId.equals(member)) {
            message.heldUntilMillis = Math.min(message.heldUntilMillis, untilMillis);
        }
        settlePolled(member, actionOn(lease, Action.RENEW).setLeaseMillis(leaseMillis), () -> {
            // After the end of its lease, the renewal may have applied to a later poll, which can shorten it again.
            if (message.pollId.equals(member) && (ordered || network.nowMillis() < message.heldUntilMillis)) {
                message.heldUntilMillis = untilMillis;
            }
        });
    }

    private static ShareCommand.LeaseAction.Builder actionOn(Lease lease, Action action) {
        return ShareCommands.leaseAction(
                        lease.location().partition(), List.of(lease.location().offset()), action)
                .setDeliveryCount(lease.deliveryCount());
    }

    private void settlePolled(String member, ShareCommand.LeaseAction.Builder action, Runnable onSuccess) {
        ShareCommand command =
                ShareCommands.settle(GROUP, member, action.setIsPolled(true)).build();
        network.<ShareReply>callUntilDone(respond -> coordinator.handle(command, respond), reply -> {
            if (reply.getSettled().getNotLeased(0).getOffsetsCount() == 0) {
                onSuccess.run();
            }
        });
    }

    private void onAcquired(String member, ShareReply.Acquired acquired, long requestedMillis) {
        polls += acquired.getRunsCount() > 0 ? 1 : 0;
        List<List<Lease>> runs = new ArrayList<>();
        for (Lease lease : Lease.listOf(acquired)) {
            onDelivery(lease, requestedMillis, LEASE_MILLIS, "");
            if (!isSuccessor(lease)) {
                runs.add(new ArrayList<>());
            }
            Iterables.getLast(runs).add(lease);
        }
        runs.forEach(run -> handle(member, run));
    }

    private static boolean isSuccessor(Lease lease) {
        return lease.keyRunOffset() != Lease.NO_KEY_RUN
                && lease.keyRunOffset() != lease.location().offset();
    }

    /** Returns the earlier messages with the key of a message, if the group orders keys. */
    private List<History> predecessorsOf(History message) {
        return logOf(message.location.partition(), message.location.offset())
                .subList(0, (int) (message.location.offset() % RANGE))
                .stream()
                .filter(earlier -> ordered && earlier.key == message.key)
                .toList();
    }

    /** @param pollId empty for a member of the group */
    private void onDelivery(Lease lease, long requestedMillis, int leaseMillis, String pollId) {
        History message = historyOf(lease.location());
        int count = lease.deliveryCount();
        check(requestedMillis <= message.closedAtMillis, message, "was delivered after it was finished or overtaken");
        check(requestedMillis <= pausedAtMillis, message, "was delivered during a pause");
        boolean hasRetries = count - message.postponed.size() <= RETRIES + 1 || scenario == Scenario.ENDLESS_RETRIES;
        check(message.deliveryCounts.add(count) && hasRetries, message, "has a wrong delivery count");
        message.deliveries++;
        if (count > message.latestCount) {
            check(network.nowMillis() >= message.heldUntilMillis, message, "has two holders");
            message.latestCount = count;
            postponedBeyondRetries += count > RETRIES + 1 ? 1 : 0;
            message.heldUntilMillis = requestedMillis + leaseMillis;
            message.pollId = pollId;
            message.polledAtMillis = network.nowMillis();
        }
        if (ordered && hasPolls()) {
            for (History other : predecessorsOf(message)) {
                boolean isPolled = !other.pollId.isEmpty()
                        && other.polledAtMillis < requestedMillis
                        && network.nowMillis() < other.heldUntilMillis;
                check(!isPolled, message, "was delivered while a poll held its key");
            }
        }
        if (!isSuccessor(lease)) {
            predecessorsOf(message).forEach(this::close);
        }
    }

    /** Handles a message, or the rest of a key run. It does not wait for the results of its settlements. */
    private void handle(String member, List<Lease> run) {
        History message = historyOf(run.get(0).location());
        for (History earlier : predecessorsOf(message)) {
            check(
                    earlier.processed || earlier.deadLettered || earlier.purgedAtMillis != Long.MAX_VALUE,
                    message,
                    "overtook an earlier message of its key");
        }
        if (network.fault(0.03)) {
            return;
        }
        List<Lease> rest = run.subList(1, run.size());
        network.within(network.fault(0.05) ? 3 * LEASE_MILLIS : 30, () -> {
            if (!settle(member, run.get(0))) {
                rest.forEach(this::drop);
            } else if (!rest.isEmpty()) {
                handle(member, rest);
            }
        });
    }

    /** Forgets the delivery of a successor, which the coordinator may take back without counting it. */
    private void drop(Lease lease) {
        History message = historyOf(lease.location());
        message.deliveryCounts.remove(lease.deliveryCount());
        if (message.latestCount == lease.deliveryCount()) {
            message.latestCount--;
            message.heldUntilMillis = 0;
        }
    }

    /** Returns whether the message was processed. */
    private boolean settle(String member, Lease lease) {
        History message = historyOf(lease.location());
        int count = lease.deliveryCount();
        boolean succeeds = message.key != BLOCKED_KEY && !message.poison && network.chance(0.9);
        Action action = succeeds ? Action.ACKNOWLEDGE : network.chance(0.2) ? Action.REJECT : Action.RELEASE;
        message.processed |= succeeds;
        message.heldUntilMillis = count == message.latestCount ? 0 : message.heldUntilMillis;
        var settlement = ShareCommands.leaseAction(
                        message.location.partition(), List.of(message.location.offset()), action)
                .setDeliveryCount(count);
        if (message.key == BLOCKED_KEY) {
            settlement.setDelayMillis(3_600_000);
        } else if (failsForEver(message) && bug == Bug.RETRY_KEEPS_ITS_PLACE) {
            settlement.setAction(Action.RETURN);
            drop(lease);
        } else if (failsForEver(message)) {
            settlement.setAction(Action.RELEASE).setDelayMillis(0);
        } else if (scenario == Scenario.FAILING_TENANTS && message.key >= FAILING_KEY_MIN && count == 1) {
            settlement.setAction(Action.RELEASE).setDelayMillis(LONG_BACKOFF_MILLIS);
        }
        boolean isKafka = !succeeds && member.equals("a");
        boolean postpones =
                !succeeds && !isKafka && !settlement.hasDelayMillis() && !failsForEver(message) && network.chance(0.3);
        if (postpones) {
            settlement.setAction(Action.POSTPONE).setDelayMillis(network.pick(List.of(0, 50, 300)));
            message.postponed.add(count);
        }
        message.rejected |= settlement.getAction() == Action.REJECT;
        var command = ShareCommands.settle(GROUP, member, settlement).setKafka(isKafka);
        if (isNative(member) && network.chance(0.3)) {
            command.getSettleBuilder().setAcquire(newRequest(member, 0));
        }
        command.getSettleBuilder().setMayLinger(!member.equals("a"));
        long sentMillis = network.nowMillis();
        network.<ShareReply>callUntilDone(respond -> sendSettlement(command, respond), reply -> {
            if (succeeds && reply.getSettled().getNotLeased(0).getOffsetsCount() == 0) {
                check(sentMillis <= message.purgedAtMillis, message, "was acknowledged after a purge");
                check(!message.deadLettered, message, "was acknowledged as a dead letter");
                check(count == message.latestCount, message, "was acknowledged with an expired lease");
                message.acknowledged = true;
                acknowledged++;
                acknowledgedSuccessors += isSuccessor(lease) ? 1 : 0;
                close(message);
                predecessorsOf(message).forEach(this::close);
            }
            onAcquired(member, reply.getSettled().getAcquired(), sentMillis);
        });
        return succeeds;
    }

    /** Repeats a settlement that has lingered without a result, as {@link ShareCoordinatorClient} does. */
    private void sendSettlement(ShareCommand.Builder command, Consumer<ShareReply> respond) {
        ShareCommand first = command.build();
        command.getSettleBuilder().clearMayLinger();
        coordinator.handle(first, reply -> {
            if (!reply.hasNotApplied()) {
                respond.accept(reply);
            } else if (bug == Bug.CONFIRMS_LINGERING_ACKNOWLEDGEMENTS) {
                var settled = ShareReply.Settled.newBuilder().addNotLeased(ShareReply.NotLeased.getDefaultInstance());
                respond.accept(ShareReply.newBuilder().setSettled(settled).build());
            } else {
                coordinator.handle(command.build(), respond);
            }
        });
    }

    private void perform(Effect effect, Consumer<? super ShareResult> done) {
        if (effect instanceof ShareEffect.Scan scan) {
            long startMillis = network.nowMillis();
            network.<ShareResult>callUntilDone(
                    respond -> {
                        ShareResult.Scanned result = read(scan);
                        if (result.nextOffset() > scan.offset()
                                || network.nowMillis() > startMillis + scan.waitMillis()) {
                            respond.accept(result);
                        }
                    },
                    done::accept);
        } else if (effect instanceof ShareEffect.WriteDeadLetters write) {
            write.messages().forEach(this::onFailed);
            network.<ShareResult>callUntilDone(respond -> respond.accept(attempt(write)), done::accept);
        }
    }

    /** A message that no consumer has rejected fails only after all its retries, which postponements do not use. */
    private void onFailed(ShareEffect.FailedMessage failed) {
        History message = historyOf(failed.location());
        message.failed = true;
        check(message.rejected || failed.retryCount() == RETRIES, message, "failed with retries left");
    }

    private ShareResult.Scanned read(ShareEffect.Scan scan) {
        if (!scan.offsets().isEmpty()) {
            // The limit on bytes can end a rescan early.
            var offsets = scan.offsets()
                    .subList(0, network.chance(0.7) ? scan.offsets().size() : 1);
            var found = offsets.stream()
                    .skip(bug == Bug.RESCAN_SKIPS_A_RECORD && network.chance(0.02) ? 1 : 0)
                    .map(offset -> scanned(historyOf(new MessageLocation(scan.partition(), offset)), scan))
                    .toList();
            return new ShareResult.Scanned(GROUP, scan.id(), found, offsets.get(offsets.size() - 1) + 1, 0);
        }
        long from =
                scan.offset() == ShareEffect.LATEST ? logOf(scan.partition(), 0).size() : Math.max(0, scan.offset());
        var found = logOf(scan.partition(), from).stream()
                .skip(from % RANGE)
                .limit(scan.offset() < 0 ? 0 : scan.recordsMax())
                .map(it -> scanned(it, scan))
                .toList();
        return new ShareResult.Scanned(GROUP, scan.id(), found, from + found.size(), 0);
    }

    private StoredShareMessage scanned(History message, ShareEffect.Scan scan) {
        boolean hidesKey = bug == Bug.IGNORES_KEYS
                || (bug == Bug.LANES_IGNORE_KEYS && !scan.offsets().isEmpty());
        // Some keys have the same fingerprint.
        long key = bug == Bug.ALL_KEYS_WAIT_FOR_THE_BLOCKED_ONE ? BLOCKED_KEY : message.key;
        long keyHash = hidesKey ? 0 : ((key > BLOCKED_KEY ? key : key % 6) << Integer.SIZE) | key;
        var scanned = ShareCommands.scannedMessage(message.location, keyHash, 0, 10).toBuilder();
        if (!scan.classification().priority().isEmpty()) {
            scanned.setLevel(network.pick(List.of(0, 0, 0, 5, 9)));
        }
        message.scannedAtPoll = Math.min(message.scannedAtPoll, polls);
        if (scenario == Scenario.FAILING_TENANTS) {
            boolean fails = message.key >= FAILING_KEY_MIN && bug != Bug.IGNORES_TENANTS;
            scanned.setFairnessKey(fails ? "failing" + message.key % FAILING_TENANTS : "healthy");
        } else if (!scan.classification().fairnessKey().isEmpty()) {
            scanned.setFairnessKey(network.pick(List.of("noisy", "noisy", "quiet", "")));
        }
        return scanned.build();
    }

    /** A write with an unwritable message always fails, whether or not it has appended the others. */
    private ShareResult attempt(ShareEffect.WriteDeadLetters write) {
        boolean fails = network.fault(0.2);
        for (int i = 0; i < write.recordCount(); i++) {
            int index = i;
            History message = historyOf(write.messages().get(i).location());
            if (isUnwritable(message)) {
                fails = true;
                network.within(1_500, () -> {
                    message.processed = true;
                    coordinator.skip(write, index);
                });
            }
        }
        if (!fails) {
            return append(write);
        } else if (network.chance(0.1)) {
            append(write);
        }
        return new ShareResult.DeadLettersFailed(
                GROUP, write.id(), network.pick(List.of(ShareResult.FailureScope.values())));
    }

    private static boolean isUnwritable(History message) {
        return message.location.offset() % 8 == 0;
    }

    /** Models the partition, which ignores a write unless its epoch is higher than all earlier ones of its producer. */
    private ShareResult append(ShareEffect.WriteDeadLetters write) {
        long producer = bug == Bug.OVERTAKES_WITH_THE_SAME_PRODUCER_ID
                ? 0
                : write.write().producerId();
        if (write.write().epoch() > epochsByProducer.getOrDefault(producer, (short) -1)) {
            epochsByProducer.put(producer, write.write().epoch());
            for (ShareEffect.FailedMessage failed : write.messages()) {
                History message = historyOf(failed.location());
                if (isUnwritable(message)) {
                    continue;
                }
                check(
                        !message.deadLettered && !message.acknowledged,
                        message,
                        "became a dead letter after it was finished");
                message.deadLettered = true;
                deadLetters++;
                close(message);
            }
        }
        return new ShareResult.DeadLettersWritten(GROUP, write.id(), Set.of());
    }

    private void close(History message) {
        message.closedAtMillis = Math.min(message.closedAtMillis, network.nowMillis());
    }

    private List<History> logOf(PartitionKey partition, long offset) {
        return ranges.computeIfAbsent(new MessageLocation(partition, offset / RANGE), range -> new ArrayList<>());
    }

    private History historyOf(MessageLocation location) {
        return logOf(location.partition(), location.offset()).get((int) (location.offset() % RANGE));
    }

    private static void check(boolean condition, History message, String problem) {
        if (!condition) {
            throw new Violation(message.location + " " + problem);
        }
    }
}
