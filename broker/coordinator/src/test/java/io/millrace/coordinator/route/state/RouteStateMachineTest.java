package io.millrace.coordinator.route.state;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.common.memory.MemoryPool;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.RouteCommand;
import io.millrace.coordinator.format.RouteReply;
import io.millrace.coordinator.format.StoredRouteRecord.Definition;
import io.millrace.coordinator.format.StoredRouteRecord.Progress;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.InvariantViolation;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.Roles;
import io.millrace.coordinator.runtime.StateChange;
import io.millrace.errors.DeliveryError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.security.RunAs;
import io.millrace.protocol.OffsetGaps;
import io.millrace.protocol.standby.ClusterRole.Kind;
import io.millrace.protocol.v1.Route;
import java.util.Collections;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class RouteStateMachineTest {
    private final RouteStateMachine machine = new RouteStateMachine();

    @Test
    void replacementDropsThePendingWriteAndStartsAtThePromotion() {
        create("a", 1, 2);
        create("b", 2, 3);
        machine.metadataChanged(Roles.of(Kind.STANDBY, 0), 0);
        assertThat(endStep("a", new StepResult.Scanned(List.of(1L), Map.of(), 5, 5, 1, RouteCounts.NONE))
                        .effects())
                .isEmpty();

        var cycle = creation("a", route(3, 2, RunAs.NONE), 1).toBuilder();
        cycle.getCreateBuilder().setReplaces(true);
        assertThat(machine.handle(cycle.build(), 0).records()).isEmpty();
        assertThat(describe("a").getPartitions(0).getOffset()).isEqualTo(1);

        cycle.getCreateBuilder().setDefinition(route(1, 4, RunAs.NONE));
        assertThat(machine.handle(cycle.build(), 0).change().effects()).isEmpty();
        assertThat(machine.expire(5_000).effects()).isEmpty();
        assertThat(machine.metadataChanged(Roles.of(Kind.PRIMARY, 1), 0).effects())
                .hasSize(1)
                .noneMatch(it -> it.writesMessages());
    }

    @Test
    void cyclesAreRefusedEvenThroughPausedRoutes() {
        create("a", 1, 2);
        create("b", 2, 3);
        machine.handle(command("b", "2>3").setPaused(true).build(), 0);

        assertThat(error(create("c", 3, 1))).contains("cycle");
        assertThat(error(create("c", 4, 4))).contains("cycle");
        assertThat(create("c", 1, 3)).matches(RouteReply::hasChanged);
    }

    @Test
    void routesAndPartitionsAreLimited() {
        var wide = creation("wide", route(1, 2, RunAs.NONE), 1_001);
        assertThat(error(machine.handle(wide, 0).reply())).contains("1001 partitions");
        for (int i = 0; i < RouteStateMachine.ROUTES_MAX; i++) {
            create("r" + i, 1, 2);
        }

        assertThat(error(create("more", 1, 2))).contains("100 routes");
        assertThat(create("r0", 1, 2)).matches(RouteReply::hasChanged);
        assertThat(create("r0", 1, 3))
                .isEqualTo(RouteStateMachine.rejected(new DeliveryError.RouteAlreadyExists("r0")));
    }

    @Test
    void commandsForADeletedRouteDoNotAffectItsSuccessor() {
        RouteCommand delete = deletion("a", "1>2");
        create("a", 1, 2);
        machine.handle(delete, 0);
        create("a", 1, 3);

        StepResult scan = new StepResult.Scanned(List.of(1L), Map.of(), 5, 5, 1, RouteCounts.NONE);
        assertThat(endStep("a", scan).records()).isEmpty();
        assertThat(machine.handle(delete, 0).records()).isEmpty();
    }

    @Test
    void failedStepIsReportedAndRetriedAtTheNextTick() {
        create("a", 1, 2);
        endStep("a", new StepResult.Failed("no leader"));

        assertThat(describe("a").getError()).isEqualTo("no leader");
        assertThat(machine.expire(999).effects()).isEmpty();
        assertThat(machine.expire(1_000).effects()).hasSize(1);
        assertThat(machine.load().failing()).isEqualTo(1);
    }

    @Test
    void damagedRouteStaysStoppedAfterACheckpoint() {
        RouteStateMachine before = new RouteStateMachine();
        before.handle(creation("a", route(1, 2, RunAs.NONE), 1), 0);
        before.replay(new KeyedRecord<>("a", RouteRecords.DAMAGED));
        before.snapshot("a").forEach(machine::replay);

        assertThat(machine.metadataChanged(ClusterMetadata.EMPTY, 0).effects()).isEmpty();
        assertThat(describe("a").getState()).isEqualTo(Route.State.FAILED);
    }

    @Test
    void eachOwnerHasAFairShareOfTheRoutes() {
        for (int i = 0; i < 90; i++) {
            assertThat(createAs("eve", "r" + i, 1)).matches(RouteReply::hasChanged);
        }
        assertThat(error(createAs("eve", "more", 1))).contains("FairShareExceeded");
        assertThat(createAs("bob", "more", 1)).matches(RouteReply::hasChanged);
        assertThat(error(machine.handle(
                                command("more", "1>2")
                                        .setTakeOver(CommonMessages.encode(user("eve")))
                                        .build(),
                                0)
                        .reply()))
                .contains("FairShareExceeded");
    }

    @Test
    void deletedRouteKeepsItsShareOfPartitionsUntilItsStepsEnd() {
        createAs("eve", "wide", 900);
        machine.handle(deletion("wide", "1>2"), 0);
        assertThat(error(createAs("eve", "next", 1))).contains("route_partitions");

        endStep("wide", new StepResult.Measured(0));

        assertThat(createAs("eve", "next", 1)).matches(RouteReply::hasChanged);
    }

    @Test
    void addedPartitionsCannotExceedTheFairShare() {
        createAs("eve", "grown", 1);
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        for (int id = 1; id <= 2; id++) {
            topics.put(
                    "t" + id,
                    new TopicMetadata("t" + id, id, new UUID(0, id), 1, Collections.nCopies(950, List.of(1))));
        }

        machine.metadataChanged(
                new ClusterMetadata(
                        Optional.of("c"), 1, OptionalInt.of(1), new TreeMap<>(), new TreeSet<>(), topics, 9),
                0);

        assertThat(describe("grown").getPartitionsList()).hasSize(900);
        assertThat(describe("grown").getError()).contains("950 partitions", "fair share");
    }

    @Test
    void storedBytesAreStable() {
        createAs("eve", "a", 1);
        endStep(
                "a",
                new StepResult.Scanned(List.of(3L, 7L), Map.of(7L, "x"), 9, 9, 2, new RouteCounts(1, 2, 3, 4, "y")));
        machine.replay(new KeyedRecord<>("a", RouteRecords.DAMAGED));

        assertThat(machine.snapshot("a"))
                .map(record -> HexFormat.of().formatHex(record.value().toByteArray()))
                .containsExactly(
                        "0a2c0a03313e321202743118012202743228024208557365723a657665520831302e302e302e315a05746f6b656e",
                        "121c1009180122020304280230013802400348045201795a050807120178",
                        "2001");
        assertThat(RouteRecords.DELETED.toByteArray()).containsExactly(0x18, 1);
    }

    @Test
    void ownerIsStored() {
        assertThat(RouteRecords.runAs(route(1, 2, user("eve")))).isEqualTo(user("eve"));
        assertThat(RouteRecords.runAs(route(1, 2, RunAs.NONE))).isEqualTo(RunAs.NONE);
        assertThat(RouteRecords.runAs(Definition.getDefaultInstance())).isEqualTo(RunAs.NONE);
    }

    @Test
    void selectingAnOffsetTwiceViolatesAnInvariant() {
        create("a", 1, 2);
        endStep("a", new StepResult.Scanned(List.of(4L), Map.of(), 5, 9, 1, RouteCounts.NONE));
        endStep("a", new StepResult.Copied(RouteCounts.NONE));
        StepResult again = new StepResult.Scanned(List.of(4L), Map.of(), 9, 9, 1, RouteCounts.NONE);

        assertThatThrownBy(() -> endStep("a", again))
                .isInstanceOf(InvariantViolation.class)
                .hasMessageContainingAll("'a'", "selected twice");
    }

    @Test
    void routeWritesOnePartitionAtATimeWhileThePoolIsFull() {
        MemoryPool pool = new MemoryPool("pool", 1 << 20);
        machine.capacities().forEach(capacity -> capacity.join(pool));
        var steps = machine.handle(creation("a", route(1, 2, RunAs.NONE), 2), 0)
                .change()
                .effects();
        pool.kind("other").add(MemoryPool.EXEMPT, pool.limit());
        assertThat(error(create("b", 3, 4))).contains("FairShareExceeded", "share=0");

        StepResult scan = new StepResult.Scanned(List.of(1L), Map.of(), 5, 5, 1, RouteCounts.NONE);
        assertThat(steps.stream()
                        .map(step -> machine.effectEnded(new RouteEffect.StepEnded((RouteEffect.Step) step, scan), 0)
                                .records()
                                .size())
                        .toList())
                .containsExactly(1, 0);
        machine.handle(deletion("a", "1>2"), 0);
        assertThat(pool.used()).isEqualTo(pool.limit());
    }

    @Test
    void unknownCommandIsRejected() {
        assertThat(error(machine.handle(RouteCommand.getDefaultInstance(), 0).reply()))
                .contains("is unknown");
    }

    private static Definition route(long from, long to, RunAs owner) {
        var route = Definition.newBuilder()
                .setId(from + ">" + to)
                .setSource("t" + from)
                .setSourceId(from)
                .setTarget("t" + to)
                .setTargetId(to);
        return RouteRecords.withRunAs(route, owner);
    }

    private static RouteCommand.Builder command(String name, String id) {
        return RouteCommand.newBuilder().setName(name).setId(id);
    }

    private static RouteCommand creation(String name, Definition route, int partitions) {
        var create = RouteCommand.Create.newBuilder()
                .setDefinition(route)
                .addAllStartOffsets(Collections.nCopies(partitions, 0L));
        return command(name, "").setCreate(create).build();
    }

    private static RouteCommand deletion(String name, String id) {
        return command(name, id)
                .setDelete(RouteCommand.Delete.getDefaultInstance())
                .build();
    }

    private static String error(RouteReply reply) {
        return CommonMessages.decode(reply.getRejected()).toString();
    }

    private Route describe(String name) {
        var command = command(name, "").setDescribe(RouteCommand.Describe.getDefaultInstance());
        return machine.handle(command.build(), 0)
                .reply()
                .getFound()
                .getRoutes(0)
                .getStatus();
    }

    /** Ends the step of partition 0 of a route from topic 1 to topic 2. */
    private StateChange<?, ?> endStep(String name, StepResult result) {
        var step = new RouteEffect.Step(
                RouteEffect.Step.Kind.SCAN,
                name,
                route(1, 2, RunAs.NONE),
                Progress.getDefaultInstance(),
                OffsetGaps.NONE);
        return machine.effectEnded(new RouteEffect.StepEnded(step, result), 0);
    }

    private RouteReply create(String name, long from, long to) {
        return machine.handle(creation(name, route(from, to, RunAs.NONE), 1), 0).reply();
    }

    private RouteReply createAs(String user, String name, int partitions) {
        return machine.handle(creation(name, route(1, 2, user(user)), partitions), 0)
                .reply();
    }

    private static RunAs user(String name) {
        return new RunAs(new Owner("User:" + name, false), "10.0.0.1", "token");
    }
}
