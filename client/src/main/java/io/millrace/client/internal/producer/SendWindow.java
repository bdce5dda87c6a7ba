package io.millrace.client.internal.producer;

import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.Calls.Reply;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.Futures;
import io.millrace.protocol.v1.ProduceResponse;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * One partition's closed batches in their order: says which to send, and what an answer means for it and for those behind it.
 * Decides only; guarded by its {@link PartitionQueue}.
 *
 * <pre>
 *                    ┌───── under new numbers ──────┐
 *                    ▼                              │
 *  closed ──▶ READY ──▶ ON_ITS_WAY ──▶ FAILED ──────┴──▶ DECIDED ──▶ out of the window, in order
 *              ▲            │  └─────── acknowledged ──────▲
 *              └── HELD ◀───┘ arrived before the one before it
 * </pre>
 *
 * <p>Numbered batches rest on one rule of the partition: it takes none without the one before it in the sequence. So
 * <ul>
 *   <li>a batch that is refused because one before it has not arrived is held until that one is decided, and sent again under
 *       the same numbers;
 *   <li>when a batch has failed and was surely not written, none behind it was, whatever became of their attempts. When all of
 *       these have ended, an epoch begins, and those that have not failed for reasons of their own go out under new numbers;
 *   <li>when a batch has failed and may have been written, one behind it that may have been written as well fails with it:
 *       under new numbers it might be there twice.
 * </ul>
 *
 * <p>Batches without numbers do not depend on each other.
 */
final class SendWindow {
    private enum State {
        READY,
        ON_ITS_WAY,
        HELD,
        FAILED,
        DECIDED
    }

    /** A batch that has left, or is about to. */
    static final class Sending {
        final ProducerBatch batch;
        private State state = State.READY;
        private @Nullable Reply<ProduceResponse> reply;
        private @Nullable MillraceException failure;
        /** Some attempt under its present numbers may have written it. */
        private boolean maybeWritten;
        /** Nothing before it was undecided when it was sent: what is said about its numbers is the last word. */
        private boolean sentFirst;
        /** Its numbers were refused before, and it has got others. */
        private boolean renumbered;
        /** The topic does not take what it was compressed with, and it has been compressed otherwise. */
        private boolean recompressed;

        private boolean failedBefore;

        Sending(ProducerBatch batch) {
            this.batch = batch;
        }

        /** Null unless it was acknowledged. */
        @Nullable Reply<ProduceResponse> reply() {
            return reply;
        }

        /**
         * Why it was given up.
         *
         * @throws IllegalStateException if it was not
         */
        MillraceException failure() {
            MillraceException why = failure;
            if (why == null) {
                throw new IllegalStateException("a batch that has not failed");
            }
            return maybeWritten && !why.isOutcomeUnknown()
                    ? ClientErrors.afterAttempts(why, String.valueOf(why.getMessage()), true)
                    : why;
        }
    }

    private final int inFlightMax;
    private final boolean stopAtFailure;
    private final BatchNumbers numbers;
    private final ArrayDeque<ProducerBatch> closed = new ArrayDeque<>();
    /** In order; more than {@code inFlightMax} only after a batch was split, and then the first of them count. */
    private final List<Sending> window = new ArrayList<>();

    /** One that was given up was the last to leave. */
    private boolean stopped;

    /** Numbered batches were given up. When all behind them have ended, an epoch begins; until then nothing is sent. */
    private boolean gap;
    /** One of these was surely not written. */
    private boolean surelyNotWritten;

    private boolean fenced;

    /** @param stopAtFailure whether nothing leaves any more that comes after a batch that was given up */
    SendWindow(int inFlightMax, boolean stopAtFailure, BatchNumbers numbers) {
        this.inFlightMax = inFlightMax;
        this.stopAtFailure = stopAtFailure;
        this.numbers = numbers;
    }

    void add(ProducerBatch batch) {
        closed.add(batch);
    }

    /** Whether there is nothing to wait for. */
    boolean isEmpty() {
        return closed.isEmpty() && window.isEmpty();
    }

