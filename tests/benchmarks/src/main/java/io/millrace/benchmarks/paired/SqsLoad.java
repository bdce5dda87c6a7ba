package io.millrace.benchmarks.paired;

import io.millrace.benchmarks.machine.ProcessUsage;
import java.net.URI;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;
import org.HdrHistogram.ConcurrentHistogram;
import org.HdrHistogram.Histogram;
import software.amazon.awssdk.auth.credentials.AwsBasicCredentials;
import software.amazon.awssdk.auth.credentials.StaticCredentialsProvider;
import software.amazon.awssdk.regions.Region;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.DeleteMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;

/**
 * The workloads of {@code bin/bench sqs} on one standard queue of one system. The SDK and the queue have their default
 * settings. Each call goes to a random server, as it would behind a load balancer. Each workload leaves the queue empty.
 */
final class SqsLoad implements AutoCloseable {
    static final String QUEUE = "jobs";

    private static final String BODY = "x".repeat(1_024);
    private static final int IDLE_MILLIS = 20;

    /** A consumer that waits for one message, calls the handler, and acknowledges the message. */
    interface Receiver {
        void receiveOne(Runnable handler);
    }

    private final List<SqsClient> clients;
    private final List<Long> pids;
    private final String url;
    private final ExecutorService threads = Executors.newCachedThreadPool();

    SqsLoad(List<URI> endpoints, List<Long> pids) {
        this.pids = pids;
        this.clients = endpoints.stream()
                .map(endpoint -> SqsClient.builder()
                        .endpointOverride(endpoint)
                        .region(Region.US_EAST_1)
                        .credentialsProvider(StaticCredentialsProvider.create(AwsBasicCredentials.create("any", "any")))
                        .build())
                .toList();
        this.url = anyClient().createQueue(it -> it.queueName(QUEUE)).queueUrl();
    }

    List<Long> pids() {
        return pids;
    }

    double serverCpuSeconds() {
        return ProcessUsage.of(pids).cpuSeconds();
    }

    /** Runs workers that each send a batch, and then receive and delete as many messages, one call at a time. */
    Map<String, Double> cycle(int workers, int batchSize, Duration duration) throws Exception {
        Histogram sends = new ConcurrentHistogram(3);
        Histogram receives = new ConcurrentHistogram(3);
        Histogram deletes = new ConcurrentHistogram(3);
        double cpuBefore = serverCpuSeconds();
        long start = System.nanoTime();
        Callable<Boolean> worker = () -> {
            while (System.nanoTime() - start < duration.toNanos()) {
                long now = System.nanoTime();
                send(batchSize);
                now = record(sends, now);
                for (int remaining = batchSize; remaining > 0; ) {
                    List<Message> messages = receive(remaining);
                    now = record(receives, now);
                    delete(messages);
                    now = record(deletes, now);
                    remaining -= messages.size();
                }
            }
            return true;
        };
        runAll(workers, worker);

        double messages = (double) sends.getTotalCount() * batchSize;
        Map<String, Double> figures = new HashMap<>();
        figures.put("messages/s", messages / ((System.nanoTime() - start) / 1e9));
        figures.put("server CPU ms per message", (serverCpuSeconds() - cpuBefore) * 1e3 / messages);
        figures.putAll(percentiles("send", sends));
        figures.putAll(percentiles("receive", receives));
        figures.putAll(percentiles("delete", deletes));
        return figures;
    }

    /** Passes messages through a receiver as fast as the workers can, so that the JIT compilers optimize its code. */
    void warmUp(Receiver receiver, int workers, Duration duration) throws Exception {
        long start = System.nanoTime();
        runAll(workers, () -> {
            while (System.nanoTime() - start < duration.toNanos()) {
                send(1);
                receiver.receiveOne(() -> {});
            }
            return true;
        });
    }

    private void runAll(int workers, Callable<Boolean> worker) throws Exception {
        for (Future<Boolean> result : threads.invokeAll(Collections.nCopies(workers, worker))) {
            result.get();
        }
    }

    /** Measures the time from the start of a SendMessage call to the handler of a consumer that is already waiting. */
    Map<String, Double> deliverToIdle(Receiver receiver, Duration duration) throws InterruptedException {
        Histogram delays = new ConcurrentHistogram(3);
        AtomicLong sendNanos = new AtomicLong();
        Runnable handler = () -> record(delays, sendNanos.get());
        for (long start = System.nanoTime(); System.nanoTime() - start < duration.toNanos(); ) {
            CompletableFuture<Void> received = CompletableFuture.runAsync(() -> receiver.receiveOne(handler), threads);
            Thread.sleep(IDLE_MILLIS);
            sendNanos.set(System.nanoTime());
            send(1);
            received.join();
        }
        return percentiles("delivery", delays);
    }

    /** The {@link Receiver} that uses SQS. */
    void longPoll(Runnable handler) {
        List<Message> messages = receive(1);
        handler.run();
        delete(messages);
    }

    private void send(int count) {
        if (count == 1) {
            anyClient().sendMessage(it -> it.queueUrl(url).messageBody(BODY));
            return;
        }
        var entries = IntStream.range(0, count)
                .mapToObj(i -> SendMessageBatchRequestEntry.builder()
                        .id("m" + i)
                        .messageBody(BODY)
                        .build())
                .toList();
        requireNone(anyClient()
                .sendMessageBatch(it -> it.queueUrl(url).entries(entries))
                .failed());
    }

    /** A message is always waiting or about to be sent, so an empty response means that one is lost or stuck. */
    private List<Message> receive(int countMax) {
        List<Message> messages = anyClient()
                .receiveMessage(
                        it -> it.queueUrl(url).maxNumberOfMessages(countMax).waitTimeSeconds(20))
                .messages();
        if (messages.isEmpty()) {
            throw new IllegalStateException("no message arrived within 20 s at " + url);
        }
        return messages;
    }

    private void delete(List<Message> messages) {
        if (messages.size() == 1) {
            anyClient()
                    .deleteMessage(
                            it -> it.queueUrl(url).receiptHandle(messages.get(0).receiptHandle()));
            return;
        }
        var entries = IntStream.range(0, messages.size())
                .mapToObj(i -> DeleteMessageBatchRequestEntry.builder()
                        .id("m" + i)
                        .receiptHandle(messages.get(i).receiptHandle())
                        .build())
                .toList();
        requireNone(anyClient()
                .deleteMessageBatch(it -> it.queueUrl(url).entries(entries))
                .failed());
    }

    private SqsClient anyClient() {
        return clients.get(ThreadLocalRandom.current().nextInt(clients.size()));
    }

    private static void requireNone(List<?> failures) {
        if (!failures.isEmpty()) {
            throw new IllegalStateException("entries of a batch failed: " + failures);
        }
    }

    /** Records the time since {@code startNanos}, and returns the current time. */
    private static long record(Histogram histogram, long startNanos) {
        long now = System.nanoTime();
        histogram.recordValue(now - startNanos);
        return now;
    }

    private static Map<String, Double> percentiles(String name, Histogram nanos) {
        return Map.of(
                name + ", p50, ms", nanos.getValueAtPercentile(50) / 1e6,
                name + ", p99, ms", nanos.getValueAtPercentile(99) / 1e6);
    }

    @Override
    public void close() {
        threads.shutdownNow();
        clients.forEach(SqsClient::close);
    }
}
