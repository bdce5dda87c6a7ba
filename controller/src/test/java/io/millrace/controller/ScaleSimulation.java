package io.millrace.controller;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.api.ControllerResult;
import io.millrace.controller.balance.LeaderMove;
import io.millrace.controller.balance.LoadUpdate;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.ReportedLoad;
import io.millrace.controller.config.ControllerSettings;
import io.millrace.controller.leaders.LeaderBalanceManager;
import io.millrace.controller.leaders.LeaderTransferActor;
import io.millrace.controller.liveness.LiveBrokers;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.controller.reassignment.AutoChangeScheduler;
import io.millrace.controller.reassignment.ReplicaBalanceManager;
import io.millrace.partition.replica.api.TransferFailure;
import io.millrace.protocol.PartitionKey;
import java.lang.management.ManagementFactory;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.function.BooleanSupplier;

/**
 * A large cluster in virtual time. It runs the controller's real decisions, balancers, schedulers and load updates with
 * the default settings, and calls them as {@link Controller} does. The brokers are a model with assumed costs:
 *
 * <ul>
 *   <li>A leadership transfer takes 200 ms, and a failed one 10 s. An election is immediate, and has a random winner.
 *   <li>A broker that returns lags for 20 s. A new leader reports no traffic in its first update.
 *   <li>Each partition has 100 MiB, and those of every fifth topic have a steady traffic of 20 to 60 KB/s.
 *   <li>A copy gets an equal share of the throttle at its sender and at its receiver. Its membership changes take 1 s.
 *   <li>A metadata change commits at once, and the controller's computation takes no virtual time.
 * </ul>
 */
final class ScaleSimulation {
    static final long PARTITION_BYTES = 100 << 20;

    private static final ControllerSettings SETTINGS = ControllerSettings.DEFAULT;
    private static final long TICK_MILLIS = 100;
    private static final long TRANSFER_MILLIS = 200;
    private static final long FAILED_TRANSFER_MILLIS = 10_000;
    private static final long CATCH_UP_MILLIS = 20_000;
    private static final long MEMBERSHIP_MILLIS = 1_000;
    private static final long REPORT_MILLIS = 5_000;
    private static final ThreadMXBean THREADS = (ThreadMXBean) ManagementFactory.getThreadMXBean();

    private static final class Partition {
        final PartitionKey key;
        final long bytesPerSecond;
        List<Integer> replicas;
        int leader;

        Partition(PartitionKey key, long bytesPerSecond, List<Integer> replicas) {
            this.key = key;
            this.bytesPerSecond = bytesPerSecond;
            this.replicas = replicas;
            this.leader = replicas.get(0);
        }
    }

    private static final class Broker {
        final ReportedLoad reported;
        /** The partitions that it has not measured yet. */
        final List<Partition> newlyLed = new ArrayList<>();

        boolean lags;
        int transfers;
        int sending;
        int receiving;

        Broker(int id) {
            reported = new ReportedLoad(id, 0);
        }
    }

    /** What happened since the last {@link #takeCounts}. */
    static final class Counts {
        int transfers;
        int transfersPerBrokerMax;
        int copies;
        int concurrentCopiesMax;
        int logLines;
        long reportedPartitions;
        long allocatedBytes;
        long cpuNanos;
        long stepNanosMax;
    }

    ClusterMetadata metadata;
    /** The brokers to which every transfer fails, although they look healthy. */
    final Set<Integer> stuck = new TreeSet<>();

    private final Random random = new Random(1);
    private final Map<Integer, Broker> brokers = new TreeMap<>();
    private final Map<PartitionKey, Partition> partitions = new TreeMap<>();
    private final Map<Long, List<Runnable>> events = new HashMap<>();
    private final List<MetadataCommand.PartitionReassigned> completed = new ArrayList<>();
    private final Set<Integer> alive = new TreeSet<>();
    private LiveBrokers live = LiveBrokers.NONE;
    private Counts counts = new Counts();
    private long nowMillis;
    private int copying;

    private final ControllerDecisions decisions =
            new ControllerDecisions(10_000, () -> Samples.TOPIC_UUID, Samples.configuration(() -> SETTINGS));
    private final LeaderBalanceManager leaders = new LeaderBalanceManager(
            (id, topic, move) -> transfer(id, move),
            SETTINGS::leaderBalance,
            () -> nowMillis,
            (request, outcome) -> counts.logLines++);
    private final ReplicaBalanceManager replicas = new ReplicaBalanceManager(SETTINGS::reassignments);
    private final AutoChangeScheduler autoChanges =
            new AutoChangeScheduler(SETTINGS::reassignments, replicas, leaders.load(), this::commit, () -> nowMillis);

    ScaleSimulation(int brokerCount) {
        metadata = Samples.cluster(Set.of(1, 2, 3));
        growTo(brokerCount);
    }

    static int rackOf(int broker) {
        return (broker - 1) % 3;
    }

    // Operations and faults

    void growTo(int count) {
        metadata = Samples.withRacks(metadata, "abc".repeat(count).substring(0, count));
        for (int id = brokers.size() + 1; id <= count; id++) {
            brokers.put(id, new Broker(id));
            alive.add(id);
        }
        onBrokersChanged();
    }

