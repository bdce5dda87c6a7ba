package io.millrace.controller.placement;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.Samples;
import io.millrace.controller.balance.ClusterLoad;
import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.ReportedLoad;
import io.millrace.controller.metadata.BrokerState;
import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.MetadataCommand;
import io.millrace.protocol.PartitionKey;
import java.util.Collections;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ReassignmentWindowTest {
    @ParameterizedTest(name = "{0}")
    @CsvSource({
        "empty, 0, 0, 50, 31",
        "medium, 25, 0, 50, 10",
        "huge, 9000, 0, 50, 5",
        "written to, 0, 5, 50, 10",
        "not reported, -1, 0, 50, 5",
        "unthrottled, 0, 0, 0, 200"
    })
    void drainStartsTheCopiesThatFitTheThrottle(
            String name, long sizeMib, long writeMib, long throttleMib, int copies) {
        ClusterMetadata metadata = Samples.apply(
                Samples.cluster(1, 2), Samples.createTopic(1, "t", 1, Collections.nCopies(300, List.of(1))));
        metadata = Samples.apply(metadata, new MetadataCommand.SetBrokerState(1, 1, BrokerState.DRAINING));
        ReportedLoad reported = new ReportedLoad(1, 0);
        for (int i = 0; i < 300 && sizeMib >= 0; i++) {
            reported.put(
                    new PartitionKey(metadata.topic("t").orElseThrow().id(), i),
                    new PartitionLoad(i, sizeMib << 20, 0, writeMib << 20, 0, 0));
        }
        ClusterLoad load = new ClusterLoad();
        load.apply(reported.nextUpdate(true, false), 0);
        var plan = ClusterReassignmentPlanner.plan(metadata, Set.of(1, 2), Set.of(), Set.of());
        var window = new ReassignmentWindow(load, 200, throttleMib << 20);

        assertThat(window.startable(plan.moves(), metadata, Set.of(1, 2)))
                .as(name)
                .hasSize(copies);
    }
}
