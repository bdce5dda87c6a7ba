package io.millrace.coordinator.share.group;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareCommand.Action;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.format.StoredShareMessage;
import io.millrace.coordinator.format.StoredShareRecord;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.coordinator.share.protocol.Classification;
import io.millrace.coordinator.share.protocol.Lease;
import io.millrace.coordinator.share.protocol.MessageLocation;
import io.millrace.coordinator.share.protocol.ShareEffect;
import io.millrace.coordinator.share.protocol.ShareLimits;
import io.millrace.coordinator.share.protocol.ShareResult;
import io.millrace.coordinator.simulation.SimulatedCoordinator;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.security.RunAs;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.LongStream;

/**
 * The share coordinators of one broker on one pool, with a topic for each group. Scans end before the next command.
 * Each acknowledgement checks that no job is repeated, and that a queue with key order keeps it.
 */
final class SimulatedQueues {
    /** The records of a batch, which a read can only fetch together. */
    private static final int BATCH_RECORDS = 100;

    record Job(int level, String tenant, long key) {
        static Job withKey(long key) {
            return new Job(0, "", key);
        }
    }

    static final class Violation extends RuntimeException {
        Violation(String message) {
            super(message);
        }
    }

    final MemoryPool pool;
    final List<Coordinator> coordinators;

    /** The records in the batches that scans and rescans have read. */
    long recordsRead;

    private final ShareLimits limits;
    private final Map<String, Queue> queues = new HashMap<>();
    private ClusterMetadata metadata = SimulatedCoordinator.metadataAt(FeatureRange.RELEASE_5_LEVEL);
    private long nowMillis = 1_000;

    SimulatedQueues(ShareLimits limits, int coordinatorCount) {
        this.limits = limits;
        this.pool = new MemoryPool("pool", limits.poolBytes());
        this.coordinators = IntStream.range(0, coordinatorCount)
                .mapToObj(i -> new Coordinator())
                .toList();
    }

    void setFeatureLevel(int level) {
        metadata = SimulatedCoordinator.metadataAt(level);
        coordinators.forEach(it -> it.run(it.machine.metadataChanged(metadata, nowMillis)));
    }

    /** Creates a queue on the next coordinator. Its leases last for an hour. */
    Queue create(int partitions, String... settings) {
        Queue queue = new Queue(queues.size() + 100, partitions, coordinators.get(queues.size() % coordinators.size()));
        queues.put(queue.name, queue);
        Map<String, String> changes = new HashMap<>(Map.of("lease.ms", "3600000"));
        Arrays.stream(settings).map(it -> it.split("=", 2)).forEach(it -> changes.put(it[0], it[1]));
        queue.isOrdered = "key".equals(changes.get("ordering"));
        check(queue.coordinator.send(ShareCommands.alter(queue.name, changes)).hasDescribed(), "no group was created");
        return queue;
    }

    /** Advances the clock, and runs the timers each second. */
    void pass(int seconds) {
        for (int i = 0; i < seconds; i++) {
            nowMillis += 1_000;
            coordinators.forEach(it -> it.run(it.machine.expire(nowMillis)));
        }
    }

    /** Returns the memory of all groups, in tracked messages. */
    int tracked() {
        return coordinators.stream().mapToInt(it -> it.machine.load().tracked()).sum();
    }

    static void check(boolean condition, String problem) {
        if (!condition) {
            throw new Violation(problem);
        }
    }

    final class Coordinator {
        private final List<KeyedRecord<StoredShareRecord>> log = new ArrayList<>();
        private final List<ShareEffect.Scan> scans = new ArrayList<>();
        private ShareStateMachine machine = new ShareStateMachine(limits, 1);

        Coordinator() {
            failOver();
        }

        void failOver() {
            machine.capacities().forEach(Capacity::leave);
            scans.clear();
            machine = new ShareStateMachine(limits, 1);
            log.forEach(machine::replay);
            machine.start(nowMillis, nowMillis);
            machine.capacities().forEach(capacity -> capacity.join(pool));
            run(machine.metadataChanged(metadata, nowMillis));
        }

        /** Replaces the log with a checkpoint. */
        void compact() {
            log.clear();
            machine.items().forEach(group -> log.addAll(machine.snapshot(group)));
        }

