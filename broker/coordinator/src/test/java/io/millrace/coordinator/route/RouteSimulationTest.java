package io.millrace.coordinator.route;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.StoredRouteRecord;
import io.millrace.coordinator.format.StoredRouteRecord.Definition;
import io.millrace.coordinator.format.StoredRouteRecord.Progress;
import io.millrace.coordinator.route.state.RouteCounts;
import io.millrace.coordinator.route.state.RouteEffect;
import io.millrace.coordinator.route.state.RouteRecords;
import io.millrace.coordinator.route.state.RouteStateMachine;
import io.millrace.coordinator.route.state.StepResult;
import io.millrace.coordinator.runtime.Effect;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.schema.SchemaLookup;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.simulation.RuntimeBug;
import io.millrace.coordinator.simulation.SimulatedCoordinator;
import io.millrace.coordinator.simulation.SimulatedNetwork;
import io.millrace.coordinator.transfer.TargetRules;
import io.millrace.coordinator.transfer.model.ReadResult;
import io.millrace.coordinator.transfer.model.WriteId;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerState;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.producer.WriteVerdict;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Route;
import io.millrace.testing.Scale;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.ObjIntConsumer;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/**
 * A simulation of a route with the real state machine, codec, record selection and producer state. Coordinators crash
 * with uncommitted records, steps time out, writes arrive late, the target gains partitions, and the owner loses its
 * rights or uses up its quota.
 */
class RouteSimulationTest {
    private static final List<Integer> SEEDS = Scale.CURRENT.seeds(1_000);
    private static final Definition ROUTE = Definition.newBuilder()
            .setId("id")
            .setSource("a")
            .setSourceId(1)
            .setTarget("b")
            .setTargetId(2)
            .build();

    enum Bug {
        NONE,
        WRITE_BEFORE_COMMIT,
        INTENT_NOT_STORED,
        PROGRESS_NOT_IN_CHECKPOINT,
        CURRENT_PARTITION_COUNT,
        REJECTIONS_NOT_STORED,
        TIMEOUT_IS_SUCCESS
    }

    @Test
    @Tag("seeds")
    void everyAcceptedRecordIsCopiedOnceAndInOrder() {
        run(Bug.NONE, SEEDS);
    }

    @ParameterizedTest
    @EnumSource(mode = EnumSource.Mode.EXCLUDE, names = "NONE")
    @Tag("mutants")
    void plantedBugIsFound(Bug bug) {
        assertThatThrownBy(() -> run(bug, IntStream.range(0, 200).boxed().toList()))
                .isInstanceOf(AssertionError.class)
                .hasMessageContaining("copies");
    }

    private static RouteCommand.Builder command() {
        return RouteCommand.newBuilder().setName("r").setId("id");
    }

    private static void run(Bug bug, List<Integer> seeds) {
        for (int seed : seeds) {
            new Run(seed, bug).check();
        }
    }

    private static final class Run {
        private record Target(ProducerState producers, List<StoredRecord> records) {}

        private static final int RECORDS = 120;
        private static final int DEAD_LETTERS = -1;
        /** A write with this offset fails until an operator skips the record. */
        final long unwritable;

        final int seed;
        final Bug bug;
        final Random random;
        final List<List<StoredRecord>> sources = List.of(new ArrayList<>(), new ArrayList<>());
        final Map<Integer, Target> targets = new TreeMap<>();
        final SimulatedNetwork network;
        int targetPartitions = 2;
        ObjIntConsumer<Effect> operator = (effect, index) -> {};

        Run(int seed, Bug bug) {
            this.seed = seed;
            this.bug = bug;
            this.unwritable = bug == Bug.NONE ? 33 : -1;
            this.network = new SimulatedNetwork(seed);
            this.random = network.random;
            for (int partition = 0; partition < sources.size(); partition++) {
                for (int offset = 0; offset < RECORDS; offset++) {
                    Bytes key = random.nextInt(5) == 0 ? null : Bytes.utf8(partition + "-" + random.nextInt(4));
                    sources.get(partition).add(new StoredRecord(offset, 0, key, null, List.of()));
                }
            }
        }

