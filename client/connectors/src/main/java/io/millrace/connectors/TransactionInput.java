package io.millrace.connectors;

import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.NoSuchElementException;
import java.util.function.BooleanSupplier;

/**
 * The input records of one transaction, for a {@link Transactional.Processor}. The iteration ends early when the
 * transaction has run for long enough, and the next transaction then gets the remaining records. Thread-safe.
 */
public final class TransactionInput implements Iterator<ConsumerRecord> {
    private final List<ConsumerRecord> records;
    private final long deadlineNanos;
    private final BooleanSupplier isCancelled;
    private int taken;
    private int end;

    /** The number of inputs that had been taken when the last output was matched to an input. */
    private int matched;

    TransactionInput(List<ConsumerRecord> records, Duration budget, BooleanSupplier isCancelled) {
        this.records = records;
        this.deadlineNanos = System.nanoTime() + budget.toNanos();
        this.isCancelled = isCancelled;
        this.end = records.size();
    }

    @Override
    public synchronized boolean hasNext() {
        return taken < end;
    }

    @Override
    public synchronized ConsumerRecord next() {
        if (!hasNext()) {
            throw new NoSuchElementException();
        }
        if (deadlineNanos - System.nanoTime() < 0 || isCancelled()) {
            end = taken + 1;
        }
        return records.get(taken++);
    }

    /** Returns whether the source has been cancelled, so that the output is no longer needed. */
    public boolean isCancelled() {
        return isCancelled.getAsBoolean();
    }

    /** Ends the iteration, and returns the number of records that were taken. */
    synchronized int consumed() {
        end = taken;
        return taken;
    }

    /**
     * Continues the trace of the latest input in an output of a flow. If the flow has taken two inputs without an
     * output in between, it may filter or work in parallel. The cause of each later output is then unknown.
     */
    synchronized ProducerRecord continueTrace(ProducerRecord output) {
        if (taken == 0 || taken - matched > 1) {
            return output;
        }
        matched = taken;
        return output.withTraceOf(records.get(taken - 1));
    }
}