    void createTopics(int count, int partitionsEach) {
        for (int i = 0; i < count; i++) {
            request(TestCommands.createTopic("t" + i, partitionsEach, 3, List.of(), Map.of(), 1_000, NoReplies.REF));
            TopicMetadata topic = metadata.topic("t" + i).orElseThrow();
            for (int number = 0; number < partitionsEach; number++) {
                PartitionKey key = new PartitionKey(topic.id(), number);
                partitions.put(
                        key,
                        new Partition(key, i % 5 == 0 ? 20_000 + random.nextInt(40_000) : 0, topic.replicas(number)));
            }
        }
        onBrokersChanged();
    }

    void stop(List<Integer> ids) {
        for (int id : ids) {
            alive.remove(id);
            broker(id).lags = true;
        }
        onBrokersChanged();
    }

    void start(List<Integer> ids) {
        alive.addAll(ids);
        onBrokersChanged();
        after(CATCH_UP_MILLIS, () -> {
            ids.forEach(id -> broker(id).lags = false);
            onBrokersChanged();
        });
    }

    void drain(int broker) {
        request(new ControllerCommand.SetBrokerState(broker, BrokerState.DRAINING, false, 1_000, NoReplies.REF));
        onBrokersChanged();
    }

    void previewRebalance() {
        step(() -> assertThat(replicas.dryRun(metadata, live, leaders.weights(metadata, live)))
                .isInstanceOf(ControllerReply.ReplicasPlanned.class));
    }

    void rebalanceReplicas() {
        step(() -> submit(replicas.decide(
                ControllerCommand.RebalanceReplicas.Mode.START, metadata, live, leaders.weights(metadata, live))));
    }

    // Time and results

    void run(int seconds) {
        for (long end = nowMillis + seconds * 1_000L; nowMillis < end; ) {
            nowMillis += TICK_MILLIS;
            Optional.ofNullable(events.remove(nowMillis)).ifPresent(due -> due.forEach(Runnable::run));
            alive.stream()
                    .filter(id -> (nowMillis + id * TICK_MILLIS) % REPORT_MILLIS == 0)
                    .forEach(this::report);
            tickController();
        }
    }

    /** Returns the seconds until the condition holds, and fails after the limit. */
    int runUntil(int secondsMax, BooleanSupplier condition) {
        int seconds = 0;
        for (; !condition.getAsBoolean(); seconds++) {
            assertThat(seconds).as("seconds (leaders: %s)", leaders.status()).isLessThan(secondsMax);
            run(1);
        }
        return seconds;
    }

    /** Returns the largest deviation of a live broker's leader count from the mean, as a fraction of the mean. */
    double leaderImbalance() {
        int[] led = new int[brokers.size() + 1];
        partitions.values().forEach(it -> led[it.leader]++);
        double mean =
                (double) partitions.size() / (alive.size() - metadata.draining().size());
        return alive.stream()
                .filter(id -> !metadata.draining().contains(id))
                .mapToDouble(id -> Math.abs(led[id] / mean - 1))
                .max()
                .orElseThrow();
    }

    boolean isTransferring() {
        return brokers.values().stream().anyMatch(broker -> broker.transfers > 0);
    }

    Counts takeCounts() {
        Counts taken = counts;
        counts = new Counts();
        return taken;
    }

    // The controller

    private void tickController() {
        if (!completed.isEmpty()) {
            request(new ControllerCommand.CompleteReassignments(List.copyOf(completed), 1_000, NoReplies.REF));
            completed.clear();
        }
        if (nowMillis % SETTINGS.reassignments().checkInterval().toMillis() == 0) {
            step(() -> autoChanges.observeBrokers(metadata.knownBrokers(), live.ids(), nowMillis));
            autoChanges.requestCheck();
        }
        step(() -> autoChanges.checkIfDue(metadata, this::liveBrokers));
        autoChanges.clearInFlight();
        if (nowMillis % SETTINGS.cycle().toMillis() == 0) {
            step(() -> {
                leaders.balance(metadata, live);
                replicas.cycle(metadata, liveBrokers(), leaders.weights(metadata, live));
            });
            // A monitor describes the controller.
            step(() -> assertThat(leaders.health(metadata, live).offline()).isNotNegative());
        }
    }

    private LiveBrokers liveBrokers() {
        return live.withFullDisks(leaders.balancerInput(metadata, live).brokersWithFullDisk());
    }

    private void request(ControllerCommand.Request request) {
        step(() -> submit(decisions.decide(request, metadata, liveBrokers(), () -> leaders.weights(metadata, live))));
    }

    private void submit(ControllerResult result) {
        assertThat(result).isInstanceOfSatisfying(ControllerResult.Submit.class, it -> commit(it.command()));
        autoChanges.requestCheck();
    }

    private long commit(MetadataCommand command) {
        metadata = Samples.apply(metadata, command);
        if (command instanceof MetadataCommand.ReassignPartitions reassign) {
            reassign.partitions().forEach(this::reassign);
        }
        return metadata.appliedIndex();
    }

