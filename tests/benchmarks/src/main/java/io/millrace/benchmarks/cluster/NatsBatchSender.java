package io.millrace.benchmarks.cluster;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.cli.load.LoadGenerator;
import io.nats.client.Connection;
import io.nats.client.Dispatcher;
import io.nats.client.Message;
import io.nats.client.NUID;
import java.io.IOException;
import java.util.ArrayDeque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Queue;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;

/**
 * A sender that uses the fast batch publishing of NATS 2.14 (ADR-50), which jnats does not implement. The server
 * acknowledges many messages at once, and decides how many may be in flight. One thread must send.
 */
final class NatsBatchSender implements LoadClient.Sender {
    /** The most messages for each acknowledgement. The server chooses the actual number. */
    private static final int FLOW_MAX = 1_000;

    /** ADR-50 recommends this number. */
    private static final int ACKNOWLEDGEMENTS_IN_FLIGHT = 2;

    /** The consecutive messages that go to one stream, as with the default partitioners of the other clients. */
    private static final int MESSAGES_PER_TURN = 250;

    private static final ObjectMapper JSON = new ObjectMapper();

    // The operations in a reply subject.
    private static final int START = 0;
    private static final int APPEND = 1;
    private static final int END_WITHOUT_MESSAGE = 3;

    private final Connection connection;
    private final Dispatcher dispatcher;
    private final List<String> subjects;
    private final List<byte[]> values;
    private final Map<String, Batch> openBatches = new HashMap<>();

    NatsBatchSender(Connection connection, List<String> subjects, List<byte[]> values) {
        this.connection = connection;
        this.dispatcher = connection.createDispatcher();
        this.subjects = subjects;
        this.values = values;
    }

    @Override
    public void send(long number, LoadGenerator.Acknowledgement acknowledgement) {
        String subject = subjects.get((int) (number / MESSAGES_PER_TURN % subjects.size()));
        openBatches
                .computeIfAbsent(subject, Batch::new)
                .add(values.get((int) (number % values.size())), acknowledgement);
    }

    @Override
    public void flush() {
        openBatches.values().forEach(Batch::end);
        openBatches.clear();
    }

    @Override
    public void close() {
        flush();
        connection.closeDispatcher(dispatcher);
    }

    /** The messages for one stream, until the next flush. */
    private final class Batch {
        private final String subject;
        private final String inbox = "_INBOX." + NUID.nextGlobal();
        private final Queue<LoadGenerator.Acknowledgement> inFlight = new ArrayDeque<>();
        private long sent;

        /** Only the first message may be sent before the server has chosen the flow. */
        private int inFlightMax = 1;

        private String failure = "";

        Batch(String subject) {
            this.subject = subject;
            dispatcher.subscribe(inbox + ".>", this::onResponse);
        }

        void add(byte[] value, LoadGenerator.Acknowledgement acknowledgement) {
            synchronized (this) {
                await(() -> inFlight.size() < inFlightMax);
                inFlight.add(acknowledgement);
                sent++;
            }
            publish(sent, sent == 1 ? START : APPEND, value);
        }

        void end() {
            publish(sent + 1, END_WITHOUT_MESSAGE, new byte[0]);
            await(inFlight::isEmpty);
        }

        private void publish(long sequence, int operation, byte[] value) {
            String replyTo = inbox + "." + FLOW_MAX + ".fail." + sequence + "." + operation + ".$FI";
            connection.publish(subject, replyTo, value);
        }

        private synchronized void onResponse(Message message) {
            try {
                JsonNode response = JSON.readTree(message.getData());
                if (response.path("type").asText().equals("ack")) {
                    inFlightMax =
                            ACKNOWLEDGEMENTS_IN_FLIGHT * response.path("msgs").asInt();
                    acknowledgeUpTo(response.path("seq").asLong());
                } else if (response.has("count") && !response.has("error")) {
                    acknowledgeUpTo(response.path("count").asLong());
                } else {
                    failure = "NATS returned " + response;
                }
            } catch (IOException | IllegalArgumentException e) {
                failure = "NATS returned " + message + ": " + e;
            }
            notifyAll();
        }

        private void acknowledgeUpTo(long sequence) {
            while (!inFlight.isEmpty() && sent - inFlight.size() < sequence) {
                inFlight.remove().completed(null);
            }
        }

        private synchronized void await(BooleanSupplier condition) {
            long deadlineNanos = System.nanoTime() + TimeUnit.MINUTES.toNanos(1);
            try {
                while (failure.isEmpty() && !condition.getAsBoolean()) {
                    long leftNanos = deadlineNanos - System.nanoTime();
                    if (leftNanos <= 0) {
                        failure = "NATS sent no acknowledgement for a minute";
                    }
                    TimeUnit.NANOSECONDS.timedWait(this, leftNanos);
                }
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                failure = "the sender was interrupted";
            }
            if (!failure.isEmpty()) {
                throw new IllegalStateException("cannot publish to " + subject + ": " + failure);
            }
        }
    }
}
