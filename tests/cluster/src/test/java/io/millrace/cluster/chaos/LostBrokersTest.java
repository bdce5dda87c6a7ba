package io.millrace.cluster.chaos;

import static io.millrace.cluster.OperatorCalls.listBrokers;
import static io.millrace.cluster.OperatorCalls.listReassignments;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;
import static org.assertj.core.api.Assertions.contentOf;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.workload.Load;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.BrokerState;
import io.millrace.protocol.v1.Reassignment;
import io.millrace.testing.Await;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * A scenario on a cluster of four brokers, of which 1 to 3 are metadata voters. One broker is drained, stopped and
 * decommissioned, and the controller's broker is killed during the drain. Then a broker is lost permanently, then the
 * metadata quorum, and finally all brokers but one. Records are produced throughout, except in the last phase.
 */
@Order(Integer.MAX_VALUE) // long tests start early; see junit-platform.properties
@Tag("full")
class LostBrokersTest {
    private static final int PARTITIONS = 6;
    private static final int RECORDS_PER_SECOND = 200;
    private static final int VOTERS = 3;
    private static final int DRAINED = 4;
    private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(5);

    private long phaseNanos = System.nanoTime();

    @Test
    void clusterSurvivesDrainBrokerLossAndQuorumLossWithoutLosingRecords(@TempDir Path directory) throws Exception {
        try (ProcessCluster cluster = new ProcessCluster(directory, 4, LostBrokersTest::configuration)) {
            // The controller runs on the oldest member, and this test needs it on one of the first three.
            List<String> seeds = List.of(cluster.seeds().split(",", -1)).subList(0, VOTERS);
            cluster.addEnvironment(Map.of("MILLRACE_CLUSTER_SEEDS", String.join(",", seeds)));
            cluster.startAll(List.of(1, 2, 3));
            cluster.startAll(List.of(DRAINED));
            logPhase("start");
            try (Load load = new Load(cluster.addresses(), PARTITIONS, 3);
                    MillraceClient client = connect(cluster.addresses())) {
                Admin admin = client.admin();
                load.start(RECORDS_PER_SECOND);
                load.awaitAcknowledged(20);

                int first = cluster.awaitController();
                int controller =
                        verifyNextControllerFinishesDrain(cluster, client, first, directory.resolve("drain.out"));
                logPhase("drain, with the controller killed");
                verifyDrainedBrokerCanBeDecommissioned(cluster, client);
                load.awaitAcknowledged(20);
                createTopic(admin, "alone", VOTERS);
                ProcessCluster.Result written = produceAlone(cluster, "acknowledged\n", "120s");
                assertThat(written.exitCode()).as(written.err()).isZero();
                cluster.start(DRAINED);
                cluster.awaitReady(DRAINED);
                logPhase("decommission and rejoin");

                int lost = 1 + 2 + 3 - controller - first;
                verifyLostReplicasAreReplaced(cluster, client, lost);
                assertThat(decisions(cluster, controller)).doesNotContain("broker " + first + " is lost");
                logPhase("replacement");
                load.awaitAcknowledged(20);

                verifyOnlyChangesFailWithoutMetadataQuorum(cluster, load, controller, first);
                logPhase("no quorum");
                load.stop();

                cluster.kill(DRAINED);
                verifyLoneLeaderAcknowledgesNothing(cluster);
                logPhase("single broker");
                for (int broker : List.of(lost, first, DRAINED)) {
                    cluster.start(broker);
                }
                for (int broker : List.of(lost, first, DRAINED)) {
                    cluster.awaitReady(broker);
                }
                createTopic(admin, "afterwards", 3);
                cluster.awaitLeader("alone", 0);
                ProcessCluster.Result read = cluster.run("consume", "alone", "--from-beginning", "--until-end");
                assertThat(read.exitCode()).as(read.err()).isZero();
                // The unacknowledged record may be present, because the leader may have written it. The acknowledged
                // one must be.
                assertThat(read.out()).isIn("acknowledged\n", "acknowledged\nnot acknowledged\n");
                Await.until(
                        "the replaced broker has deleted its replicas",
                        () -> cluster.replicaDirectories(lost, Load.topic()) == 0);
                load.assertAuditPasses();
                logPhase("recovery");
            }
        }
    }