    /** Whether one more that is closed can leave at once. */
    boolean hasRoom() {
        return closed.isEmpty() && window.size() < inFlightMax;
    }

    /** The next to send, from now on its way; null if there is none, or it has to wait. */
    @Nullable Sending next() {
        if (stopped || gap) {
            return null;
        }
        boolean first = true;
        for (int i = 0; i < Math.min(inFlightMax, window.size()); i++) {
            Sending sending = window.get(i);
            if (sending.state == State.READY) {
                return send(sending, first);
            }
            if (sending.state == State.HELD || sending.state == State.FAILED || isLast(sending)) {
                return null; // what is behind it would be refused, or is not wanted
            }
            first &= sending.state == State.DECIDED;
        }
        ProducerBatch batch = window.size() < inFlightMax ? closed.poll() : null;
        if (batch == null) {
            return null;
        }
        Sending sending = new Sending(batch);
        window.add(sending);
        return send(sending, first);
    }

    private static Sending send(Sending sending, boolean first) {
        sending.state = State.ON_ITS_WAY;
        sending.sentFirst = first;
        return sending;
    }

    void acknowledged(Sending sending, Reply<ProduceResponse> reply) {
        if (sending.state != State.ON_ITS_WAY) {
            return; // abandoned meanwhile
        }
        sending.reply =
                sending.failedBefore ? new Reply<>(reply.message(), reply.retries() + 1, reply.mayBeTwice()) : reply;
        sending.state = State.DECIDED;
        settle();
    }

    /** It, or what had to come before it, could not be sent, or all attempts to send it have failed. */
    void failed(Sending sending, MillraceException failure) {
        if (sending.state != State.ON_ITS_WAY) {
            return; // abandoned meanwhile
        }
        sending.failure = failure;
        sending.failedBefore = true;
        sending.maybeWritten |= failure.isOutcomeUnknown();
        if (sending.batch.isNumbered()) {
            sending.state = isAheadOfOthers(sending, failure) ? State.HELD : State.FAILED;
        } else {
            giveUpOrAdapt(sending);
        }
        settle();
    }

    /** Gives up everything that is not decided, at once. */
    void abandon() {
        closed.forEach(batch -> window.add(new Sending(batch)));
        closed.clear();
        for (Sending sending : window) {
            if (sending.state != State.DECIDED) {
                // What is numbered behind a batch that was not written cannot be.
                sending.maybeWritten = !surelyNotWritten && (sending.maybeWritten || sending.state == State.ON_ITS_WAY);
                sending.failure = new MillraceException(
                        FailureReason.CLOSED, "the producer was closed before the record was acknowledged", Map.of());
                sending.state = State.DECIDED;
            }
        }
    }

    boolean isFirstDecided() {
        return !window.isEmpty() && window.get(0).state == State.DECIDED;
    }

    /** The first batch, if it is decided; it has left the window then. */
    @Nullable Sending takeDecided() {
        if (!isFirstDecided()) {
            return null;
        }
        Sending decided = window.remove(0);
        stopped |= isLast(decided);
        return decided;
    }

    private boolean isLast(Sending sending) {
        return stopAtFailure && sending.state == State.DECIDED && sending.reply == null;
    }

    /** The first of a sequence is not expected while the one before it is missing, but unknown. */
    private static boolean isAheadOfOthers(Sending sending, MillraceException failure) {
        return !sending.sentFirst
                && (failure.reason() == FailureReason.OUT_OF_ORDER_SEQUENCE
                        || failure.reason() == FailureReason.UNKNOWN_PRODUCER);
    }

    private void settle() {
        giveUpTheFirst();
        if (gap) {
            startAnewIfAllHaveEnded();
            return;
        }
        for (Sending sending : window) {
            if (sending.state == State.HELD) {
                window.stream().filter(held -> held.state == State.HELD).forEach(held -> held.state = State.READY);
                return;
            }
            if (sending.state == State.FAILED) {
                startAnewIfAllHaveEnded();
                return;
            }
            if (sending.state != State.DECIDED) {
                return;
            }
        }
    }

