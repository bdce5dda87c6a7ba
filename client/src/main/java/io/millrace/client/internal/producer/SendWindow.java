package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.ClientErrors;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller.Reply;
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
 *   <li>If a failed batch may have been written, a batch behind it that may also have been written fails too, with
 *       an unknown outcome. Resending it with a new sequence could duplicate it.
 * </ul>
 *
 * <p>A transaction cannot start a new epoch. It stops at the first permanent failure. After a split or a recompression,
 * every record is resent with the sequence number that it had, so a delayed attempt cannot duplicate it.
 *
 * <p>Batches without sequence numbers are independent of each other.
 */
final class SendWindow {
    private enum State {
        READY,
        IN_FLIGHT,
        HELD,
        FAILED,
        COMPLETED
    }

    /** The send state of one batch in the window. */
    static final class BatchSend {
        final ProducerBatch batch;
        private State state = State.READY;
        private @Nullable Reply<ProduceResponse> reply;
        private @Nullable MillraceException failure;
        /** Whether an attempt with the current sequence may have been written. */
        private boolean maybeWritten;
        /** Whether all earlier batches were complete when this one was sent. If so, a sequence error is final. */
        private boolean sentFirst;
        /** Whether the batch already got a new sequence after its first one was rejected. */
        private boolean resequenced;
        /** Whether the batch was already recompressed because the topic does not allow its codec. */
        private boolean recompressed;

        private boolean failedBefore;

        BatchSend(ProducerBatch batch) {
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
            MillraceException error = failure;
            if (error == null) {
                throw new IllegalStateException("the batch has not failed");
            }
            return maybeWritten && !error.isOutcomeUnknown()
                    ? ClientErrors.afterAttempts(error, String.valueOf(error.getMessage()), true)
                    : error;
        }
    }

    private final int inFlightMax;
    private final boolean stopOnFailure;
    private final SequenceTracker sequences;
    private final ArrayDeque<ProducerBatch> queued = new ArrayDeque<>();
    /**
     * The batches in send order. It exceeds {@code inFlightMax} only after a split, and then only the first
     * {@code inFlightMax} are sent.
     */
    private final List<BatchSend> window = new ArrayList<>();

    /** Whether sending has stopped because a batch failed with {@code stopOnFailure}. */
    private boolean stopped;

    /**
     * Whether a batch with a sequence failed permanently. Nothing is sent until no batch behind it is in flight and a
     * new epoch starts.
     */
    private boolean sequenceGap;
    /** Whether one of those failed batches was definitely not written. */
    private boolean definitelyNotWritten;

    private boolean fenced;

    /** Creates an empty window. With {@code stopOnFailure}, no batch is sent behind a permanently failed one. */
    SendWindow(int inFlightMax, boolean stopOnFailure, SequenceTracker sequences) {
        this.inFlightMax = inFlightMax;
        this.stopOnFailure = stopOnFailure;
        this.sequences = sequences;
    }

    void add(ProducerBatch batch) {
        queued.add(batch);
    }

    /** Returns whether no batch is queued or in the window. */
    boolean isEmpty() {
        return queued.isEmpty() && window.isEmpty();
    }

    /** Returns the number of batches that are queued or in the window. */
    int size() {
        return queued.size() + window.size();
    }

    /** Returns whether another closed batch could be sent immediately. */
    boolean hasCapacity() {
        return queued.isEmpty() && window.size() < inFlightMax;
    }

    /** Returns the next batch to send and marks it as in flight, or returns null if none can be sent now. */
    @Nullable BatchSend next() {
        if (stopped || sequenceGap) {
            return null;
        }
        boolean first = true;
        for (int i = 0; i < Math.min(inFlightMax, window.size()); i++) {
            BatchSend send = window.get(i);
            if (send.state == State.READY) {
                return markInFlight(send, first);
            }
            if (send.state == State.HELD || send.state == State.FAILED || stopsSending(send)) {
                return null; // later batches would be rejected, or must not be sent
            }
            first &= send.state == State.COMPLETED;
        }
        ProducerBatch batch = window.size() < inFlightMax ? queued.poll() : null;
        if (batch == null) {
            return null;
        }
        BatchSend send = new BatchSend(batch);
        window.add(send);
        return markInFlight(send, first);
    }