    private static String configuration(int broker) {
        return "millrace { cluster.metadata-voters = [1, 2, 3], reassignment.max-per-broker = 1 }";
    }

    private static MillraceClient connect(List<String> addresses) {
        return MillraceClient.builder().bootstrap(String.join(",", addresses)).build();
    }

    /** Kills the controller during a drain. Its broker returns before its own replicas would be replaced. */
    private static int verifyNextControllerFinishesDrain(
            ProcessCluster cluster, MillraceClient client, int first, Path output) throws Exception {
        assertThat(listingOf(client, DRAINED).getReplicas())
                .as("the replicas to reassign, one at a time")
                .isGreaterThan(2);
        Process drain = cluster.spawn(output, "broker", "drain", "" + DRAINED);
        Await.until(
                "a reassignment is in progress",
                () -> !listReassignments(client).isEmpty());
        cluster.kill(first);
        cluster.start(first);
        cluster.awaitReady(first);

        assertThat(ProcessCluster.awaitExit(drain))
                .as(() -> contentOf(output.toFile()))
                .isZero();
        assertThat(Files.readString(output))
                .contains("broker 4 is draining", "broker 4 has no replicas left: it is safe to stop");
        int next = cluster.awaitController();
        assertThat(next).isNotEqualTo(first);
        assertThat(decisions(cluster, next))
                .as("the decisions of the new controller")
                .contains("broker " + DRAINED + " is draining")
                .doesNotContain("lost");
        return next;
    }

    private static void verifyDrainedBrokerCanBeDecommissioned(ProcessCluster cluster, MillraceClient client)
            throws Exception {
        assertThat(listReassignments(client)).isEmpty();
        assertThat(listingOf(client, DRAINED).getLeaders()).isZero();
        Await.until(
                "the drained broker's files are deleted",
                () -> cluster.replicaDirectories(DRAINED, Load.topic(), "__groups") == 0);
        assertThat(cluster.stop(DRAINED)).isZero();
        assertThat(cluster.run("broker", "decommission", "" + DRAINED).out()).contains("broker 4 is decommissioned");
        assertThat(listBrokers(client))
                .extracting(listing -> listing.getBroker().getId())
                .containsExactly(1, 2, 3);
    }

    /** A request that was sent to a broker that has just stopped has an unknown outcome. */
    private static void createTopic(Admin admin, String name, int replicas) {
        Await.untilReturned(() ->
                admin.listTopics(false).stream().anyMatch(topic -> topic.name().equals(name))
                        ? admin.describeTopic(name)
                        : admin.createTopic(name, 1, replicas));
    }

    private static String decisions(ProcessCluster cluster, int controller) {
        return cluster.get(controller, "/api/v1/controller")
                .map(HttpResponse::body)
                .orElseThrow();
    }

    /**
     * Kills a broker and checks that its replicas are recreated on the only empty broker. The settings are first
     * changed so that all reassignments start soon and together.
     */
    private static void verifyLostReplicasAreReplaced(ProcessCluster cluster, MillraceClient client, int lost)
            throws Exception {
        int replicas = listingOf(client, lost).getReplicas();
        assertThat(replicas).isGreaterThanOrEqualTo(PARTITIONS);
        ProcessCluster.Result set = cluster.run(
                "broker", "config", "set", "--all", "replica-replacement-delay=1s", "reassignment.max-per-broker=10");
        assertThat(set.exitCode()).as(set.err()).isZero();
        cluster.kill(lost);
        Await.until(
                "replicas are replaced",
                () -> listReassignments(client).stream()
                        .anyMatch(reassignment -> reassignment.getCause() == Reassignment.Cause.BROKER_LOST));
        Await.until(
                "broker " + lost + " has no replicas",
                () -> listingOf(client, lost).getReplicas() == 0
                        && listReassignments(client).isEmpty());
        assertThat(listingOf(client, DRAINED).getReplicas()).isEqualTo(replicas);
        Await.until(
                "the lost voter is replaced",
                () -> listingOf(client, DRAINED).getMetadataVoter()
                        && !listingOf(client, lost).getMetadataVoter());
        client.call(
                AdminServiceGrpc.getAlterBrokerConfigMethod(),
                AlterBrokerConfigRequest.newBuilder()
                        .addResetSettings("replica-replacement-delay")
                        .build());
    }

