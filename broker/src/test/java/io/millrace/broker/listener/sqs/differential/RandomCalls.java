package io.millrace.broker.listener.sqs.differential;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;

import io.millrace.testing.Await;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import software.amazon.awssdk.services.sqs.SqsClient;
import software.amazon.awssdk.services.sqs.model.ChangeMessageVisibilityBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.DeleteMessageBatchRequestEntry;
import software.amazon.awssdk.services.sqs.model.Message;
import software.amazon.awssdk.services.sqs.model.MessageAttributeValue;
import software.amazon.awssdk.services.sqs.model.SendMessageBatchRequestEntry;

/**
 * A seeded sequence of valid calls to one queue on both servers, which must agree after each step.
 *
 * <p>The sequence has only one correct result. Timeouts and delays are either 0 or longer than the test. A receive
 * step takes all visible messages, and ignores the order between message groups.
 */
final class RandomCalls {
    private static final int STEPS = 60;

    /** With more messages than one response holds, a FIFO queue can choose which groups it blocks. */
    private static final int FIFO_MESSAGES_MAX = 10;

    /** The queue on one server, and the messages in flight by body. */
    private record Queue(SqsSide side, String url, Map<String, Message> inFlight) {
        SqsClient sqs() {
            return side.sqs;
        }

        String handle(String body) {
            return inFlight.get(body).receiptHandle();
        }
    }

    private final Random random;
    private final boolean isFifo;
    private final Queue ours;
    private final Queue theirs;
    private final List<String> history = new ArrayList<>();
    private int sent;

    /** ElasticMQ forgets the deduplication ids in a purge, so no message repeats an id from before it. */
    private int sentBeforePurge;

    RandomCalls(int seed, boolean isFifo, SqsSide millrace, SqsSide elasticMq) {
        this.random = new Random(seed);
        this.isFifo = isFifo;
        this.ours = create(millrace, seed);
        this.theirs = create(elasticMq, seed);
    }

    private Queue create(SqsSide side, int seed) {
        String url = isFifo
                ? side.create("random-" + seed + ".fifo", "VisibilityTimeout", "3600", "FifoQueue", "true")
                : side.create("random-" + seed, "VisibilityTimeout", "3600");
        return new Queue(side, url, new TreeMap<>());
    }

    void run() {
        for (int step = 0; step < STEPS; step++) {
            int choice = random.nextInt(40);
            if (choice < 10) {
                send();
            } else if (choice < 20) {
                receive();
            } else if (choice < 28) {
                delete();
            } else if (choice < 36) {
                changeVisibility();
            } else if (choice < 39) {
                compareCounts();
            } else {
                purge();
            }
        }
        receive();
        compareCounts();
    }

    private void send() {
        int count = 1 + random.nextInt(4);
        if (isFifo
                && theirs.side.counts(theirs.url).stream()
                                        .mapToInt(Integer::parseInt)
                                        .sum()
                                + count
                        > FIFO_MESSAGES_MAX) {
            return;
        }
        List<SendMessageBatchRequestEntry> entries =
                Stream.generate(this::newEntry).limit(count).toList();
        var first = entries.get(0);
        both("send " + entries.stream().map(RandomCalls::describe).toList(), queue -> {
            if (count == 1) {
                queue.sqs()
                        .sendMessage(it -> it.queueUrl(queue.url)
                                .messageBody(first.messageBody())
                                .messageAttributes(first.messageAttributes())
                                .delaySeconds(first.delaySeconds())
                                .messageGroupId(first.messageGroupId())
                                .messageDeduplicationId(first.messageDeduplicationId()));
            } else {
                assertThat(queue.sqs()
                                .sendMessageBatch(it -> it.queueUrl(queue.url).entries(entries))
                                .failed())
                        .isEmpty();
            }
        });
    }

    private SendMessageBatchRequestEntry newEntry() {
        String body = "m%03d".formatted(++sent);
        var value = MessageAttributeValue.builder()
                .dataType(random.nextBoolean() ? "String" : "Number")
                .stringValue(Integer.toString(random.nextInt(100)));
        var entry = SendMessageBatchRequestEntry.builder()
                .id(body)
                .messageBody(body)
                .messageAttributes(random.nextBoolean() ? Map.of("a", value.build()) : Map.of());
        boolean isSpecial = random.nextInt(5) == 0;
        return isFifo
                ? entry.messageGroupId("g" + random.nextInt(3))
                        .messageDeduplicationId(
                                "d" + (isSpecial ? Math.max(sentBeforePurge + 1, sent - random.nextInt(4)) : sent))
                        .build()
                : entry.delaySeconds(isSpecial ? 900 : 0).build();
    }

