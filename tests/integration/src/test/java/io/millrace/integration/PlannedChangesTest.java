package io.millrace.integration;

import static io.millrace.integration.OperatorCalls.transferLeader;

import io.millrace.client.MillraceClient;
import io.millrace.integration.QueueWorkload.Protocol;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.TopicName;
import io.millrace.testkit.EmbeddedCluster;
import java.util.List;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that leadership transfers and graceful stops neither repeat nor hide the jobs of busy queues. */
@Tag("slow")
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class PlannedChangesTest {
    private static final int TRANSFERS = 4;
    private static final int STOPPED = 2;

    private static EmbeddedCluster cluster;
    private static MillraceClient client;

    @BeforeAll
    static void start() {
        cluster = EmbeddedCluster.start(3);
        client = cluster.client();
    }

    @AfterAll
    static void stop() {
        client.close();
        cluster.close();
    }

    @Order(1)
    @ParameterizedTest
    @EnumSource
    void transferOfTheCoordinatorLosesNoAcknowledgementAndNoLease(Protocol protocol) throws Exception {
        try (var queue = new QueueWorkload(cluster, client, protocol, "moved-" + protocol)) {
            for (int i = 0; i < TRANSFERS; i++) {
                queue.awaitProgress();
                moveCoordinator(
                        queue, client.queueAdmin().describeGroup(queue.name).coordinator() % 3 + 1);
            }
            queue.assertEachJobRunsOnce();
        }
    }

    /** The broker has workers and leads partitions of each queue. It is the coordinator of at least two of them. */
    @Order(2)
    @Test
    void gracefulStopNeitherHidesNorRepeatsAJob() throws Exception {
        try (var kafka = new QueueWorkload(cluster, client, Protocol.KAFKA, "stopped-kafka");
                var java = new QueueWorkload(cluster, client, Protocol.JAVA, "stopped-java");
                var handlers = new QueueWorkload(cluster, client, Protocol.JAVA_HANDLER, "stopped-handlers");
                var sqs = new QueueWorkload(cluster, client, Protocol.SQS, "stopped-sqs")) {
            List<QueueWorkload> queues = List.of(kafka, java, handlers, sqs);
            moveCoordinator(kafka, STOPPED);
            moveCoordinator(sqs, STOPPED % 3 + 1);
            moveCoordinator(handlers, STOPPED);
            queues.forEach(QueueWorkload::awaitProgress);

            cluster.stopBroker(STOPPED);

            for (QueueWorkload queue : queues) {
                queue.assertEachJobRunsOnce();
            }
        }
    }

    private static void moveCoordinator(QueueWorkload queue, int broker) {
        int partitions =
                client.admin().describeTopic(TopicName.SHARES).partitions().size();
        transferLeader(client, TopicName.SHARES, KeyPartitioner.forKey(Bytes.utf8(queue.name), partitions), broker);
    }
}