    /** Whoever waits for these need not wait for what is behind them, which may take as long again. */
    private void giveUpTheFirst() {
        for (Sending sending : window) {
            if (sending.state == State.FAILED && !mayGoOutAnew(sending)) {
                gap = true;
                note(sending);
                sending.state = State.DECIDED;
            } else if (sending.state != State.DECIDED) {
                return;
            }
        }
    }

    private void note(Sending undecided) {
        surelyNotWritten |= !undecided.maybeWritten;
        MillraceException failure = undecided.failure;
        fenced |= failure != null && failure.reason() == FailureReason.PRODUCER_FENCED;
    }

    private static boolean mayGoOutAnew(Sending failed) {
        return (isNumbersRefused(failed) && !failed.renumbered) || isToBeEncodedAnew(failed) || isToBeSplit(failed);
    }

    private void startAnewIfAllHaveEnded() {
        if (window.stream().anyMatch(sending -> sending.state == State.ON_ITS_WAY)) {
            return;
        }
        for (Sending sending : List.copyOf(window)) {
            if (sending.state == State.DECIDED) {
                continue;
            }
            note(sending);
            if (!surelyNotWritten) {
                sending.state = State.DECIDED;
            } else if (sending.state != State.FAILED) {
                renumber(sending);
            } else if (isNumbersRefused(sending) && !sending.renumbered) {
                sending.renumbered = true;
                renumber(sending);
            } else {
                giveUpOrAdapt(sending);
            }
        }
        if (fenced) {
            numbers.abandonProducerId();
        } else {
            numbers.beginEpoch();
        }
        gap = false;
        surelyNotWritten = false;
        fenced = false;
    }

    /**
     * The partition has forgotten the producer, or is a new one of the same name; or it knows of a later epoch. Not so a
     * gap behind what was acknowledged: that is an error to be told.
     */
    private static boolean isNumbersRefused(Sending sending) {
        FailureReason reason = sending.failure().reason();
        return reason == FailureReason.UNKNOWN_PRODUCER || reason == FailureReason.PRODUCER_FENCED;
    }

    private static void renumber(Sending sending) {
        sending.batch.forgetNumbers();
        sending.maybeWritten = false;
        sending.failure = null;
        sending.state = State.READY;
    }

    /**
     * The broker may allow less than we batch: then the records may well be small enough one by one. And what batches of the topic may be
     * compressed with may not have been known yet, or has changed.
     */
    private void giveUpOrAdapt(Sending sending) {
        if (isToBeEncodedAnew(sending)) {
            sending.recompressed = true;
            sending.batch.encodeAnew();
            renumber(sending);
        } else if (isToBeSplit(sending)) {
            split(sending);
        } else {
            sending.state = State.DECIDED;
        }
    }

    private static boolean isToBeEncodedAnew(Sending sending) {
        return sending.failure().reason() == FailureReason.COMPRESSION_NOT_ALLOWED
                && !sending.maybeWritten
                && !sending.recompressed;
    }

    private static boolean isToBeSplit(Sending sending) {
        return !sending.batch.isAtomic()
                && mayBeOfSomeRecords(sending.failure())
                && !sending.failure().isOutcomeUnknown()
                && sending.batch.recordCount() > 1;
    }

    private static boolean mayBeOfSomeRecords(MillraceException refusal) {
        return refusal.reason() == FailureReason.MESSAGE_TOO_LARGE
                || (refusal.reason() == FailureReason.INVALID_REQUEST
                        && "records.timestamp_millis".equals(refusal.metadata().get("field")));
    }

    private void split(Sending sending) {
        List<ProducerBatch> halves;
        try {
            halves = sending.batch.split();
        } catch (RuntimeException | Error e) { // want of memory
            sending.failure = ClientErrors.notSent(Futures.failure(e));
            sending.state = State.DECIDED;
            return;
        }
        int at = window.indexOf(sending);
        window.remove(at);
        window.addAll(at, halves.stream().map(Sending::new).toList());
    }
}
