package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import io.millrace.testkit.EmbeddedCluster;
import java.io.IOException;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.IntStream;
import org.apache.kafka.clients.consumer.KafkaShareConsumer;
import org.apache.kafka.common.serialization.StringDeserializer;

/**
 * A producer and four workers of one protocol on a queue of three brokers. The leases last an hour, so a job whose
 * lease or acknowledgement is lost is never finished.
 */
final class QueueWorkload implements AutoCloseable {
    enum Protocol {
        KAFKA(500),
        JAVA(100),
        /** The jobs come one at a time, so that the acknowledgements of the handlers linger at the coordinator. */
        JAVA_HANDLER(1),
        /** The backlog is short, so that the workers often wait in long polls. */
        SQS(3);

        private final int batchSize;

        Protocol(int batchSize) {
            this.batchSize = batchSize;
        }
    }

    private static final int WORKERS = 4;
    private static final int BATCHES_IN_FLIGHT = 6;
    private static final Duration POLL = Duration.ofMillis(100);
    private static final Pattern SQS_MESSAGE = Pattern.compile(
            "\"ReceiptHandle\":\"([^\"]+)\",\"Body\":\"(\\d+)\".*?\"ApproximateReceiveCount\":\"(\\d+)\"");

    final String name;

    private final EmbeddedCluster cluster;
    private final MillraceClient client;
    private final Protocol protocol;
    private final HttpClient http =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private final ExecutorService threads = Executors.newCachedThreadPool();
    private final List<Future<?>> workers = new ArrayList<>();
    private final Future<?> producer;
    private final Semaphore backlog;
    private final AtomicInteger sent = new AtomicInteger();
    private final Set<String> seen = ConcurrentHashMap.newKeySet();
    private final Queue<String> faults = new ConcurrentLinkedQueue<>();
    private final CompletableFuture<Void> closing = new CompletableFuture<>();
    private volatile boolean isProducing = true;
    private volatile boolean isWorking = true;

    QueueWorkload(EmbeddedCluster cluster, MillraceClient client, Protocol protocol, String name) {
        this.cluster = cluster;
        this.client = client;
        this.protocol = protocol;
        this.name = name;
        this.backlog = new Semaphore(BATCHES_IN_FLIGHT * protocol.batchSize);
        client.admin().createTopic(name, 3, 3);
        client.queueAdmin().alterGroup(name, Map.of("lease.ms", "3600000"));
        cluster.awaitMetadata();
        for (int i = 0; i < WORKERS; i++) {
            int firstBroker = i;
            Callable<Void> worker = switch (protocol) {
                case KAFKA -> this::workWithKafka;
                case JAVA -> this::workWithJava;
                case JAVA_HANDLER -> this::workWithJavaHandler;
                case SQS -> () -> workWithSqs(firstBroker);
            };
            workers.add(threads.submit(worker));
        }
        producer = threads.submit(this::produce);
    }

    /** Waits until the workers have got more jobs than can have been in flight at the call. */
    void awaitProgress() {
        int target = seen.size() + BATCHES_IN_FLIGHT * protocol.batchSize;
        Await.until("the workers of " + name + " get jobs", () -> seen.size() > target || !faults.isEmpty());
    }

    /** Stops the producer, and checks that each job is delivered once, as its first delivery, and is finished. */
    void assertEachJobRunsOnce() throws Exception {
        isProducing = false;
        producer.get();
        Await.until("each job of " + name + " is delivered", () -> seen.size() == sent.get() || !faults.isEmpty());
        Await.until(
                "each job of " + name + " is finished",
                () -> client.queueAdmin().describeGroup(name).partitions(),
                partitions -> !faults.isEmpty() || partitions.stream().allMatch(it -> it.backlog() == 0));
        isWorking = false;
        assertThat(faults.stream().limit(10)).as(name).isEmpty();
    }

