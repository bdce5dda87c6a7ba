package io.millrace.requests.fetch;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.security.quota.VirtualQuotas;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.protocol.security.Principal;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ThrottledReadTest {
    private static final int RATE = 100_000;
    private static final int BATCH_BYTES = 50_000;

    private record Response(long bytes, int throttleMillis) {}

    private final VirtualQuotas time = new VirtualQuotas();
    private final PartitionGateway gateway =
            new PartitionGateway(List.of(), time::nowMillis, () -> 0, () -> 0, RequestListener.NONE).as(Owner.NONE);
    private final ReadContext context = new ReadContext(
            RequestContext.anonymous(ConnectionId.UNKNOWN),
            gateway,
            new ReadableEnds(gateway),
            new LocalLeaders(new LedPartitions(), 1),
            time.quotas().fetch(),
            new ResponseMemoryPool(() -> 0).open("connection"),
            false,
            Runnable::run);

    /** The size of the batch that each read returns, once it has been written. */
    private CompletableFuture<Integer> batch = CompletableFuture.completedFuture(BATCH_BYTES);

    private int reads;
    private int discards;

    private final ThrottledRead.Reader<Response> reader = new ThrottledRead.Reader<>() {
        @Override
        public CompletionStage<Response> read(ReadLimits limits) {
            if (!limits.allowsRecords()) {
                return CompletableFuture.completedFuture(new Response(0, 0));
            }
            reads++;
            return batch.thenApply(bytes -> new Response(bytes, 0));
        }

        @Override
        public long sizeBytes(Response response) {
            return response.bytes();
        }

        @Override
        public void discard() {
            discards++;
        }

        @Override
        public Response withThrottleMillis(Response response, int millis) {
            return new Response(response.bytes(), millis);
        }
    };

    /** Starts reads that ask for a single byte, and wait for the quota for up to a minute. */
    private List<CompletableFuture<Response>> start(int count) {
        return Stream.generate(() -> new ThrottledRead<>(
                                context, reader, new ReadLimits(1, 1, 60_000), 1_000, time.nowMillis() + 60_000)
                        .start()
                        .toCompletableFuture())
                .limit(count)
                .toList();
    }

    private static long deliveredBytes(List<CompletableFuture<Response>> responses) {
        return responses.stream()
                .mapToLong(response -> response.getNow(new Response(0, 0)).bytes())
                .sum();
    }

    @Test
    void rateHoldsWhenManyReadsWaitForTheSameBatch() {
        batch = new CompletableFuture<>();
        List<CompletableFuture<Response>> responses = start(1_000);
        time.setRate(Principal.ANONYMOUS, RATE); // also applies to the reads in flight

        batch.complete(BATCH_BYTES);
        assertThat(deliveredBytes(responses)).isEqualTo(RATE);
        assertThat(discards).isEqualTo(998);

        time.advance(10_000);
        assertThat(deliveredBytes(responses)).isEqualTo(11L * RATE);
        assertThat(discards).isEqualTo(998);
    }

    @Test
    void queueDoesNotStartAllReadsAtOnce() {
        time.setRate(Principal.ANONYMOUS, RATE);
        var _ = start(2);
        batch = new CompletableFuture<>();
        List<CompletableFuture<Response>> responses = start(1_000);

        time.advance(500);
        assertThat(reads).isEqualTo(3);

        batch.complete(0); // reads that find nothing cost nothing
        time.advance(1);
        assertThat(responses).allMatch(CompletableFuture::isDone);
    }

    @Test
    void readThatCannotWaitLongEnoughReturnsNoRecordsAndTheDelay() {
        time.setRate(Principal.ANONYMOUS, 100);
        List<CompletableFuture<Response>> responses = start(2);

        time.advance(61_000);

        assertThat(responses.get(0)).isCompletedWithValue(new Response(BATCH_BYTES, 0));
        assertThat(responses.get(1)).isCompletedWithValue(new Response(0, 60_050));
    }

    @Test
    void failedReadIsNotCharged() {
        time.setRate(Principal.ANONYMOUS, RATE);
        var _ = start(2);
        batch = CompletableFuture.failedFuture(new IllegalStateException("no leader"));
        List<CompletableFuture<Response>> responses = start(10);

        time.advance(2);

        assertThat(responses).allMatch(CompletableFuture::isCompletedExceptionally);
    }
}
