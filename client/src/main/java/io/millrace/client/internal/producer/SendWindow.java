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
 * The closed batches of one partition, in order. It decides which batch to send next, and what a response means for
 * that batch and the ones behind it. It does no I/O and is guarded by its {@link PartitionAccumulator}.
 *
 * <pre>
 *              ┌─────── new sequence ───────┐
 *              ▼                            │
 * closed ──▶ READY ──▶ IN_FLIGHT ──▶ FAILED ┴──▶ COMPLETED ──▶ leaves the window, in order
 *              ▲         │   └─── acknowledged ──────▲
 *              └─ HELD ◀─┘ arrived before its predecessor
 * </pre>
 *
 * <p>Batches with sequence numbers rely on one rule: the leader never accepts a batch before its predecessor.
 * Therefore:
 *
 * <ul>
 *   <li>A batch that is rejected because its predecessor has not arrived is held until the predecessor completes. It is
 *       then resent with the same sequence.
 *   <li>If a failed batch was definitely not written, neither was any batch behind it, regardless of their own
 *       outcomes. Once none of them is in flight, a new epoch starts. Those that did not fail for their own reasons are
 *       resent with new sequences.
 *   <li>If a failed batch may have been written, a batch behind it that may also have been written fails too. Resending
 *       it with a new sequence could duplicate it.
 * </ul>
 *
 * <p>Batches without sequence numbers are independent of each other.
 */
final class SendWindow {
    private enum State {
        READY,
        ON_ITS_WAY,
        HELD,
        FAILED,
        DECIDED
    }

    /** The send state of one batch in the window. */
    static final class Sending {
        final ProducerBatch batch;
        private State state = State.READY;
        private @Nullable Reply<ProduceResponse> reply;
        private @Nullable MillraceException failure;
        /** Whether an attempt with the current sequence may have been written. */
        private boolean maybeWritten;
        /** Whether all earlier batches were complete when this one was sent. If so, a sequence error is final. */
        private boolean sentFirst;
        /** Whether the batch already got a new sequence after its first one was rejected. */
        private boolean renumbered;
        /** Whether the batch was already recompressed because the topic does not allow its codec. */
        private boolean recompressed;

        private boolean failedBefore;

        Sending(ProducerBatch batch) {
            this.batch = batch;
        }

        /** Returns the acknowledgement, or null if there is none. */
        @Nullable Reply<ProduceResponse> reply() {
            return reply;
        }

        /**
         * Returns the error with which the batch failed.
         *
         * @throws IllegalStateException if the batch has not failed
         */
        MillraceException failure() {
            MillraceException why = failure;
            if (why == null) {
                throw new IllegalStateException("the batch has not failed");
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
    /**
     * The batches in send order. It exceeds {@code inFlightMax} only after a split, and then only the first
     * {@code inFlightMax} are sent.
     */
    private final List<Sending> window = new ArrayList<>();

    /** Whether sending has stopped because a batch failed with {@code stopOnFailure}. */
    private boolean stopped;

    /**
     * Whether a batch with a sequence failed permanently. Nothing is sent until no batch behind it is in flight and a
     * new epoch starts.
     */
    private boolean gap;
    /** Whether one of those failed batches was definitely not written. */
    private boolean surelyNotWritten;

    private boolean fenced;

    /** @param stopOnFailure whether to stop sending the batches behind a permanently failed batch */
    SendWindow(int inFlightMax, boolean stopAtFailure, BatchNumbers numbers) {
        this.inFlightMax = inFlightMax;
        this.stopAtFailure = stopAtFailure;
        this.numbers = numbers;
    }

    void add(ProducerBatch batch) {
        closed.add(batch);
    }

    /** Returns whether no batch is queued or in the window. */
    boolean isEmpty() {
        return closed.isEmpty() && window.isEmpty();
    }

    /** Returns whether another closed batch could be sent immediately. */
    boolean hasRoom() {
        return closed.isEmpty() && window.size() < inFlightMax;
    }

    /** Returns the next batch to send and marks it as in flight, or returns null if none can be sent now. */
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
                return null; // later batches would be rejected, or must not be sent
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
            return; // abandoned in the meantime
        }
        sending.reply =
                sending.failedBefore ? new Reply<>(reply.message(), reply.retries() + 1, reply.mayBeTwice()) : reply;
        sending.state = State.DECIDED;
        settle();
    }

    /**
     * Records that the batch could not be sent, for example for lack of a producer id, or that all its attempts failed.
     */
    void failed(Sending sending, MillraceException failure) {
        if (sending.state != State.ON_ITS_WAY) {
            return; // abandoned in the meantime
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

    /** Immediately fails all incomplete batches. */
    void abandon() {
        closed.forEach(batch -> window.add(new Sending(batch)));
        closed.clear();
        for (Sending sending : window) {
            if (sending.state != State.DECIDED) {
                // A batch cannot have been written if one of its predecessors definitely was not.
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

    /** Removes and returns the first batch if it is complete, or returns null. */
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

    /**
     * Returns whether the batch overtook its predecessor. If the producer's very first batch is the missing one, the
     * error is UNKNOWN_PRODUCER instead of OUT_OF_ORDER_SEQUENCE.
     */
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

    /**
     * Completes the permanently failed batches at the head of the window. Their callers need not wait for the batches
     * behind them, which can take another delivery timeout.
     */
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
     * Returns whether the leader rejected the producer id or epoch. It may have expired the producer, the topic may
     * have been recreated, or the leader may know a later epoch. A sequence gap after an acknowledged batch does not
     * count; that error goes to the application.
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
     * Recompresses or splits a rejected batch if that can help, and otherwise fails it. The broker's size limit may be
     * below the batch size although each record fits. The topic's allowed codecs may have been unknown or may have
     * changed.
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
        } catch (RuntimeException | Error e) { // out of memory
            sending.failure = ClientErrors.notSent(Futures.failure(e));
            sending.state = State.DECIDED;
            return;
        }
        int at = window.indexOf(sending);
        window.remove(at);
        window.addAll(at, halves.stream().map(Sending::new).toList());
    }
}
