package io.millrace.client.internal.producer;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.TestTimers;
import io.millrace.client.common.FailureReason;
import io.millrace.client.common.MillraceException;
import io.millrace.client.common.RetryPolicy;
import java.time.Duration;
import java.util.Map;
import java.util.Random;
import java.util.function.Predicate;
import org.junit.jupiter.api.Test;

class AwaitedTopicTest {
    private final MillraceException unknown = new MillraceException(FailureReason.UNKNOWN_TOPIC, "no", Map.of());

    @Test
    void waitingSendKeepsWaitingAfterAnotherPartitionIsWritten() {
        try (TestTimers timers = new TestTimers()) {
            AwaitedTopic topic =
                    new AwaitedTopic("late", Duration.ofSeconds(60), RetryPolicy.DEFAULT, timers, new Random(1));
            Predicate<MillraceException> ofEarlier = topic.notYet();
            topic.written();
            assertThat(ofEarlier).accepts(unknown);
            assertThat(topic.notYet()).rejects(unknown);
            timers.pass(Duration.ofSeconds(60));
            assertThat(ofEarlier).rejects(unknown);
        }
    }
}