    private static BatchSend markInFlight(BatchSend send, boolean first) {
        send.state = State.IN_FLIGHT;
        send.sentFirst = first;
        return send;
    }

    void acknowledged(BatchSend send, Reply<ProduceResponse> reply) {
        if (send.state != State.IN_FLIGHT) {
            return; // abandoned in the meantime
        }
        send.reply = send.failedBefore
                ? new Reply<>(reply.message(), reply.retries() + 1, reply.possiblyDuplicated())
                : reply;
        send.state = State.COMPLETED;
        resolveFailures();
    }

    /**
     * Records that the batch could not be sent, for example for lack of a producer id, or that all its attempts failed.
     */
    void failed(BatchSend send, MillraceException failure) {
        if (send.state != State.IN_FLIGHT) {
            return; // abandoned in the meantime
        }
        send.failure = failure;
        send.failedBefore = true;
        send.maybeWritten |= failure.isOutcomeUnknown();
        if (send.batch.hasSequence()) {
            send.state = overtookPredecessor(send, failure) ? State.HELD : State.FAILED;
        } else {
            adaptOrFail(send);
        }
        resolveFailures();
    }

    /** Immediately fails all incomplete batches. */
    void abandon() {
        queued.forEach(batch -> window.add(new BatchSend(batch)));
        queued.clear();
        for (BatchSend send : window) {
            if (send.state != State.COMPLETED) {
                // A batch cannot have been written if one of its predecessors definitely was not.
                send.maybeWritten = !definitelyNotWritten && (send.maybeWritten || send.state == State.IN_FLIGHT);
                send.failure = new MillraceException(
                        ErrorCode.CLOSED, "the producer was closed before the record was acknowledged", Map.of());
                send.state = State.COMPLETED;
            }
        }
    }

    /** Returns whether a batch has failed with {@code stopOnFailure}, so that no later one will be sent. */
    boolean isStopped() {
        return stopped;
    }

    /** Removes and returns the first batch if it is complete, or returns null. */
    @Nullable BatchSend pollCompleted() {
        if (window.isEmpty() || window.get(0).state != State.COMPLETED) {
            return null;
        }
        BatchSend completed = window.remove(0);
        stopped |= stopsSending(completed);
        return completed;
    }

    private boolean stopsSending(BatchSend send) {
        return stopOnFailure && send.state == State.COMPLETED && send.reply == null;
    }

    /**
     * Returns whether the batch overtook its predecessor. If the producer's very first batch is the missing one, the
     * error is UNKNOWN_PRODUCER instead of OUT_OF_ORDER_SEQUENCE.
     */
    private static boolean overtookPredecessor(BatchSend send, MillraceException failure) {
        return !send.sentFirst
                && (failure.errorCode() == ErrorCode.OUT_OF_ORDER_SEQUENCE
                        || failure.errorCode() == ErrorCode.UNKNOWN_PRODUCER);
    }

    private void resolveFailures() {
        completeFailedHead();
        if (sequenceGap) {
            bumpEpochIfDrained();
            return;
        }
        for (BatchSend send : window) {
            if (send.state == State.HELD) {
                window.stream().filter(held -> held.state == State.HELD).forEach(held -> held.state = State.READY);
                return;
            }
            if (send.state == State.FAILED) {
                bumpEpochIfDrained();
                return;
            }
            if (send.state != State.COMPLETED) {
                return;
            }
        }
    }

    /**
     * Completes the permanently failed batches at the head of the window. Their callers need not wait for the batches
     * behind them, which can take another delivery timeout.
     */
    private void completeFailedHead() {
        for (BatchSend send : window) {
            if (send.state == State.FAILED && !canResend(send)) {
                sequenceGap = true;
                recordFailure(send);
                send.state = State.COMPLETED;
            } else if (send.state != State.COMPLETED) {
                return;
            }
        }
    }

