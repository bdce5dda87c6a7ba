package io.millrace.cluster.soak;

import io.millrace.cluster.soak.application.Application;
import io.millrace.cluster.soak.application.Application.Receiver;
import io.millrace.cluster.soak.application.Application.Sender;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.BitSet;
import java.util.concurrent.locks.LockSupport;
import java.util.function.BooleanSupplier;

/**
 * The messages of one application. It sends numbered messages at a steady rate, and checks that each acknowledged one
 * is received unchanged. Like a supervisor, it replaces a sender or a receiver that has failed.
 */
final class Exchange {
    static final Duration RETRY_DELAY = Duration.ofSeconds(1);

    private static final String PADDING = "x".repeat(200);

    /** The receiver of an exchange's results. It is called on several threads. */
    interface Listener {
        void acknowledged(Duration latency);

        void delivered(Duration latency);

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
     * Creates an exchange.
     *
     * @param name identifies its messages in a topic that other tenants use too
     * @param interval the time between two sends
     * @param stallMax the longest allowed time without an acknowledgement, and the time to wait for the last messages
     */
    Exchange(String name, Application application, Listener listener, Duration interval, Duration stallMax) {
        this.name = name;
        this.application = application;
        this.listener = listener;
        this.interval = interval;
        this.stallMax = stallMax;
    }

    /** Sends while the condition holds, and returns when all messages have been received or reported as lost. */
    void run(BooleanSupplier isSending) throws InterruptedException {
        Thread receiver = Thread.ofPlatform().name(name + "-receiver").daemon().start(this::receive);
        try {
            send(isSending);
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
                    sender.send(sent, String.join(" ", name, "" + sent, "" + sentNanos, PADDING));
                    checkProgressSince(acknowledgedNanos);
                    acknowledgedNanos = System.nanoTime();
                    mark(acknowledged, sent);
                    listener.acknowledged(Duration.ofNanos(acknowledgedNanos - sentNanos));
                    LockSupport.parkNanos(sentNanos + interval.toNanos() - acknowledgedNanos);
                }
            } catch (Exception e) {
                recoverFrom(e);
            }
        }
        checkProgressSince(acknowledgedNanos);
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
            mark(received, Integer.parseInt(fields[1]));
            listener.delivered(Duration.ofNanos(System.nanoTime() - Long.parseLong(fields[2])));
        }
    }

    private void recoverFrom(Exception error) {
        listener.failed(error);
        LockSupport.parkNanos(RETRY_DELAY.toNanos());
    }

    private synchronized void mark(BitSet messages, int number) {
        messages.set(number);
    }

    private synchronized BitSet missing() {
        BitSet missing = (BitSet) acknowledged.clone();
        missing.andNot(received);
        return missing;
    }
}
