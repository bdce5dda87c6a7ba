package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.testing.Await;
import java.net.URI;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.function.Supplier;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.serialization.StringSerializer;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.awscore.retry.AwsRetryStrategy;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.SqsException;

/** Checks that long polls and receipt handles outlast the crash of the coordinator. */
@Tag("full")
class SqsFailoverTest {
    private static final String JOBS = "jobs";

    @Test
    void handlesWorkOnAnotherBrokerAfterTheirCoordinatorHasCrashed(@TempDir Path directory) throws Exception {
        try (var cluster = new ProcessCluster(directory, 3, id -> "millrace.leader-balance.enabled = off");
                MillraceClient client = cluster.client()) {
            cluster.startAll();
            client.admin().createTopic(JOBS, 1, 3);
            Await.untilAsserted(() -> client.queueAdmin().alterGroup(JOBS, Map.of("defaults", "sqs")));
            int coordinator = client.queueAdmin().describeGroup(JOBS).coordinator();
            try (SqsClient crashing = sqs(cluster, coordinator);
                    SqsClient other = sqs(cluster, coordinator % 3 + 1);
                    var producer = new KafkaProducer<>(
                            Map.of("bootstrap.servers", String.join(",", cluster.addresses())),
                            new StringSerializer(),
                            new StringSerializer())) {
                producer.send(new ProducerRecord<>(JOBS, "deleted")).get();
                Message deleted = receive(crashing);
                producer.send(new ProducerRecord<>(JOBS, "released")).get();
                Message released = receive(crashing);
                var waiting = CompletableFuture.supplyAsync(() -> receive(other));

                cluster.kill(coordinator);
                retry(() ->
                        other.deleteMessage(request -> request.queueUrl(JOBS).receiptHandle(deleted.receiptHandle())));
                producer.send(new ProducerRecord<>(JOBS, "new")).get();
                assertThat(waiting.get().body()).isEqualTo("new");

                retry(() -> other.changeMessageVisibility(request -> request.queueUrl(JOBS)
                        .receiptHandle(released.receiptHandle())
                        .visibilityTimeout(0)));
                assertThat(receive(other).messageId()).isEqualTo(released.messageId());
                Await.until(
                        "the deleted message is finished",
                        () -> client.queueAdmin().groupTotals(JOBS).backlog() == 2);
            }
        }
    }

    private static SqsClient sqs(ProcessCluster cluster, int broker) {
        return SqsClient.builder()
                .endpointOverride(URI.create("http://127.0.0.1:" + cluster.httpPort(broker)))
                .region(Region.US_EAST_1)
                .credentialsProvider(StaticCredentialsProvider.create(AwsBasicCredentials.create("any", "any")))
                .overrideConfiguration(config -> config.retryStrategy(AwsRetryStrategy.doNotRetry()))
                .build();
    }

    private static Message receive(SqsClient sqs) {
        for (int i = 0; i < 3; i++) {
            List<Message> messages = retry(() -> sqs.receiveMessage(request ->
                            request.queueUrl(JOBS).waitTimeSeconds(20).visibilityTimeout(3_600)))
                    .messages();
            if (!messages.isEmpty()) {
                return messages.get(0);
            }
        }
        throw new AssertionError("Three long polls returned no message");
    }

    /** Repeats a call as an SDK would, and fails on an error that an SDK would not retry. */
    private static <T> T retry(Supplier<T> call) {
        for (int attempt = 1; ; attempt++) {
            try {
                return call.get();
            } catch (SqsException e) {
                if (e.statusCode() != 503 || attempt == 3) {
                    throw e;
                }
            }
        }
    }
}
