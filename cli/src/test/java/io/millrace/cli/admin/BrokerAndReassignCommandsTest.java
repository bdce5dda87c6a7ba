package io.millrace.cli.admin;

import static io.millrace.cli.admin.RebalanceReplicasTest.load;
import static io.millrace.cli.admin.RebalanceReplicasTest.totals;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.MillraceCli;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerSetting;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.ConfigOverrides;
import io.millrace.protocol.v1.DescribeBrokerConfigResponse;
import io.millrace.protocol.v1.Move;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.protocol.v1.ReassignmentPlan;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.PrintStream;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class BrokerAndReassignCommandsTest {
    private static final int MIB = 1 << 20;

    private static String errorOf(String... args) {
        ByteArrayOutputStream err = new ByteArrayOutputStream();
        int status = MillraceCli.run(
                new Console(
                        new ByteArrayInputStream(new byte[0]),
                        new ByteArrayOutputStream(),
                        new PrintStream(err, true, UTF_8),
                        Map.of(),
                        false),
                args);
        assertThat(status).isEqualTo(ExitStatus.USAGE);
        return err.toString(UTF_8);
    }

    @ParameterizedTest
    @ValueSource(strings = {"orders", "orders:", ":0", "orders:x", "orders:-1", "a/b:0"})
    void reassignRejectsMalformedPartitionArguments(String partition) {
        assertThat(errorOf("topic", "reassign", partition, "--to", "1"))
                .contains("invalid partition '" + partition + "': expected TOPIC:PARTITION, for example orders:0");
    }

    @Test
    void reassignRequiresExactlyOneAction() {
        String expected =
                "expected TOPIC:PARTITION with --to or --cancel, TOPIC with --replication-factor, or no arguments";
        assertThat(errorOf("topic", "reassign", "orders:0")).contains(expected);
        assertThat(errorOf("topic", "reassign", "orders:0", "--to", "1", "--cancel"))
                .contains(expected);
        assertThat(errorOf("topic", "reassign", "--cancel")).contains(expected);
        assertThat(errorOf("topic", "reassign", "--replication-factor", "3")).contains(expected);
        assertThat(errorOf("topic", "reassign", "orders", "--replication-factor", "3", "--to", "1"))
                .contains(expected);
        assertThat(errorOf("topic", "reassign", "orders:0", "--to", "one")).contains("--to");
    }

    @Test
    void drainRequiresANumericBrokerId() {
        assertThat(errorOf("broker", "drain")).contains("BROKER");
        assertThat(errorOf("broker", "drain", "three")).contains("three");
    }

    @Test
    void brokerWithoutASubcommandPrintsHelp() {
        assertThat(errorOf("broker")).contains("Usage: millrace broker", "start", "list", "drain");
        assertThat(errorOf("broker", "start")).contains("launcher", "bin/millrace broker start");
    }

    @Test
    void configChangesRequireExactlyOneScope() {
        assertThat(errorOf("broker", "config")).contains("describe, set or unset");
        assertThat(errorOf("broker", "config", "set", "a=1")).contains("--broker", "--all");
        assertThat(errorOf("broker", "config", "set", "--all", "--broker", "1", "a=1"))
                .contains("mutually exclusive");
        assertThat(errorOf("broker", "config", "set", "--all")).contains("NAME=VALUE");
        assertThat(errorOf("broker", "config", "set", "--all", "a")).contains("a");
        assertThat(errorOf("broker", "config", "unset", "--broker", "1")).contains("NAME");
    }

    @Test
    void configDescribeShowsTheSourceOfEachSetting() {
        DescribeBrokerConfigResponse config = DescribeBrokerConfigResponse.newBuilder()
                .setBrokerId(2)
                .addSettings(BrokerSetting.newBuilder()
                        .setKey("millrace.client.port")
                        .setValue("9093")
                        .setOrigin(BrokerSetting.Origin.FILE)
                        .setLocation("b.conf:3"))
                .addSettings(BrokerSetting.newBuilder()
                        .setKey("millrace.max-message-size")
                        .setValue("5")
                        .setOrigin(BrokerSetting.Origin.DEFAULT)
                        .setLive(true))
                .addOverrides(ConfigOverrides.newBuilder().setBrokerId(2).putSettings("retention-time", "7 days"))
                .build();
        assertThat(ConfigCommands.Describe.settings(config).toString()).isEqualTo("""
                        SETTING                    VALUE  SOURCE   LOCATION  DYNAMIC
                        millrace.client.port       9093   FILE     b.conf:3  no
                        millrace.max-message-size  5      DEFAULT  -         yes
                        """);
        assertThat(ConfigCommands.Describe.overrides(config, true))
                .isEqualTo("no cluster-wide dynamic overrides are set\n");
        assertThat(ConfigCommands.Describe.overrides(config, false)).isEqualTo("""
                        SCOPE     SETTING         VALUE
                        broker 2  retention-time  7 days
                        """);
    }

    @Test
    void configUnsetReportsWhetherAnythingChanged() {
        List<String> names = List.of("retention-time", "reassignment.max-per-broker");
        assertThat(ConfigCommands.Unset.format(true, OptionalInt.of(2), names))
                .isEqualTo("unset for broker 2: retention-time, reassignment.max-per-broker\n");
        assertThat(ConfigCommands.Unset.format(false, OptionalInt.empty(), names))
                .isEqualTo("nothing to unset for all brokers: retention-time, reassignment.max-per-broker;"
                        + " list the overrides with 'millrace broker config describe'\n");
    }

    @Test
    void blockedReasonIsReportedOnceAndOnlyIfItPersists() {
        BlockedReasonFilter filter = new BlockedReasonFilter();
        assertThat(filter.update("no leader")).isEmpty();
        assertThat(filter.update("")).as("a brief election").isEmpty();
        assertThat(filter.update("no leader")).isEmpty();
        assertThat(filter.update("no leader")).contains("no leader");
        assertThat(filter.update("no leader")).as("already reported").isEmpty();
        assertThat(filter.update("")).isEmpty();
        assertThat(filter.update("no leader")).isEmpty();
        assertThat(filter.update("no leader")).as("again").isPresent();
    }

    @Test
    void reassignmentTableShowsTheBlockedReason() {
        assertThat(ReassignCommand.table(List.of(
                        Reassignment.newBuilder()
                                .setTopic("orders")
                                .setPartition(0)
                                .addAllReplicas(List.of(1, 2))
                                .addAllTarget(List.of(1, 3))
                                .setCause(Reassignment.Cause.REQUESTED)
                                .setBlockedReason("")
                                .build(),
                        Reassignment.newBuilder()
                                .setTopic("orders")
                                .setPartition(1)
                                .addAllReplicas(List.of(2, 1))
                                .addAllTarget(List.of(3, 1))
                                .setCause(Reassignment.Cause.DRAIN)
                                .setBlockedReason("orders-1 has no leader")
                                .build())))
                .isEqualTo("""
                        PARTITION  FROM  TO   CAUSE      BLOCKED BY
                        orders-0   1,2   1,3  requested  -
                        orders-1   2,1   3,1  drain      orders-1 has no leader
                        """);
    }

    @Test
    void brokerListShowsDrainProgressAndBlockedReason() {
        List<BrokerState> brokers = List.of(
                listing(1, false, 7, ""), listing(2, true, 3, "orders-0 has no leader"), listing(3, true, 0, ""));
        assertThat(BrokerCommands.ListAll.table(brokers)).isEqualTo("""
                        BROKER  ADDRESS    STATE                 RACK  REPLICAS  LEADERS  REASSIGNING  METADATA
                        1       host:9092  up                    -     7         0        0            voter
                        2       host:9092  up, draining: 3 left  -     3         0        0            voter
                        3       host:9092  up, drained           -     0         0        0            voter
                        """);
        assertThat(BrokerCommands.blockedDrains(brokers))
                .isEqualTo("the drain of broker 2 is blocked: orders-0 has no leader\n");
    }

    @Test
    void waitingForADrainFailsIfItIsCancelled() {
        assertThat(BrokerCommands.isDraining(listing(3, false, 6, ""), false))
                .as("the responding broker does not know about the drain yet")
                .isFalse();
        assertThat(BrokerCommands.isDraining(listing(3, true, 6, ""), false)).isTrue();
        assertThatThrownBy(() -> BrokerCommands.isDraining(listing(3, false, 6, ""), true))
                .isInstanceOf(CliException.class)
                .hasMessage(
                        "the drain of broker 3 was cancelled with 'millrace broker undrain'; it still hosts 6 replicas");
    }

    @Test
    void waitingForAReassignmentFailsIfItEndsOnOtherBrokers() {
        TopicPartition moved = new TopicPartition("orders", 0);
        assertThat(ReassignCommand.problemWith(moved, List.of(3, 4), List.of(3, 4)))
                .isEmpty();
        assertThat(ReassignCommand.problemWith(moved, List.of(3, 4), List.of(1, 3)))
                .contains("orders-0 is on brokers 1,3 instead of 3,4: the reassignment was cancelled or replaced");
    }

    @Test
    void drainedVoterIsNotSafeToStopIfTheQuorumNeedsIt() {
        List<BrokerState> all = List.of(voter(1, true), voter(2, true), voter(3, true));
        assertThat(BrokerCommands.quorumWarning(all, 3)).isEmpty();
        List<BrokerState> oneDown = List.of(voter(1, false), voter(2, true), voter(3, true));
        assertThat(BrokerCommands.quorumWarning(oneDown, 3))
                .contains("do not stop it yet, because only 1 of the 3 metadata voters would remain");
        assertThat(BrokerCommands.quorumWarning(oneDown, 4)).as("not a voter").isEmpty();
    }

    private static BrokerState listing(int id, boolean draining, int replicas, String blockedReason) {
        return listing(id, true, draining, replicas, blockedReason);
    }

    private static BrokerState voter(int id, boolean alive) {
        return listing(id, alive, false, 0, "");
    }

    private static BrokerState listing(int id, boolean alive, boolean draining, int replicas, String blockedReason) {
        return BrokerState.newBuilder()
                .setBroker(Broker.newBuilder()
                        .setId(id)
                        .setHost("host")
                        .setPort(9092)
                        .setAlive(alive))
                .setDraining(draining)
                .setReplicas(replicas)
                .setMetadataVoter(true)
                .setBlockedReason(blockedReason)
                .build();
    }

    @Test
    void planShowsReasonsAndBrokerLoads() {
        ReassignmentPlan plan = ReassignmentPlan.newBuilder()
                .addMoves(Move.newBuilder()
                        .setTopic("orders")
                        .addAllFrom(List.of(1, 2))
                        .addAllTo(List.of(1, 3))
                        .setReason("broker 2 is draining"))
                .addBrokers(load(2, totals(1, 0, MIB, 9 * MIB, 1.5), totals(0, 0, 0, 0, 0)))
                .addBrokers(load(3, totals(0, 0, 0, 0, 0), totals(1, 0, MIB, 9 * MIB, 1.5)))
                .build();
        assertThat(ReassignmentPrinter.plan(plan, true)).isEqualTo("""
                        1 partition would be moved
                        PARTITION  FROM  TO   REASON
                        orders-0   1,2   1,3  broker 2 is draining

                        BROKER  REPLICAS  LEADERS  WRITTEN/S           SIZE                LOAD
                        2       1 -> 0    0        1.0 MiB -> 0.0 MiB  9.0 MiB -> 0.0 MiB  150 % -> 0 %
                        3       0 -> 1    0        0.0 MiB -> 1.0 MiB  0.0 MiB -> 9.0 MiB  0 % -> 150 %
                        """);
        assertThat(ReassignmentPrinter.plan(plan, false)).startsWith("1 partition to be moved\n");
    }
}
