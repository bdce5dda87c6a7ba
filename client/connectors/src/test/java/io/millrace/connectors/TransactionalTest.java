package io.millrace.connectors;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.Done;
import akka.NotUsed;
import akka.stream.KillSwitches;
import akka.stream.SharedKillSwitch;
import akka.stream.javadsl.Flow;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.TypedRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.io.IOException;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import org.junit.jupiter.api.Test;

class TransactionalTest extends StreamTestBase {
    private final Transactional transactions = Transactional.create(SYSTEM, group);
    private final Flow<TypedRecord<String, String>, ProducerRecord, NotUsed> copying = Flow.fromFunction(this::copy);
    private final CompletableFuture<List<ProducerRecord>> gate = new CompletableFuture<>();

    /** Starts a transaction that writes its output and then waits for the gate. */
    private DrainingControl<Done> startAndHold(SharedKillSwitch cancellation) {
        write(0, List.of("a"));
        var running = transactions
                .flow(
                        settings,
                        List.of(input),
                        copying.concat(Source.completionStage(gate).mapConcat(more -> more)))
                .via(cancellation.flow())
                .toMat(Sink.ignore(), DrainingControl::new)
                .run(SYSTEM);
        Await.until("there is output", () -> highWatermark(output) > 0);
        return running;
    }

    private void runUntil(long offset, Flow<TypedRecord<String, String>, ProducerRecord, NotUsed> flow) {
        join(transactions
                .flow(settings, List.of(input), flow)
                .takeWhile(commit -> !commit.offsets().containsValue(offset))
                .run(SYSTEM));
    }

    private void assertAbortedAndRepeatedOnce(Control control) {
        join(control.isShutdown());
        assertThat(read(output)).isEmpty();
        assertThat(committed()).isZero();
        runUntil(1, copying);
        assertThat(read(output)).containsExactly("a");
    }

    @Test
    void flowMayFilterAndReorder() {
        write(0, numbers(0, 2_500));

        runUntil(
                2_500,
                Flow.<TypedRecord<String, String>>create()
                        .filter(record -> record.offset() < 2_000)
                        .mapAsyncUnordered(8, record -> CompletableFuture.supplyAsync(() -> copy(record))));

        assertThat(read(output).stream()
                        .sorted(Comparator.comparing(Integer::valueOf))
                        .toList())
                .isEqualTo(numbers(0, 2_000));
        assertThat(committed()).isEqualTo(2_500);
    }

    /** The batches have grown large when the flow slows down, so only the elapsed time can end one in time. */
    @Test
    void flowThatSlowsDownCommitsWithinAPoll() {
        write(0, numbers(0, 2_000));
        Executor slow = CompletableFuture.delayedExecutor(200, TimeUnit.MILLISECONDS);
        var flow = Flow.<TypedRecord<String, String>>create()
                .mapAsync(
                        1,
                        record -> CompletableFuture.supplyAsync(
                                () -> copy(record), record.offset() < 400 ? Runnable::run : slow));

        var running = new Transactional(SYSTEM, group, TransactionSettings.DEFAULT.withTimeout(Duration.ofSeconds(9)))
                .flow(settings, List.of(input), flow)
                .toMat(Sink.ignore(), DrainingControl::new)
                .run(SYSTEM);

        Await.until("slow records are committed", () -> committed() > 410);
        join(running.drainAndShutdown());
        assertThat(read(output)).isEqualTo(numbers(0, (int) committed()));
    }

    @Test
    void cancellationAbortsTheTransaction() {
        SharedKillSwitch cancellation = KillSwitches.shared("cancel");
        var running = startAndHold(cancellation);

        cancellation.shutdown();

        assertAbortedAndRepeatedOnce(running.control());
    }

    @Test
    void failureAbortsTheTransaction() {
        var running = startAndHold(KillSwitches.shared("unused"));

        gate.completeExceptionally(new IOException("planted"));

        assertThatThrownBy(() -> join(running.streamCompletion())).hasCauseInstanceOf(IOException.class);
        assertAbortedAndRepeatedOnce(running.control());
    }

    @Test
    void refusedRecordAbortsTheTransaction() {
        var running = startAndHold(KillSwitches.shared("unused"));

        gate.complete(List.of(ProducerRecord.of(output, Bytes.wrap(new byte[20 << 20]))));

        assertThatThrownBy(() -> join(running.drainAndShutdown())).hasCauseInstanceOf(MillraceException.class);
        assertAbortedAndRepeatedOnce(running.control());
    }

    @Test
    void drainingFinishesTheTransaction() {
        var drained = startAndHold(KillSwitches.shared("unused")).drainAndShutdown();

        gate.complete(List.of());
        join(drained);

        assertThat(read(output)).containsExactly("a");
        assertThat(committed()).isEqualTo(1);
    }

    @Test
    void hangingFlowFailsAfterTheTransactionTimeout() {
        write(0, List.of("a"));
        var impatient =
                new Transactional(SYSTEM, group, TransactionSettings.DEFAULT.withTimeout(Duration.ofSeconds(1)));

        var running = impatient
                .flow(settings, List.of(input), copying.concat(Source.never()))
                .toMat(Sink.ignore(), DrainingControl::new)
                .run(SYSTEM);

        // On a slow machine, the coordinator's timeout can come first.
        assertThatThrownBy(() -> join(running.streamCompletion()))
                .cause()
                .isInstanceOfAny(TimeoutException.class, MillraceException.class);
        assertAbortedAndRepeatedOnce(running.control());
    }
}