        void check() {
            RuntimeBug<KeyedRecord<StoredRouteRecord>> planted = new RuntimeBug<>(
                    false,
                    bug == Bug.WRITE_BEFORE_COMMIT,
                    false,
                    false,
                    record -> (bug == Bug.INTENT_NOT_STORED
                                    && record.value().getProgress().getPendingDeltasCount() > 0)
                            || (bug == Bug.REJECTIONS_NOT_STORED
                                    && record.value().getProgress().getRejectionsCount() > 0),
                    record -> bug == Bug.PROGRESS_NOT_IN_CHECKPOINT
                            && record.value().hasProgress());
            var coordinator =
                    new SimulatedCoordinator<>(network, new RouteCoordinator(), planted, this::start, record -> {});
            operator = coordinator::skip;
            var create = RouteCommand.Create.newBuilder().setDefinition(ROUTE).addAllStartOffsets(List.of(0L, 0L));
            coordinator.start(
                    new RouteStateMachine()
                            .handle(command().setCreate(create).build(), 0)
                            .records(),
                    200);
            network.faultEvery(
                    300,
                    () -> coordinator.handle(
                            command().setPaused(network.chance(0.3)).build(), reply -> {}));
            network.faultEvery(1_000, () -> targetPartitions++);
            network.runFor(4_000);
            network.heal();
            network.runFor(1_000);
            coordinator.handle(command().setPaused(false).build(), reply -> {});
            network.runFor(5_000);

            Target letters = targets.remove(DEAD_LETTERS);
            for (int partition = 0; partition < sources.size(); partition++) {
                int source = partition;
                assertThat(Stream.ofNullable(letters)
                                .flatMap(it -> it.records().stream())
                                .map(it -> DeadLetterHeaders.parse(it).orElseThrow())
                                .filter(it -> it.partition() == source)
                                .map(DeadLetterHeaders::offset))
                        .as("copies in the dead-letter topic, seed %d", seed)
                        .containsExactlyElementsOf(sources.get(source).stream()
                                .filter(it -> it.key() == null)
                                .map(StoredRecord::offset)
                                .toList());
            }
            List<StoredRecord> expected = sources.stream()
                    .flatMap(List::stream)
                    .filter(it -> it.key() != null && it.offset() != unwritable)
                    .toList();
            assertThat(targets.values().stream().flatMap(it -> it.records().stream()))
                    .as("copies, seed %d", seed)
                    .containsExactlyInAnyOrderElementsOf(expected);
            for (Target target : targets.values()) {
                target.records().stream()
                        .collect(Collectors.groupingBy(it -> String.valueOf(it.key())))
                        .forEach((key, records) -> assertThat(records)
                                .as("order of copies, seed %d", seed)
                                .isSortedAccordingTo(Comparator.comparingLong(StoredRecord::offset)));
            }
            var describe = command().setDescribe(RouteCommand.Describe.getDefaultInstance());
            Route status = coordinator
                    .inspect(describe.build())
                    .getFound()
                    .getRoutes(0)
                    .getStatus();
            assertThat(status.getRoutedRecords())
                    .as("count of copies, seed %d", seed)
                    .isEqualTo(expected.size());
            assertThat(status.getRejectedRecords())
                    .as("count of copies, seed %d", seed)
                    .isEqualTo(2L * RECORDS - expected.size());
        }

        void start(Effect effect, Consumer<Effect.Result> report) {
            if (effect instanceof RouteEffect.Step step) {
                network.within(
                        30, () -> perform(step, result -> report.accept(new RouteEffect.StepEnded(step, result))));
            }
        }

        void perform(RouteEffect.Step step, Consumer<StepResult> respond) {
            List<StoredRecord> source = sources.get(step.progress().getPartition());
            if (network.fault(0.02)) {
                boolean throttled = step.kind() == RouteEffect.Step.Kind.SCAN && random.nextBoolean();
                respond.accept(throttled ? new StepResult.Measured(RECORDS) : new StepResult.Denied("no right"));
                return;
            }
            switch (step.kind()) {
                case MEASURE -> respond.accept(new StepResult.Measured(RECORDS));
                case SCAN -> {
                    int from = (int) step.progress().getNextOffset();
                    int to = Math.min(RECORDS, from + random.nextInt(8));
                    ReadResult read = new ReadResult(source.subList(from, to), List.of(), to, 0, RECORDS, false);
                    respond.accept(RouteWorker.select(
                                    step, read, new TargetRules(targetPartitions, 1_000, true), SchemaLookup.none())
                            .result());
                }
                case COPY ->
                    copy(
                            step,
                            RouteRecords.pending(step.progress()).stream()
                                    .map(it -> source.get(it.intValue()))
                                    .toList(),
                            respond);
            }
        }

        void copy(RouteEffect.Step step, List<StoredRecord> records, Consumer<StepResult> respond) {
            Progress intent = bug == Bug.CURRENT_PARTITION_COUNT
                    ? step.progress().toBuilder()
                            .setTargetPartitions(targetPartitions)
                            .build()
                    : step.progress();
            boolean timedOut = false;
            var batches = RouteWorker.byTarget(intent, records);
            List<StoredRecord> letters = RouteWorker.deadLetters(step, records);
            if (!letters.isEmpty()) {
                batches.put(DEAD_LETTERS, letters);
            }
            for (var batch : batches.entrySet()) {
                WriteId id = batch.getKey() == DEAD_LETTERS ? step.deadLetterWriteId() : step.writeId();
                Runnable write = () -> write(id, batch.getKey(), batch.getValue());
                if (batch.getValue().stream().anyMatch(it -> it.offset() == unwritable)) {
                    timedOut = true;
                    network.within(
                            100, () -> operator.accept(step, step.offsets().indexOf(unwritable)));
                } else if (network.fault(0.1)) {
                    timedOut = true;
                    network.within(SimulatedNetwork.DELAY_MILLIS_MAX, random.nextBoolean() ? write : () -> {});
                } else {
                    write.run();
                }
            }
            respond.accept(
                    timedOut && bug != Bug.TIMEOUT_IS_SUCCESS
                            ? new StepResult.Failed("timeout")
                            : new StepResult.Copied(
                                    new RouteCounts(records.size() - letters.size(), 0, letters.size(), 0, "")));
        }

        void write(WriteId id, int partition, List<StoredRecord> records) {
            Target target = targets.computeIfAbsent(
                    partition, p -> new Target(new ProducerState(Optional.empty()), new ArrayList<>()));
            WriteId shifted = new WriteId(id.writer(), id.number() + Short.MAX_VALUE - 5); // so that the epoch wraps
            var batch = Optional.of(new ProducerBatch(shifted.producerId(), shifted.epoch(), 0, records.size()));
            if (target.producers()
                            .propose(
                                    batch,
                                    records.size(),
                                    List.of(),
                                    target.records().size(),
                                    0,
                                    SequencePolicy.STRICT)
                    instanceof WriteVerdict.Append) {
                target.records().addAll(records);
            }
        }
    }
}
