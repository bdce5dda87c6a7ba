package io.millrace.node.cluster.membership;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.MetadataQuorum;
import io.millrace.controller.metadata.Reassignment;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.controller.metadata.TopicMetadata;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.UUID;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class StopRisksTest {
    /** Broker 4 is to stop. It is no metadata voter. */
    @ParameterizedTest(name = "{0}")
    @CsvSource({
        // case, replicas, min.insync.replicas, in sync, down, catching up, expected
        "all in sync,                 4 5 6,     1, 4 5 6,     '',  '',  ''",
        "another one lags,            4 5 6,     1, 4 5,       '',  '',  blocks: brokers [6]",
        "stale in-sync set,           4 5 6,     1, 4 5 6,     6,   '',  blocks: brokers [6]",
        "only this one lags,          4 5 6,     1, 5 6,       '',  4,   ''",
        "both followers lag,          4 5 6,     1, 5,         '',  '',  blocks: brokers [6]",
        "behind in other partitions,  4 5 6,     1, 4 5 6,     '',  6,   ''",
        "five replicas,               4 5 6 7 8, 1, 4 5 6 7,   8,   '',  ''",
        "five replicas need four,     4 5 6 7 8, 4, 4 5 6 7,   8,   '',  blocks: brokers [8]",
        "election,                    4 5 6,     1, '',        '',  '',  ''",
        "election after a crash,      4 5 6,     1, '',        5,   '',  blocks: brokers [5]",
        "election after a restart,    4 5 6,     1, '',        '',  5,   blocks: brokers [5]",
        "offline,                     4 5 6,     1, '',        5,   6,   warns: already offline",
        "one replica,                 4,         1, 4,         '',  '',  warns: one replica",
        "two replicas,                4 5,       1, '',        5,   '',  warns: two replicas",
        "needs all replicas,          4 5 6,     3, 4 5 6,     '',  '',  warns: rejects writes",
        "needs all and lacks one,     4 5 6,     3, 4 5,       6,   '',  blocks: brokers [6]",
        "on other brokers,            5 6 7,     1, 5,         '',  '',  ''"
    })
    void partitionBlocksAStopOnlyIfWaitingHelps(
            String name,
            String replicas,
            String inSyncMin,
            String inSync,
            String down,
            String catchingUp,
            String expected) {
        var metadata = SimulatedMembership.metadata(
                9,
                MetadataQuorum.of(Set.of(1, 2, 3)),
                List.of(ids(replicas)),
                Map.of("min.insync.replicas", inSyncMin));

        List<StopRisks.Risk> risks = new StopRisks(
                        metadata, id -> !ids(down).contains(id), ids(catchingUp)::contains, any -> ids(inSync))
                .of(4);

        assertThat(risks).as(name).hasSize(expected.isEmpty() ? 0 : 1).allSatisfy(risk -> {
            assertThat(risk.blocks()).isEqualTo(expected.startsWith("blocks"));
            assertThat(risk.reason()).contains(expected.substring(expected.indexOf(' ') + 1));
        });
    }

    /** The partition moves away from the brokers 4, 5 and 6, and broker 4 is to stop. */
    @ParameterizedTest(name = "{0}")
    @CsvSource({
        // case, target, superseded target, in sync, down, blocks
        "new replica is copying,       4 5 7,     '',  4 5 6, '', false",
        "all replicas move,            7 8 9,     '',  4 5 6, '', false",
        "new replica is down,          4 5 7,     '',  4 5 6, 7,  true",
        "old replica lags,             4 5 7,     '',  4 6,   '', true",
        "promoted while another lags,  4 5 7,     '',  4 6 7, '', true",
        "promoted and now behind,      4 5 7,     '',  4 5,   '', true",
        "growing,                      4 5 6 7 8, '',  4 5 6, '', true",
        "cancelled growth,             4 5 6,     7 8, 4 5 6, '', true"
    })
    void reassignmentBlocksAStopUnlessItsNewMembersMustBeLearners(
            String name, String target, String superseded, String inSync, String down, boolean blocks) {
        var reassignment = new Reassignment(
                ids("4 5 6"), Optional.of(ids(target)), ReassignmentCause.REQUESTED, 9, ids(superseded));
        var topic = new TopicMetadata(
                "topic",
                1,
                new UUID(1, 1),
                3,
                List.of(ids("4 5 6")),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(Map.of(0, reassignment)),
                "");
        var metadata = SimulatedMembership.metadata(9, MetadataQuorum.of(Set.of(1, 2, 3)), topic);

        List<StopRisks.Risk> risks =
                new StopRisks(metadata, id -> !ids(down).contains(id), id -> false, any -> ids(inSync)).of(4);

        assertThat(risks).as(name).hasSize(blocks ? 1 : 0).allSatisfy(risk -> {
            assertThat(risk.blocks()).isTrue();
            assertThat(risk.reason()).endsWith("it is being reassigned");
        });
    }

    @ParameterizedTest(name = "{0}")
    @CsvSource(delimiter = '|', textBlock = """
            three replicas              | 4 5 6 | ''    | 5 6 | '' | '' | ''
            no leader yet               | 4 5 6 | ''    | ''  | '' | '' | ''
            another one is down         | 4 5 6 | ''    | ''  | 6  | '' | the brokers [6] are down or not in sync
            another one is rebuilding   | 4 5 6 | ''    | ''  | '' | 6  | the brokers [6] are down or not in sync
            it rebuilds other replicas  | 4 5 6 | ''    | 5 6 | '' | 6  | ''
            two replicas                | 4 5   | ''    | 5   | '' | '' | it has two replicas
            one replica                 | 4     | ''    | ''  | '' | '' | it has one replica
            it is only being copied to  | 5     | 4 5 6 | 5   | '' | '' | ''
            it may have been promoted   | 5     | 4 5   | ''  | '' | '' | it has one replica
            """)
    void partitionNeedsTheDataOfBroker4UnlessItsOtherReplicasAreAMajority(
            String name, String replicas, String target, String inSync, String down, String catchingUp, String reason) {
        var topic = new TopicMetadata(
                "topic",
                1,
                new UUID(1, 1),
                ids(replicas).size(),
                List.of(ids(replicas)),
                new TreeMap<>(),
                new TreeMap<>(),
                new TreeMap<>(
                        target.isEmpty()
                                ? Map.of()
                                : Map.of(
                                        0,
                                        new Reassignment(
                                                ids(replicas),
                                                Optional.of(ids(target)),
                                                ReassignmentCause.REQUESTED,
                                                9))),
                "");
        var metadata = SimulatedMembership.metadata(9, MetadataQuorum.of(Set.of(1, 2, 3)), topic);
        var risks =
                new StopRisks(metadata, id -> !ids(down).contains(id), ids(catchingUp)::contains, any -> ids(inSync));

        assertThat(risks.groupsThatNeedDataOf(4).orElse(""))
                .as(name)
                .isEqualTo(reason.isEmpty() ? "" : "topic-0 (" + reason + ")");
    }

    @Test
    void metadataNeedsTheDataOfAVoterWhileAnotherIsDownUnlessItWasDeclaredLost() {
        var metadata = SimulatedMembership.metadata(4, MetadataQuorum.of(Set.of(1, 2, 3)), List.of(), Map.of());
        assertThat(new StopRisks(metadata, id -> true, id -> true, any -> List.of()).groupsThatNeedDataOf(1))
                .isEmpty();
        assertThat(new StopRisks(metadata, id -> id != 2, id -> false, any -> List.of()).groupsThatNeedDataOf(1))
                .contains("the metadata (the brokers [2] are down or not in sync)");

        var recovered = metadata.recovered("new", 1, Set.of(2), 100);
        assertThat(new StopRisks(recovered, id -> true, id -> false, any -> List.of()).groupsThatNeedDataOf(1))
                .isEmpty();
    }

    @Test
    void metadataVoterWaitsForTheOtherVoters() {
        MetadataQuorum intact = MetadataQuorum.of(Set.of(1, 2, 3));
        var rebuilding =
                new MetadataQuorum(intact.voters(), new TreeSet<>(Set.of(3)), intact.target(), intact.excluded());

        assertThat(risksOfBroker1(intact, Set.of(4))).isEmpty();
        assertThat(risksOfBroker1(intact, Set.of(1))).isEmpty();
        assertThat(risksOfBroker1(intact, Set.of(2, 3))).singleElement().matches(StopRisks.Risk::blocks);
        assertThat(risksOfBroker1(rebuilding, Set.of()))
                .containsExactly(new StopRisks.Risk(
                        "__metadata", 0, true, "its replicas on the brokers [3] are down or not in sync"));
    }

    private static List<StopRisks.Risk> risksOfBroker1(MetadataQuorum quorum, Set<Integer> catchingUp) {
        var metadata = SimulatedMembership.metadata(4, quorum, List.of(), Map.of());
        return new StopRisks(metadata, id -> true, catchingUp::contains, any -> List.of()).of(1);
    }

    private static List<Integer> ids(String text) {
        return Arrays.stream(text.split(" ", -1))
                .filter(id -> !id.isEmpty())
                .map(Integer::valueOf)
                .toList();
    }
}