    /** Every partition keeps two of its three replicas, but only one of the two metadata voters remains. */
    private static void verifyOnlyChangesFailWithoutMetadataQuorum(
            ProcessCluster cluster, Load load, int controller, int second) throws Exception {
        ProcessCluster.Result removed = cluster.administer("cluster", "voters", "remove", "" + DRAINED);
        assertThat(removed.exitCode()).as(removed.err()).isZero();
        cluster.kill(second);
        load.awaitAcknowledged(20);

        try (MillraceClient one = connectTo(cluster, controller);
                MillraceClient other = connectTo(cluster, DRAINED)) {
            // Connect first, so that a slow start cannot use up the timeout of the change.
            for (Admin admin : List.of(one.admin(), other.admin())) {
                assertThat(admin.describeCluster().brokers()).hasSize(4);
            }
            var failures = Stream.of(one, other)
                    .map(client -> CompletableFuture.supplyAsync(
                            () -> createTopicFailure(client.admin()), task -> new Thread(task, "asker").start()))
                    .toList();
            for (MillraceClient client : List.of(one, other)) {
                assertThat(client.admin().listTopics(false))
                        .extracting(TopicDescription::name)
                        .containsExactly("alone", Load.topic());
                assertThat(listBrokers(client))
                        .map(BrokerState::getBroker)
                        .filteredOn(Broker::getAlive)
                        .extracting(Broker::getId)
                        .contains(controller, DRAINED);
            }
            for (int broker : List.of(controller, DRAINED)) {
                for (String page : List.of("brokers", "topics", "topics/" + Load.topic(), "controller")) {
                    assertThat(cluster.get(broker, "/api/v1/" + page))
                            .as(page)
                            .map(HttpResponse::statusCode)
                            .contains(200);
                }
            }
            for (CompletableFuture<MillraceException> failure : failures) {
                // The outcome is unknown if the metadata leader had already appended the request when it lost its
                // quorum. There is no response if the client times out just before it arrives.
                assertThat(failure.join().errorCode())
                        .as(failure.join().getMessage())
                        .isIn(ErrorCode.CONTROLLER_UNAVAILABLE, ErrorCode.OUTCOME_UNKNOWN, ErrorCode.NO_RESPONSE);
            }
        }
    }

    private static MillraceClient connectTo(ProcessCluster cluster, int broker) {
        return MillraceClient.builder()
                .bootstrap(cluster.addresses().get(broker - 1))
                .timeout(REQUEST_TIMEOUT)
                .build();
    }

    private static MillraceException createTopicFailure(Admin admin) {
        return catchThrowableOfType(MillraceException.class, () -> admin.createTopic("refused", 1, 1));
    }

    private static BrokerState listingOf(MillraceClient client, int broker) {
        return listBrokers(client).stream()
                .filter(listing -> listing.getBroker().getId() == broker)
                .findFirst()
                .orElseThrow();
    }

    private static void verifyLoneLeaderAcknowledgesNothing(ProcessCluster cluster) throws Exception {
        ProcessCluster.Result rejected = produceAlone(cluster, "not acknowledged\n", "5s");
        assertThat(rejected.exitCode()).isEqualTo(1);
        // The reason depends on timing: either there is no leader, or the outcome is unknown.
        assertThat(rejected.err())
                .contains("0 records acknowledged", "1 record not acknowledged", "line 1 was not acknowledged: ");
    }

    private static ProcessCluster.Result produceAlone(ProcessCluster cluster, String lines, String timeout)
            throws Exception {
        return cluster.run(
                "produce",
                "alone",
                "--timeout",
                timeout,
                "--file",
                cluster.write(lines).toString());
    }

    private void logPhase(String phase) {
        long now = System.nanoTime();
        System.out.printf("lost brokers: %s took %.1f s%n", phase, (now - phaseNanos) / 1e9);
        phaseNanos = now;
    }
}
