package io.millrace.connectors;

import akka.Done;
import akka.NotUsed;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Keep;
import akka.stream.javadsl.Sink;
import io.millrace.client.common.MillraceException;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryRules;
import java.time.Duration;
import java.util.concurrent.CompletionStage;

/**
 * The stages that commit offsets in batches. The offsets of a partition must arrive in order, so do not use
 * {@code mapAsyncUnordered} before them.
 *
 * <p>A source also commits the waiting offsets when it releases a partition or closes. Offsets that arrive after that
 * are skipped, and their records are delivered again. A commit waits for the end of an outage, unless the source has
 * been stopped. Any other failed commit fails the stream.
 */
public final class Committer {
    private Committer() {}

    /** Commits after 1,000 offsets or one second, and when the stream completes. */
    public static Sink<CommittableOffset, CompletionStage<Done>> sink() {
        return flow(1_000, Duration.ofSeconds(1)).toMat(Sink.ignore(), Keep.right());
    }

    /**
     * Acknowledges the messages of a queue source. If an outage or an expired lease prevents that, the message is
     * delivered again, and the stream continues. Only an access error fails it.
     */
    public static <K, V> Sink<LeasedMessage<K, V>, CompletionStage<Done>> ackSink() {
        return Flow.<LeasedMessage<K, V>>create()
                .mapAsyncUnordered(
                        1_000,
                        message -> message.ack().exceptionally(thrown -> {
                            MillraceException failure = Futures.unwrap(thrown);
                            if (RetryRules.isAccessDenied(failure)) {
                                throw failure;
                            }
                            return Done.done(); // The consumer has logged the failure.
                        }))
                .toMat(Sink.ignore(), Keep.right());
    }

    /** Commits after {@code batchMax} offsets or the interval, and emits one element for each commit. */
    public static Flow<CommittableOffset, Done, NotUsed> flow(int batchMax, Duration interval) {
        return Flow.of(CommittableOffset.class)
                .map(offset -> {
                    offset.progress.processed.accumulate(offset.next);
                    return offset.progress;
                })
                .groupedWithin(batchMax, interval)
                .mapAsync(1, batch -> PartitionProgress.commit(batch.stream()));
    }
}
