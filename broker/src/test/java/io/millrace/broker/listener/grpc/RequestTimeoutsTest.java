package io.millrace.broker.listener.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import akka.grpc.javadsl.Metadata;
import akka.grpc.javadsl.MetadataBuilder;
import io.millrace.broker.config.SettingsLoader;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class RequestTimeoutsTest {
    private final RequestTimeouts timeouts = new RequestTimeouts(
            SettingsLoader.load(Optional.empty(), Map.of(), Map.of()).clientListener());

    @ParameterizedTest
    @CsvSource({"1H,3600000", "2M,120000", "3S,3000", "4m,4", "5000u,5", "6000000n,6", "99999999H,359999996400000"})
    void allProtocolUnitsAreParsed(String text, long millis) {
        assertThat(RequestTimeouts.parseMillis(text)).contains(millis);
    }

    @ParameterizedTest
    @CsvSource({"5", "S", "5s", "-5S", "123456789S", "5 S"})
    void malformedTimeoutIsIgnored(String text) {
        assertThat(RequestTimeouts.parseMillis(text)).isEmpty();
    }

    @Test
    void timeoutIsSlightlyShorterThanClientDeadline() {
        assertThat(timeouts.timeoutMillis(call("1000m"))).isEqualTo(900);
        assertThat(timeouts.timeoutMillis(call("30S"))).isEqualTo(29_800);
    }

    @Test
    void missingDeadlineUsesDefaultAndLongOneIsCapped() {
        Metadata none = new MetadataBuilder().build();

        assertThat(timeouts.timeoutMillis(none)).isEqualTo(10_000);
        assertThat(timeouts.timeoutMillis(none, 5_000L)).isEqualTo(15_000);
        assertThat(timeouts.timeoutMillis(none, Duration.ofSeconds(30))).isEqualTo(30_000);
        assertThat(timeouts.timeoutMillis(call("10H"))).isEqualTo(120_000);
    }

    private static Metadata call(String timeout) {
        return new MetadataBuilder().addText("grpc-timeout", timeout).build();
    }
}
