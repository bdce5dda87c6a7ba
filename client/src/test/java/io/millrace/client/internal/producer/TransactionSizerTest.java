package io.millrace.client.internal.producer;

import static org.assertj.core.api.Assertions.assertThat;

import java.time.Duration;
import org.junit.jupiter.api.Test;

class TransactionSizerTest {
    private static final Duration TIMEOUT = Duration.ofSeconds(60);

    @Test
    void suddenSlowdownAbortsAtMostOneTransaction() {
        for (int fastRecords = 0; fastRecords < 3_000; fastRecords += 7) {
            TransactionSizer sizer = new TransactionSizer(1_000, TIMEOUT);
            int aborts = 0;
            for (int offset = 0; offset < 5_000; ) {
                int batch = sizer.records();
                Duration elapsed =
                        Duration.ofMillis(200L * Math.max(0, offset + batch - Math.max(offset, fastRecords)));
                if (elapsed.compareTo(TIMEOUT) > 0) {
                    assertThat(++aborts)
                            .as("aborts after %d fast records", fastRecords)
                            .isOne();
                    sizer.onAborted(batch);
                } else {
                    sizer.onProcessed(batch, elapsed.toNanos());
                    offset += batch;
                }
            }
            assertThat(sizer.records()).isEqualTo(50);
        }
    }
}