        private ShareReply send(ShareCommand.Builder command) {
            var decision = machine.handle(command.build(), nowMillis);
            List<StateChange.Completion<ShareReply>> completions = run(decision.change());
            if (decision.deferral().isEmpty()) {
                return decision.reply();
            }
            Object waitKey = decision.deferral().get().waitKey();
            machine.waitEnded(waitKey);
            return completions.stream()
                    .filter(it -> it.waitKey().equals(waitKey))
                    .map(StateChange.Completion::reply)
                    .findFirst()
                    .orElse(decision.reply());
        }

        /** Stores a change, and performs scans until only those at the end of a log are left. */
        private List<StateChange.Completion<ShareReply>> run(
                StateChange<KeyedRecord<StoredShareRecord>, ShareReply> first) {
            List<StateChange.Completion<ShareReply>> completions = new ArrayList<>();
            var change = first;
            for (int count = 0; ; count++) {
                check(count < 100_000, "the scans never pause");
                log.addAll(change.records());
                completions.addAll(change.completions());
                change.effects().stream()
                        .filter(ShareEffect.Scan.class::isInstance)
                        .forEach(effect -> scans.add((ShareEffect.Scan) effect));
                var next = scans.stream()
                        .filter(scan -> scan.offset() < logOf(scan).size())
                        .findFirst();
                if (next.isEmpty()) {
                    return completions;
                }
                scans.remove(next.get());
                change = machine.effectEnded(read(next.get()), nowMillis);
            }
        }
    }

    private List<Job> logOf(ShareEffect.Scan scan) {
        return Objects.requireNonNull(queues.get(scan.group()))
                .partitions
                .get(scan.partition().partition());
    }

    private ShareResult read(ShareEffect.Scan scan) {
        if (scan.offset() < 0) {
            return new ShareResult.Scanned(scan.group(), scan.id(), List.of(), 0, 0);
        }
        List<Job> log = logOf(scan);
        List<Long> offsets = scan.offsets().isEmpty()
                ? LongStream.range(scan.offset(), log.size())
                        .limit(scan.recordsMax())
                        .boxed()
                        .toList()
                : scan.offsets();
        recordsRead += BATCH_RECORDS
                * offsets.stream().map(it -> it / BATCH_RECORDS).distinct().count();
        Classification expressions = scan.classification();
        List<StoredShareMessage> found = new ArrayList<>();
        for (long offset : offsets) {
            Job job = log.get((int) offset);
            found.add(new MessageLocation(scan.partition(), offset)
                    .toStored()
                    .setKeyHash(job.key() << Integer.SIZE)
                    .setTimestampMillis(1)
                    .setSizeBytes(1)
                    .setLevel(expressions.priority().isEmpty() ? 0 : job.level())
                    .setFairnessKey(expressions.fairnessKey().isEmpty() ? "" : job.tenant())
                    .build());
        }
        return new ShareResult.Scanned(scan.group(), scan.id(), found, offsets.getLast() + 1, 0);
    }

    final class Queue {
        final String name;
        final Coordinator coordinator;

        private final long topicId;
        private final List<List<Job>> partitions = new ArrayList<>();
        private final Set<MessageLocation> acknowledged = new HashSet<>();
        private final Map<Long, Long> lastOffsetsByKey = new HashMap<>();
        private boolean isOrdered;
        private long polls;

        private Queue(long topicId, int partitionCount, Coordinator coordinator) {
            this.name = "q" + topicId;
            this.topicId = topicId;
            this.coordinator = coordinator;
            IntStream.range(0, partitionCount).forEach(i -> partitions.add(new ArrayList<>()));
        }

        /** Partitions the jobs by their keys, and those without a key in turn. */
        Queue produce(int count, IntFunction<Job> jobs) {
            for (int i = 0; i < count; i++) {
                Job job = jobs.apply(i);
                partitions
                        .get((int) ((job.key() == 0 ? i : job.key()) % partitions.size()))
                        .add(job);
            }
            coordinator.run(coordinator.machine.expire(nowMillis));
            return this;
        }

        /** Sends a request that waits for as long as scans find messages. */
        List<Lease> receive(int count) {
            var topic = ShareCommands.subscribedTopic(name, topicId, partitions.size());
            coordinator.send(ShareCommands.heartbeat(name, "worker", List.of(topic), RunAs.NONE));
            var command = ShareCommands.acquire(name, "worker", topicId, count, 0);
            command.getAcquireBuilder().setBytesMax(Integer.MAX_VALUE);
            return Lease.listOf(coordinator.send(command).getAcquired());
        }

