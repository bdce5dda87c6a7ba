package io.millrace.requests.produce;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.millrace.errors.ApiException;
import io.millrace.errors.RecordError;
import io.millrace.errors.RequestError;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.security.quota.VirtualQuotas;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.ProduceResponse;
import io.millrace.requests.memory.RequestMemoryPool;
import io.millrace.requests.memory.ResponseMemoryPool;
import io.millrace.requests.request.ConnectionId;
import io.millrace.requests.request.RequestContext;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

class ThrottledWriteTest {
    /** One second's quota. */
    private static final ProduceRequest REQUEST = ProduceRequest.newBuilder()
            .setRecordBatches(ByteString.copyFrom(new byte[997]))
            .build();

    private final VirtualQuotas time = new VirtualQuotas();
    private final WriteContext context = new WriteContext(
            RequestContext.anonymous(ConnectionId.UNKNOWN),
            new PartitionGateway(List.of(), time::nowMillis, () -> 1 << 20, () -> 1 << 20, RequestListener.NONE)
                    .as(Owner.NONE),
            new RequestMemoryPool(() -> 1 << 20),
            new ResponseMemoryPool(() -> 0).open("connection"));
    private final List<Long> writeTimes = new ArrayList<>();

    private CompletableFuture<ProduceResponse> outcome =
            CompletableFuture.completedFuture(ProduceResponse.getDefaultInstance());

    @BeforeEach
    void setQuota() {
        time.setRate(Principal.ANONYMOUS, REQUEST.getSerializedSize());
    }

    private CompletableFuture<ProduceResponse> produce(long timeoutMillis) {
        var throttle = time.quotas().produce().of(Principal.ANONYMOUS, "app");
        return ThrottledWrite.start(throttle, REQUEST, timeoutMillis, context, delayed -> {
                    writeTimes.add(time.nowMillis());
                    return outcome;
                })
                .toCompletableFuture();
    }

    @Test
    void requestWaitsForAtMostHalfOfItsTimeoutAndReportsTheDelay() {
        List<CompletableFuture<ProduceResponse>> responses =
                List.of(produce(5_000), produce(5_000), produce(5_000), produce(5_000));

        assertThatThrownBy(() -> produce(5_000))
                .isInstanceOfSatisfying(
                        ApiException.class,
                        thrown -> assertThat(thrown.error())
                                .isEqualTo(new RequestError.QuotaExceeded("produce_bytes_per_second", 1_000, 2_000)));

        time.advance(10_000);
        assertThat(writeTimes).containsExactly(0L, 1L, 1_001L, 2_001L);
        assertThat(responses)
                .extracting(response -> response.join().getThrottleMillis())
                .containsExactly(0, 1, 1_001, 2_001);
    }

    @Test
    void requestThatOutwaitsALoweredQuotaIsNotWritten() {
        var _ = List.of(produce(5_000), produce(5_000));
        time.advance(1);
        CompletableFuture<ProduceResponse> response = produce(5_000);

        time.setRate(Principal.ANONYMOUS, 10);
        time.advance(2_600);

        assertThat(response).isDone();
        assertThatThrownBy(response::join).hasMessageContaining("QuotaExceeded");
        time.advance(1_000_000);
        assertThat(writeTimes).hasSize(2);
    }

    @Test
    void requestOfAnEndedCallIsNotWritten() {
        var _ = List.of(produce(5_000), produce(5_000));

        context.close();
        time.advance(10_000);

        assertThat(writeTimes).hasSize(1);
    }

    @Test
    void batchThatOvertookItsPredecessorIsNotCharged() {
        outcome =
                CompletableFuture.failedFuture(new RecordError.OutOfOrderSequence("orders", 0, 1, 5, 0).asException());

        var _ = List.of(produce(5_000), produce(5_000), produce(5_000));

        assertThat(writeTimes).containsExactly(0L, 0L, 0L);
    }

    @Test
    void writeUnderANewQuotaDoesNotOvertakeTheQueueOfTheOldOne() {
        var _ = List.of(produce(5_000), produce(5_000), produce(5_000));

        time.setRate(new QuotaEntity("User:ANONYMOUS", "app"), 1_000_000);
        var unusedLater = List.of(produce(5_000), produce(5_000));
        time.advance(2_000);
        assertThat(writeTimes).containsExactly(0L, 1L, 1_001L, 1_001L, 1_001L);

        assertThat(produce(5_000)).isDone();
    }
}
