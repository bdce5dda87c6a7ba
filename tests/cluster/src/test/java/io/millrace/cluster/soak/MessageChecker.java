package io.millrace.cluster.soak;

import io.millrace.cluster.soak.application.Application;
import io.millrace.cluster.soak.application.Application.Receiver;
import io.millrace.cluster.soak.application.Application.Sender;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.ThreadLocalRandom;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * The driver of one application. It sends numbered messages at a steady rate, and checks that each acknowledged one
 * is received unchanged. Like a supervisor, it replaces a sender or a receiver that has failed.
 */
final class MessageChecker {
    static final Duration RETRY_DELAY = Duration.ofSeconds(1);

    private static final String PADDING = "x".repeat(200);

    /** The receiver of the results. It is called on several threads. */
    interface Listener {
        void acknowledged(Duration latency);

        void delivered(Duration latency, boolean isDuplicate);

        /** Reports an exception of a client, after which the application continues. */
        void failed(Exception error);

        /** Reports a broken guarantee. */
        void violated(String description);
    }

    private final String name;
    private final Application application;
    private final Listener listener;
    private final Duration interval;
    private final Duration stallMax;
    private final BitSet acknowledged = new BitSet();
    private final BitSet received = new BitSet();
    private volatile boolean isReceiving = true;

    /**
     * Creates a checker.
     *
     * @param name identifies its messages in a topic that other tenants use too
     * @param interval the mean time between two sends
     * @param stallMax the longest allowed time without an acknowledgement, and the time to wait for the last messages
     */
    MessageChecker(String name, Application application, Listener listener, Duration interval, Duration stallMax) {
        this.name = name;
        this.application = application;
        this.listener = listener;
        this.interval = interval;
        this.stallMax = stallMax;
    }

    /**
     * Sends while the condition holds, and returns when all messages have been received or reported as lost.
     *
     * @param receivesLate whether the receiver starts only after the last send, so that messages must survive a while
     */
    void run(BooleanSupplier isSending, boolean receivesLate) throws InterruptedException {
        Thread receiver = Thread.ofPlatform().name(name + "-receiver").daemon().unstarted(this::receive);
        if (!receivesLate) {
            receiver.start();
        }
        send(isSending);
        if (receivesLate) {
            receiver.start();
        }
        try {
            Await.until(name + " has received all messages", this::missing, BitSet::isEmpty, stallMax);
        } catch (AssertionError e) {
            BitSet missing = missing();
            listener.violated("%d acknowledged messages were not received; the first is number %d"
                    .formatted(missing.cardinality(), missing.nextSetBit(0)));
        } finally {
            isReceiving = false;
        }
        if (!receiver.join(Await.TIMEOUT)) {
            listener.violated("the receiver did not close within " + Await.TIMEOUT.toSeconds() + " s");
        }
    }

    private void send(BooleanSupplier isSending) {
        int number = 0;
        long acknowledgedNanos = System.nanoTime();
        while (isSending.getAsBoolean()) {
            try (Sender sender = application.openSender()) {
                while (isSending.getAsBoolean()) {
                    long sentNanos = System.nanoTime();
                    int sent = number++;
                    sender.send(sent, messageOf(name, sent, sentNanos));
                    checkProgressSince(acknowledgedNanos);
                    acknowledgedNanos = System.nanoTime();
                    mark(acknowledged, sent);
                    listener.acknowledged(Duration.ofNanos(acknowledgedNanos - sentNanos));
                    // Without the jitter, all applications would send at the same moment after a pause of the brokers.
                    long intervalNanos = (long)
                            (interval.toNanos() * ThreadLocalRandom.current().nextDouble(0.5, 1.5));
                    LockSupport.parkNanos(sentNanos + intervalNanos - acknowledgedNanos);
                }
            } catch (Exception e) {
                recoverFrom(e);
            }
        }
        checkProgressSince(acknowledgedNanos);
        if (acknowledged.isEmpty()) { // Only this thread changes the set.
            listener.violated("no message was acknowledged");
        }
    }

    /** Returns the text of a message. A receiver ignores those of other senders. */
    static String messageOf(String sender, int number, long sentNanos) {
        return String.join(" ", sender, "" + number, "" + sentNanos, PADDING);
    }

    private void checkProgressSince(long acknowledgedNanos) {
        Duration stall = Duration.ofNanos(System.nanoTime() - acknowledgedNanos);
        if (stall.compareTo(stallMax) > 0) {
            listener.violated("no message was acknowledged for " + stall.toSeconds() + " s");
        }
    }

    private void receive() {
        while (isReceiving) {
            try (Receiver receiver = application.openReceiver()) {
                while (isReceiving) {
                    receiver.poll(this::handle);
                }
            } catch (Exception e) {
                recoverFrom(e);
            }
        }
    }

    private void handle(String message) {
        String[] fields = message.split(" ", -1);
        if (fields.length != 4 || !fields[3].equals(PADDING)) {
            listener.violated("received a message that was aborted or changed: " + message);
        } else if (fields[0].equals(name)) {
            boolean isDuplicate = !mark(received, Integer.parseInt(fields[1]));
            listener.delivered(Duration.ofNanos(System.nanoTime() - Long.parseLong(fields[2])), isDuplicate);
        }
    }

    private void recoverFrom(Exception error) {
        listener.failed(error);
        LockSupport.parkNanos(RETRY_DELAY.toNanos());
    }

    /** Returns whether the number is new in the set. */
    private synchronized boolean mark(BitSet messages, int number) {
        boolean isNew = !messages.get(number);
        messages.set(number);
        return isNew;
    }

    private synchronized BitSet missing() {
        BitSet missing = (BitSet) acknowledged.clone();
        missing.andNot(received);
        return missing;
    }
}
