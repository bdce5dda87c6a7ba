package io.millrace.cluster.upgrade;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.cluster.ProcessCluster;
import io.millrace.testing.Await;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.locks.LockSupport;

/**
 * A sender and a worker of one SQS queue, which use all brokers in turn. Every message must arrive. In a FIFO queue,
 * the messages of a group must first arrive in their order, and none may be stored twice.
 */
final class SqsLoad {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final Duration SEND_INTERVAL = Duration.ofMillis(500);
    private static final int GROUPS = 3;

    private final ProcessCluster brokers;
    private final String name;
    private final boolean isFifo;
    private final HttpClient http;
    private final String url;
    private final AtomicInteger calls = new AtomicInteger();
    private final AtomicInteger sent = new AtomicInteger();
    /** The id of each received message, by its number. */
    private final Map<Integer, String> received = new ConcurrentHashMap<>();

    private final Queue<String> problems = new ConcurrentLinkedQueue<>();
    private final Thread sender = Thread.ofPlatform().daemon().unstarted(this::send);
    private final Thread worker = Thread.ofPlatform().daemon().unstarted(this::work);
    private volatile boolean isSending = true;
    private volatile boolean isWorking = true;

    /** Creates the queue. */
    SqsLoad(ProcessCluster brokers, String name) {
        this.brokers = brokers;
        this.name = name;
        this.isFifo = name.endsWith(".fifo");
        this.http = HttpClient.newBuilder()
                .sslContext(brokers.sslContext(Optional.empty()))
                .build();
        Map<String, String> attributes =
                isFifo ? Map.of("VisibilityTimeout", "5", "FifoQueue", "true") : Map.of("VisibilityTimeout", "5");
        this.url = call("CreateQueue", Map.of("QueueName", name, "Attributes", attributes))
                .path("QueueUrl")
                .asText();
    }

    void start() {
        sender.start();
        worker.start();
    }

    /** Waits until a message has arrived that was sent after this call. */
    void awaitProgress() {
        int later = sent.get() + 1;
        Await.until(name + " delivers message " + later, () -> received.containsKey(later));
    }

    /** Waits for all messages, prints a summary, and returns all problems. */
    List<String> finish() throws InterruptedException {
        isSending = false;
        sender.join();
        Await.until(name + " has delivered all messages", () -> received.size() == sent.get());
        isWorking = false;
        worker.join();
        System.out.println(name + ": " + sent.get() + " messages");
        return List.copyOf(problems);
    }

    private void send() {
        while (isSending) {
            int number = sent.get();
            Map<String, Object> message = new HashMap<>(Map.of("QueueUrl", url, "MessageBody", "" + number));
            if (isFifo) {
                message.put("MessageGroupId", "group-" + number % GROUPS);
                message.put("MessageDeduplicationId", "id-" + number);
            }
            call("SendMessage", message);
            sent.incrementAndGet();
            LockSupport.parkNanos(SEND_INTERVAL.toNanos());
        }
    }

    private void work() {
        while (isWorking) {
            var request = Map.of("QueueUrl", url, "MaxNumberOfMessages", 10, "WaitTimeSeconds", 1);
            for (JsonNode message : call("ReceiveMessage", request).path("Messages")) {
                int number = message.path("Body").asInt();
                String id = message.path("MessageId").asText();
                String earlierId = received.putIfAbsent(number, id);
                if (isFifo && earlierId != null && !earlierId.equals(id)) {
                    problems.add("message " + number + " was stored twice");
                } else if (isFifo && number >= GROUPS && !received.containsKey(number - GROUPS)) {
                    problems.add("message " + number + " has overtaken message " + (number - GROUPS));
                }
                String receipt = message.path("ReceiptHandle").asText();
                call("DeleteMessage", Map.of("QueueUrl", url, "ReceiptHandle", receipt));
            }
        }
    }

    /** Repeats a call after the failures that an SDK retries. Any other error is a problem. */
    private JsonNode call(String action, Map<String, ?> fields) {
        while (true) {
            int broker = calls.getAndIncrement() % UpgradedCluster.IDS.size() + 1;
            try {
                HttpRequest request = HttpRequest.newBuilder(
                                URI.create("https://127.0.0.1:" + brokers.httpPort(broker)))
                        .timeout(Duration.ofSeconds(30))
                        .header("Authorization", ProcessCluster.ADMIN_AUTHORIZATION)
                        .header("Content-Type", "application/x-amz-json-1.0")
                        .header("X-Amz-Target", "AmazonSQS." + action)
                        .POST(HttpRequest.BodyPublishers.ofString(JSON.writeValueAsString(fields)))
                        .build();
                HttpResponse<String> response = http.send(request, HttpResponse.BodyHandlers.ofString());
                if (response.statusCode() < 500 && !response.body().contains("Throttl")) {
                    // A restart can delay a deletion beyond the timeout. The FIFO queue then delivers the job again.
                    if (response.statusCode() != 200 && !response.body().contains("The receipt handle has expired")) {
                        problems.add(action + " on broker " + broker + ": " + response.body());
                    }
                    return JSON.readTree(response.body());
                }
            } catch (IOException e) {
                // The broker is restarting.
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
            LockSupport.parkNanos(Duration.ofMillis(100).toNanos());
        }
    }
}
