package io.millrace.client.internal.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.TestTimers;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

class TopicCreationWaitTest {
    private final MillraceException unknown = new MillraceException(ErrorCode.UNKNOWN_TOPIC, "no", Map.of());

    @Test
    void waitingSendKeepsWaitingAfterAnotherPartitionIsWritten() {
        try (TestTimers timers = new TestTimers()) {
            TopicCreationWait topic =
                    new TopicCreationWait("late", Duration.ofSeconds(60), RetryPolicy.DEFAULT, timers, new Random(1));
            Predicate<MillraceException> earlierSend = topic.notYetCreated();
            topic.markWritten();
            assertThat(earlierSend).accepts(unknown);
            assertThat(topic.notYetCreated()).rejects(unknown);
            timers.advance(Duration.ofSeconds(60));
            assertThat(earlierSend).rejects(unknown);
        }
    }
}