    private void recordFailure(BatchSend incomplete) {
        definitelyNotWritten |= !incomplete.maybeWritten;
        MillraceException failure = incomplete.failure;
        fenced |= failure != null && failure.errorCode() == ErrorCode.PRODUCER_FENCED;
    }

    private boolean canResend(BatchSend failed) {
        return (isProducerRejected(failed) && !failed.resequenced) || needsRecompression(failed) || needsSplit(failed);
    }

    private void bumpEpochIfDrained() {
        if (window.stream().anyMatch(send -> send.state == State.IN_FLIGHT)) {
            return;
        }
        if (sequences.isTransactional()) {
            window.stream()
                    .filter(send -> send.state != State.COMPLETED && send.batch.hasSequence())
                    .findFirst()
                    .ifPresent(send -> sequences.rewindTo(send.batch));
        }
        for (BatchSend send : List.copyOf(window)) {
            if (send.state == State.COMPLETED) {
                continue;
            }
            recordFailure(send);
            if (!definitelyNotWritten) {
                if (send.state != State.FAILED) { // Its sequence error only reflects the failure of its predecessor.
                    send.failure = ProducerErrors.predecessorFailed(send.failure());
                }
                send.state = State.COMPLETED;
            } else if (send.state != State.FAILED) {
                resequence(send);
            } else if (isProducerRejected(send) && !send.resequenced) {
                send.resequenced = true;
                resequence(send);
            } else {
                adaptOrFail(send);
            }
        }
        if (!sequences.isTransactional()) {
            if (fenced) {
                sequences.abandonProducerId();
            } else {
                sequences.bumpEpoch();
            }
        }
        sequenceGap = false;
        definitelyNotWritten = false;
        fenced = false;
    }

    /**
     * Returns whether the leader rejected the producer id or epoch. It may have expired the producer, the topic may
     * have been recreated, or the leader may know a later epoch. A sequence gap after an acknowledged batch does not
     * count; that error goes to the application.
     */
    private boolean isProducerRejected(BatchSend send) {
        ErrorCode errorCode = send.failure().errorCode();
        return !sequences.isTransactional()
                && (errorCode == ErrorCode.UNKNOWN_PRODUCER || errorCode == ErrorCode.PRODUCER_FENCED);
    }

    private static void resequence(BatchSend send) {
        send.batch.clearSequence();
        send.maybeWritten = false;
        send.failure = null;
        send.state = State.READY;
    }

    /**
     * Recompresses or splits a rejected batch if that can help, and otherwise fails it. The broker's size limit may be
     * below the batch size although each record fits. The topic's allowed codecs may have been unknown or may have
     * changed.
     */
    private void adaptOrFail(BatchSend send) {
        if (needsRecompression(send)) {
            send.recompressed = true;
            send.batch.invalidateEncoding();
            resequence(send);
        } else if (needsSplit(send)) {
            split(send);
        } else {
            send.state = State.COMPLETED;
        }
    }

    private static boolean needsRecompression(BatchSend send) {
        return send.failure().errorCode() == ErrorCode.COMPRESSION_NOT_ALLOWED
                && !send.maybeWritten
                && !send.recompressed;
    }

    private static boolean needsSplit(BatchSend send) {
        return !send.batch.isAtomic()
                && maySucceedAfterSplit(send.failure())
                && !send.failure().isOutcomeUnknown()
                && send.batch.recordCount() > 1;
    }

    private static boolean maySucceedAfterSplit(MillraceException rejection) {
        return rejection.errorCode() == ErrorCode.MESSAGE_TOO_LARGE
                || (rejection.errorCode() == ErrorCode.INVALID_REQUEST
                        && "records.timestamp_millis"
                                .equals(rejection.metadata().get("field")));
    }

    private void split(BatchSend send) {
        List<ProducerBatch> halves;
        try {
            halves = send.batch.split();
        } catch (RuntimeException | Error e) { // out of memory
            send.failure = ClientErrors.notSent(Futures.unwrap(e));
            send.state = State.COMPLETED;
            return;
        }
        int index = window.indexOf(send);
        window.remove(index);
        window.addAll(index, halves.stream().map(BatchSend::new).toList());
    }
}