    private Void produce() throws InterruptedException {
        try (Producer jobs = client.newProducer()) {
            while (isProducing) {
                if (backlog.tryAcquire(protocol.batchSize, POLL.toMillis(), TimeUnit.MILLISECONDS)) {
                    IntStream.range(0, protocol.batchSize)
                            .map(_ -> sent.getAndIncrement())
                            .mapToObj(job -> jobs.send(ProducerRecord.of(name, Bytes.utf8(String.valueOf(job)))
                                    .withPartition(job % 3)))
                            .toList()
                            .forEach(CompletableFuture::join);
                }
            }
        }
        return null;
    }

    private void run(String job, int deliveryCount) {
        if (!seen.add(job) || deliveryCount != 1) {
            faults.add("job " + job + " ran as delivery " + deliveryCount);
        }
        backlog.release();
    }

    private Void workWithKafka() {
        Map<String, Object> config = Map.of("bootstrap.servers", cluster.bootstrap(), "group.id", name);
        try (var consumer = new KafkaShareConsumer<>(config, new StringDeserializer(), new StringDeserializer())) {
            consumer.setAcknowledgementCommitCallback((offsets, failure) -> {
                if (failure != null) {
                    faults.add("an acknowledgement failed: " + failure);
                }
            });
            consumer.subscribe(List.of(name));
            while (isWorking) {
                consumer.poll(POLL)
                        .forEach(job -> run(job.value(), job.deliveryCount().orElseThrow()));
            }
        }
        return null;
    }

    private Void workWithJava() {
        try (QueueConsumer consumer = client.queue(name, name)) {
            while (isWorking) {
                for (QueueMessage job : consumer.receive(50, POLL)) {
                    run(job.record().value().toUtf8(), job.deliveryCount());
                    var _ = job.ack().exceptionally(failure -> {
                        faults.add("an acknowledgement failed: " + failure);
                        return null;
                    });
                }
            }
        }
        return null;
    }

    private Void workWithJavaHandler() {
        try (QueueConsumer consumer = client.queue(name, name)) {
            var _ = consumer.processAsync(job -> run(job.record().value().toUtf8(), job.deliveryCount()))
                    .exceptionally(failure -> {
                        faults.add("a consumer failed: " + failure);
                        return null;
                    });
            closing.join();
        }
        return null;
    }

    private Void workWithSqs(int firstBroker) throws InterruptedException {
        for (int turn = firstBroker; isWorking; turn++) {
            Matcher message = SQS_MESSAGE.matcher(callSqs(
                    turn,
                    "ReceiveMessage",
                    "\"WaitTimeSeconds\": 20, \"MaxNumberOfMessages\": 2, \"AttributeNames\": [\"All\"]"));
            while (message.find()) {
                run(message.group(2), Integer.parseInt(message.group(3)));
                callSqs(turn, "DeleteMessage", "\"ReceiptHandle\": \"" + message.group(1) + "\"");
            }
        }
        return null;
    }

    /** Like a load balancer, it tries the next broker if one is stopping or has stopped. Other errors are faults. */
    private String callSqs(int firstBroker, String action, String members) throws InterruptedException {
        for (int turn = firstBroker; isWorking; turn++) {
            HttpRequest request = HttpRequest.newBuilder(cluster.http(turn % 3 + 1))
                    .header("X-Amz-Target", "AmazonSQS." + action)
                    .header("Content-Type", "application/x-amz-json-1.0")
                    .POST(HttpRequest.BodyPublishers.ofString("{\"QueueUrl\": \"" + name + "\", " + members + "}"))
                    .build();
            try {
                HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() == 200) {
                    return response.body();
                } else if (response.statusCode() != 503 || response.body().contains("unknown")) {
                    faults.add(action + " failed: " + response.body());
                }
            } catch (IOException stopped) {
                // The next broker gets the call.
            }
        }
        return "";
    }

    @Override
    public void close() {
        isProducing = false;
        isWorking = false;
        closing.complete(null);
        if (protocol == Protocol.SQS) {
            workers.forEach(worker -> worker.cancel(true));
        }
        threads.close();
        http.shutdownNow();
    }
}