        /** Makes this an SQS queue with a retention period, in which the first jobs of partition 0 have expired. */
        void expireBelow(long offset) {
            var settings = new TreeMap<>(Map.of("sqs.created.seconds", "1", "retention.ms", "86400000"));
            var topic = new TopicMetadata(name, topicId, new UUID(0, topicId), 1, List.of(List.of(1)), settings);
            var topics = new TreeMap<>(Map.of(name, topic));
            metadata = new ClusterMetadata(
                    Optional.empty(), 0, OptionalInt.empty(), new TreeMap<>(), new TreeSet<>(), topics, topicId);
            coordinator.run(coordinator.machine.metadataChanged(metadata, nowMillis));
            var command = ShareCommands.describe(name);
            command.getDescribeBuilder()
                    .setFirstUnexpired(ShareCommands.startOffsets(
                            ShareCommands.subscribedTopic(name, topicId, 1), Map.of(0, offset)));
            coordinator.send(command);
        }

        void stopWorker() {
            coordinator.send(ShareCommands.leave(name, "worker"));
        }

        /** Polls like an SQS worker on which every job fails. The jobs are visible again at once. */
        List<Lease> pollAndFail(int count) {
            var topic = ShareCommands.subscribedTopic(name, topicId, partitions.size());
            var command = ShareCommands.poll(name, "poll" + polls++, topic, count);
            command.getAcquireBuilder().getPollBuilder().setLeaseMillis(0);
            List<Lease> leases = Lease.listOf(coordinator.send(command).getAcquired());
            coordinator.run(coordinator.machine.expire(nowMillis));
            return leases;
        }

        /** Receives jobs until it has this many, or until a response is empty. */
        List<Lease> hold(int count) {
            List<Lease> held = new ArrayList<>();
            while (held.size() < count && held.addAll(receive(Math.min(10, count - held.size())))) {}
            return held;
        }

        void settle(List<Lease> leases, Action action) {
            leases.stream()
                    .map(Lease::location)
                    .collect(Collectors.groupingBy(
                            MessageLocation::partition,
                            Collectors.mapping(MessageLocation::offset, Collectors.toList())))
                    .forEach((partition, offsets) -> coordinator.send(ShareCommands.settle(
                            name, "worker", ShareCommands.leaseAction(partition, offsets, action))));
        }

        List<Job> acknowledge(List<Lease> leases) {
            List<Job> jobs = new ArrayList<>();
            for (Lease lease : leases) {
                MessageLocation at = lease.location();
                Job job = jobOf(lease);
                check(acknowledged.add(at), at + " was repeated");
                Long previous = lastOffsetsByKey.put(job.key(), at.offset());
                check(!isOrdered || previous == null || previous < at.offset(), at + " was overtaken");
                jobs.add(job);
            }
            settle(leases, Action.ACKNOWLEDGE);
            return jobs;
        }

        Job jobOf(Lease lease) {
            MessageLocation at = lease.location();
            return partitions.get(at.partition().partition()).get((int) at.offset());
        }

        List<Job> consume(int count) {
            return acknowledge(receive(count));
        }

        /** Finishes all jobs, and fails if one is missing. */
        void drain(int requestSize) {
            for (int idleSeconds = 0; unfinished() > 0; ) {
                if (consume(requestSize).isEmpty()) {
                    check(++idleSeconds < 60, name + " is stuck with " + unfinished() + " jobs");
                    pass(1);
                }
            }
        }

        long unfinished() {
            return partitions.stream().mapToLong(List::size).sum() - acknowledged.size();
        }

        ShareReply.Described describe() {
            return coordinator.send(ShareCommands.describe(name)).getDescribed();
        }

        /** Returns the backlog as a broker reports it, including the jobs that the group has not scanned. */
        long reportedBacklog() {
            return describe().getPartitionsList().stream()
                    .mapToLong(it -> it.getSummary().getBacklog()
                            + partitions.get(it.getPartition().getPartition()).size()
                            - Math.max(0, it.getScannedOffset()))
                    .sum();
        }
    }
}