    private static String describe(SendMessageBatchRequestEntry entry) {
        return entry.messageGroupId() == null
                ? entry.messageBody() + " delay " + entry.delaySeconds()
                : entry.messageBody() + " " + entry.messageGroupId() + " " + entry.messageDeduplicationId();
    }

    private void receive() {
        List<String> expected = receive(theirs);
        history.add("receive " + expected);
        assertThat(receive(ours)).as(this::history).isEqualTo(expected);
    }

    private List<String> receive(Queue queue) {
        List<Message> messages = queue.side.receiveAll(queue.url);
        messages.forEach(message -> queue.inFlight.put(message.body(), message));
        Function<Message, String> order = isFifo ? RandomCalls::groupOf : Message::body;
        return messages.stream()
                .sorted(Comparator.comparing(order))
                .map(message -> message.body() + " delivery "
                        + message.attributesAsStrings().get("ApproximateReceiveCount") + " "
                        + message.md5OfMessageAttributes())
                .toList();
    }

    private static String groupOf(Message message) {
        return message.attributesAsStrings().get("MessageGroupId");
    }

    private void delete() {
        List<String> bodies = someInFlight();
        both("delete " + bodies, queue -> {
            var entries = bodies.stream()
                    .map(body -> DeleteMessageBatchRequestEntry.builder()
                            .id(body)
                            .receiptHandle(queue.handle(body))
                            .build())
                    .toList();
            if (entries.size() == 1) {
                queue.sqs().deleteMessage(it -> it.queueUrl(queue.url).receiptHandle(queue.handle(bodies.get(0))));
            } else if (!entries.isEmpty()) {
                assertThat(queue.sqs()
                                .deleteMessageBatch(it -> it.queueUrl(queue.url).entries(entries))
                                .failed())
                        .isEmpty();
            }
            bodies.forEach(queue.inFlight::remove);
        });
    }

    private void changeVisibility() {
        int seconds = random.nextInt(3) == 0 ? 1_800 : 0;
        List<String> bodies = isFifo && seconds == 0 ? withSuccessors(someInFlight()) : someInFlight();
        both("visibility " + seconds + " for " + bodies, queue -> {
            var entries = bodies.stream()
                    .map(body -> ChangeMessageVisibilityBatchRequestEntry.builder()
                            .id(body)
                            .receiptHandle(queue.handle(body))
                            .visibilityTimeout(seconds)
                            .build())
                    .toList();
            if (entries.size() == 1) {
                queue.sqs()
                        .changeMessageVisibility(it -> it.queueUrl(queue.url)
                                .receiptHandle(queue.handle(bodies.get(0)))
                                .visibilityTimeout(seconds));
            } else if (!entries.isEmpty()) {
                assertThat(queue.sqs()
                                .changeMessageVisibilityBatch(
                                        it -> it.queueUrl(queue.url).entries(entries))
                                .failed())
                        .isEmpty();
            }
            if (seconds == 0) {
                bodies.forEach(queue.inFlight::remove);
            }
        });
    }

    private List<String> someInFlight() {
        List<String> bodies = new ArrayList<>(theirs.inFlight.keySet());
        Collections.shuffle(bodies, random);
        return bodies.stream().limit(1 + random.nextInt(5)).toList();
    }

    /** Adds the later messages of the same groups. The scenario FifoOrder releases only a part of a group. */
    private List<String> withSuccessors(List<String> bodies) {
        return theirs.inFlight.values().stream()
                .filter(later -> bodies.stream()
                        .map(theirs.inFlight::get)
                        .anyMatch(earlier -> groupOf(earlier).equals(groupOf(later))
                                && earlier.body().compareTo(later.body()) <= 0))
                .map(Message::body)
                .toList();
    }

    private void purge() {
        sentBeforePurge = sent;
        both("purge", queue -> {
            queue.sqs().purgeQueue(it -> it.queueUrl(queue.url));
            queue.inFlight.clear();
        });
    }

    /** The counts are approximate, so they may take a moment. */
    private void compareCounts() {
        List<String> expected = theirs.side.counts(theirs.url);
        history.add("visible, in flight and delayed " + expected);
        Await.untilAsserted(
                () -> assertThat(ours.side.counts(ours.url)).as(this::history).isEqualTo(expected));
    }

    private void both(String step, Consumer<Queue> calls) {
        history.add(step);
        calls.accept(theirs);
        assertThatCode(() -> calls.accept(ours)).as(this::history).doesNotThrowAnyException();
    }

    private String history() {
        return "the last of these steps, with ElasticMQ's results:\n" + String.join("\n", history) + "\n";
    }
}