    /** Runs and measures the handling of one message by the controller. */
    private void step(Runnable work) {
        long bytes = THREADS.getCurrentThreadAllocatedBytes();
        long startNanos = THREADS.getCurrentThreadCpuTime();
        work.run();
        long nanos = THREADS.getCurrentThreadCpuTime() - startNanos;
        counts.allocatedBytes += THREADS.getCurrentThreadAllocatedBytes() - bytes;
        counts.cpuNanos += nanos;
        counts.stepNanosMax = Math.max(counts.stepNanosMax, nanos);
    }

    // The brokers

    private void onBrokersChanged() {
        live = Samples.live(alive.stream().mapToInt(id -> id).toArray());
        for (Partition partition : partitions.values()) {
            measure(partition, partition.bytesPerSecond);
            electIfNeeded(partition);
        }
    }

    private void electIfNeeded(Partition partition) {
        List<Integer> eligible = partition.replicas.stream()
                .filter(id -> alive.contains(id) && !metadata.draining().contains(id))
                .toList();
        if (!eligible.contains(partition.leader)) {
            lead(partition, eligible.get(random.nextInt(eligible.size())));
        }
    }

    private void lead(Partition partition, int leader) {
        broker(partition.leader).reported.remove(partition.key);
        partition.leader = leader;
        broker(leader).newlyLed.add(partition);
        measure(partition, 0);
    }

    private void measure(Partition partition, long rate) {
        int lagging =
                (int) partition.replicas.stream().filter(id -> broker(id).lags).count();
        var load = new PartitionLoad(partition.key.partition(), PARTITION_BYTES, lagging, rate, rate, rate / 1_000);
        broker(partition.leader).reported.put(partition.key, load);
    }

    private void report(int id) {
        Broker broker = broker(id);
        step(() -> assertThat(send(broker, false) || send(broker, true)).isTrue());
        broker.newlyLed.forEach(it -> measure(it, it.bytesPerSecond));
        broker.newlyLed.clear();
    }

    private boolean send(Broker broker, boolean complete) {
        LoadUpdate update = broker.reported.nextUpdate(complete, false);
        update.changed()
                .topics()
                .forEach(it -> counts.reportedPartitions += it.partitions().size());
        return leaders.onLoadUpdate(update);
    }

    private void transfer(long id, LeaderMove move) {
        List<Broker> both = List.of(broker(move.from()), broker(move.to()));
        both.forEach(it -> counts.transfersPerBrokerMax = Math.max(counts.transfersPerBrokerMax, ++it.transfers));
        counts.transfers++;
        Partition partition = Objects.requireNonNull(partitions.get(move.id()));
        boolean fails = stuck.contains(move.to()) || broker(move.to()).lags;
        after(fails ? FAILED_TRANSFER_MILLIS : TRANSFER_MILLIS, () -> {
            both.forEach(it -> it.transfers--);
            boolean done = !fails && partition.replicas.contains(move.to());
            if (done) {
                lead(partition, move.to());
            }
            Optional<TransferFailure> failure = done ? Optional.empty() : Optional.of(TransferFailure.BEHIND);
            step(() -> leaders.onTransferResult(new LeaderTransferActor.Result(id, failure)));
        });
    }

    private void reassign(MetadataCommand.PartitionTarget move) {
        Partition partition =
                Objects.requireNonNull(partitions.get(new PartitionKey(move.topicId(), move.partition())));
        assertThat(move.target()).extracting(ScaleSimulation::rackOf).doesNotHaveDuplicates();
        assertThat(alive.containsAll(partition.replicas) && alive.containsAll(move.target()))
                .as("all brokers of %s are alive", move)
                .isTrue();
        long index = metadata.appliedIndex();
        Broker sender = broker(partition.leader);
        Broker receiver = broker(move.target().stream()
                .filter(id -> !partition.replicas.contains(id))
                .findFirst()
                .orElseThrow());
        sender.sending++;
        receiver.receiving++;
        counts.copies++;
        counts.concurrentCopiesMax = Math.max(counts.concurrentCopiesMax, ++copying);
        copy(sender, receiver, PARTITION_BYTES, () -> {
            copying--;
            partition.replicas = move.target();
            electIfNeeded(partition);
            completed.add(
                    new MetadataCommand.PartitionReassigned(move.topic(), move.topicId(), move.partition(), index));
        });
    }

    private void copy(Broker sender, Broker receiver, long remainingBytes, Runnable done) {
        if (remainingBytes <= 0) {
            sender.sending--;
            receiver.receiving--;
            after(MEMBERSHIP_MILLIS, done);
            return;
        }
        long bytesPerTick = SETTINGS.reassignments().throttleBytesPerSecond() * TICK_MILLIS / 1_000;
        after(TICK_MILLIS, () -> {
            long share = bytesPerTick / Math.max(sender.sending, receiver.receiving);
            copy(sender, receiver, remainingBytes - share, done);
        });
    }

    private void after(long millis, Runnable event) {
        events.computeIfAbsent(nowMillis + millis, _ -> new ArrayList<>()).add(event);
    }

    private Broker broker(int id) {
        return Objects.requireNonNull(brokers.get(id));
    }
}
