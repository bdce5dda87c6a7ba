package io.millrace.connectors;

import akka.Done;
import java.util.concurrent.CompletionStage;

/** The materialized value of a source, which stops it. Thread-safe. */
public interface Control {
    /**
     * Completes the source without waiting. Its consumer stays open until the emitted messages are committed or
     * settled, or until {@link #shutdown}. A transactional source first finishes its current transaction.
     */
    void stop();

    /**
     * Completes the source and closes its consumer. Unfinished messages are delivered again, and a transaction whose
     * commit has not started is aborted.
     *
     * @return {@link #isShutdown}
     */
    CompletionStage<Done> shutdown();

    /** Returns a stage that completes when the consumer is closed, for any reason. It never fails. */
    CompletionStage<Done> isShutdown();
}
