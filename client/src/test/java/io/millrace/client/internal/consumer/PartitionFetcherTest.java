package io.millrace.client.internal.consumer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.ClientFixture;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.consumer.ConsumerSettings;
import java.util.OptionalLong;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

class PartitionFetcherTest {
    private final ClientFixture fixture = new ClientFixture();
    private final CompletableFuture<OptionalLong> positionAtTruncation = new CompletableFuture<>();

    /** Starts at offset 10 of an empty partition. */
    private final PartitionFetcher fetcher = new PartitionFetcher(
            new StartPosition.At(10),
            ConsumerSettings.DEFAULT,
            (DefaultPartitionReader) fixture.readerOfNewTopic("orders"),
            RetryPolicy.DEFAULT,
            fixture.timers(),
            new Random(1),
            new RecordingContext());

    @AfterEach
    void close() {
        fetcher.close();
        fixture.close();
    }

    /** Otherwise, another thread could commit the lower position without allowing a rewind, which has no effect. */
    @Test
    void truncationIsReportedBeforeTheNewPositionIsVisible() {
        fetcher.maybeFetch();

        assertThat(positionAtTruncation.join()).isEmpty();
        assertThat(fetcher.position()).hasValue(0);
    }

    private final class RecordingContext implements PartitionFetcher.Context {
        @Override
        public void onChange() {}

        @Override
        public void onLogTruncated(long offset) {
            positionAtTruncation.complete(fetcher.position());
        }

        @Override
        public boolean isAssignedByGroup() {
            return false;
        }

        @Override
        public void onRetry(MillraceException error) {}

        @Override
        public int partitions() {
            return 1;
        }
    }
}
