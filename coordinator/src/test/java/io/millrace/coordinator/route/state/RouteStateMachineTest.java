package io.millrace.coordinator.route.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.node.capacity.Owner;
import io.millrace.node.error.ApiError;
import io.millrace.node.security.RunAs;
import java.util.Collections;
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

    private static RouteDefinition route(String name, long from, long to) {
        return new RouteDefinition(name, from + ">" + to, "t" + from, from, "t" + to, to, "", RunAs.NONE);
    }

    private RouteReply create(String name, long from, long to) {
        return machine.handle(new RouteCommand.Create(route(name, from, to), List.of(0L)), 0)
                .reply();
    }

    private RouteReply.Summary describe(String name) {
        return (RouteReply.Summary)
                machine.handle(new RouteCommand.Describe(name), 0).reply();
    }

    @Test
    void cyclesAreRefusedEvenThroughPausedRoutes() {
        create("a", 1, 2);
        create("b", 2, 3);
        machine.handle(new RouteCommand.SetPaused("b", "2>3", true), 0);

        assertThat(create("c", 3, 1).toString()).contains("cycle");
        assertThat(create("c", 4, 4).toString()).contains("cycle");
        assertThat(create("c", 1, 3)).isInstanceOf(RouteReply.Summary.class);
    }

    @Test
    void routesAndPartitionsAreLimited() {
        var wide = new RouteCommand.Create(route("wide", 1, 2), Collections.nCopies(1_001, 0L));
        assertThat(machine.handle(wide, 0).reply().toString()).contains("1001 partitions");
        for (int i = 0; i < RouteStateMachine.ROUTES_MAX; i++) {
            create("r" + i, 1, 2);
        }

        assertThat(create("more", 1, 2).toString()).contains("100 routes");
        assertThat(create("r0", 1, 2)).isInstanceOf(RouteReply.Summary.class);
        assertThat(create("r0", 1, 3)).isEqualTo(new RouteReply.Rejected(new ApiError.RouteAlreadyExists("r0")));
    }

    @Test
    void commandsForADeletedRouteDoNotAffectItsSuccessor() {
        RouteCommand delete = new RouteCommand.Delete("a", "1>2");
        create("a", 1, 2);
        machine.handle(delete, 0);
        create("a", 1, 3);

        StepResult scan = new StepResult.Scanned(List.of(1L), Map.of(), 5, 5, 1, RouteCounts.NONE);
        assertThat(machine.handle(new RouteCommand.StepEnded(route("a", 1, 2), 0, scan), 0)
                        .records())
                .isEmpty();
        assertThat(machine.handle(delete, 0).records()).isEmpty();
    }

    @Test
    void failedStepIsReportedAndRetriedAtTheNextTick() {
        create("a", 1, 2);
        machine.handle(new RouteCommand.StepEnded(route("a", 1, 2), 0, new StepResult.Failed("no leader")), 0);

        assertThat(describe("a").error()).isEqualTo("no leader");
        assertThat(machine.expire(999).effects()).isEmpty();
        assertThat(machine.expire(1_000).effects()).hasSize(1);
        assertThat(machine.load().failing()).isEqualTo(1);
    }

    @Test
    void damagedRouteStaysStoppedAfterACheckpoint() {
        RouteStateMachine before = new RouteStateMachine();
        before.handle(new RouteCommand.Create(route("a", 1, 2), List.of(0L)), 0);
        before.replay(new RouteRecord.Damaged("a"));
        before.snapshot("a").forEach(machine::replay);

        assertThat(machine.metadataChanged(ClusterMetadata.EMPTY, 0).effects()).isEmpty();
        assertThat(describe("a").failed()).isTrue();
    }

    @Test
    void eachOwnerHasAFairShareOfTheRoutes() {
        for (int i = 0; i < 50; i++) {
            assertThat(createAs("eve", "r" + i, 1)).isInstanceOf(RouteReply.Summary.class);
        }
        assertThat(createAs("eve", "more", 1).toString()).contains("FairShareExceeded");
        assertThat(createAs("bob", "more", 1)).isInstanceOf(RouteReply.Summary.class);
        assertThat(machine.handle(new RouteCommand.TakeOver("more", "1>2", user("eve")), 0)
                        .reply()
                        .toString())
                .contains("FairShareExceeded");
    }

    @Test
    void deletedRouteKeepsItsShareOfPartitionsUntilItsStepsEnd() {
        createAs("eve", "wide", 500);
        machine.handle(new RouteCommand.Delete("wide", "1>2"), 0);
        assertThat(createAs("eve", "next", 1).toString()).contains("route_partitions");

        machine.handle(new RouteCommand.StepEnded(route("wide", 1, 2), 0, new StepResult.Measured(0)), 0);

        assertThat(createAs("eve", "next", 1)).isInstanceOf(RouteReply.Summary.class);
    }

    @Test
    void addedPartitionsCannotExceedTheFairShare() {
        createAs("eve", "grown", 1);
        TreeMap<String, TopicMetadata> topics = new TreeMap<>();
        for (int id = 1; id <= 2; id++) {
            topics.put(
                    "t" + id,
                    new TopicMetadata("t" + id, id, new UUID(0, id), 1, Collections.nCopies(900, List.of(1))));
        }

        machine.metadataChanged(
                new ClusterMetadata(
                        Optional.of("c"), 1, OptionalInt.of(1), new TreeMap<>(), new TreeSet<>(), topics, 9),
                0);

        assertThat(describe("grown").partitions()).hasSize(500);
        assertThat(describe("grown").error()).contains("900 partitions", "fair share");
    }

    private RouteReply createAs(String user, String name, int partitions) {
        RouteDefinition route = route(name, 1, 2).withRunAs(user(user));
        return machine.handle(new RouteCommand.Create(route, Collections.nCopies(partitions, 0L)), 0)
                .reply();
    }

    private static RunAs user(String name) {
        return new RunAs(new Owner("User:" + name, false), "10.0.0.1", "token");
    }
}
