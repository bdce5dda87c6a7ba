package io.millrace.node.security.audit;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.time.Instant;
import java.time.ZoneOffset;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class AuditLogTest {
    private static final InetSocketAddress CLIENT = new InetSocketAddress("10.0.0.1", 7);
    private static final int ALLOWANCE = AuditRateLimiter.EVENTS_PER_SOURCE_MAX;

    private final List<String> lines = new ArrayList<>();
    private final List<Runnable> windowEnds = new ArrayList<>();
    private int denials;
    private final AuditLog audit =
            new AuditLog(1, lines::add, () -> denials++, Clock.fixed(Instant.EPOCH, ZoneOffset.UTC), windowEnds::add);

    private void deny(String user) {
        audit.denied(Principal.user(user), CLIENT, Operation.READ, Resource.topic("orders"));
    }

    @Test
    void floodOfOnePrincipalIsCountedAndHidesNoOtherEvent() {
        for (int i = 0; i < ALLOWANCE + 40; i++) {
            deny("mallory");
        }
        deny("bob");
        windowEnds.remove(0).run();
        deny("mallory");

        assertThat(denials).isEqualTo(ALLOWANCE + 42);
        assertThat(lines.subList(ALLOWANCE, lines.size()))
                .satisfiesExactly(
                        line -> assertThat(line).contains("User:bob", "10.0.0.1:7", "READ", "orders", "denied"),
                        line -> assertThat(line).contains("suppressed", "User:mallory", "\"count\":40"),
                        line -> assertThat(line).contains("User:mallory", "denied"));
    }

    @Test
    void failuresFromManyAddressesAreBoundedAndHideNoDenial() {
        for (int i = 0; i < 5_000; i++) {
            audit.authenticationFailed(
                    "x", "password", new InetSocketAddress("10.1." + i / 250 + "." + i % 250, 1), "wrong");
        }
        deny("bob");

        assertThat(lines)
                .hasSize(AuditRateLimiter.SOURCES_MAX + ALLOWANCE + 1)
                .last()
                .asString()
                .contains("User:bob");
    }

    @Test
    void rejectedChangeListsOnlyItsFirstArguments() {
        Map<String, ?> details = Map.of("settings", Collections.nCopies(1_000, "x".repeat(1_000)));
        for (AuditLog.Outcome outcome : List.of(AuditLog.Outcome.FAILURE, AuditLog.Outcome.SUCCESS)) {
            var _ = audit.change(
                    Principal.user("bob"),
                    CLIENT,
                    "alter-topic",
                    Resource.topic("t"),
                    details,
                    outcome,
                    Optional.empty());
        }

        assertThat(lines.get(0)).hasSizeLessThan(6_000).contains("(1000 elements)");
        assertThat(lines.get(1)).hasSizeGreaterThan(1_000_000);
    }

    @Test
    void changesAreNeverDroppedAndClientTextIsBoundedAndEscaped() throws Exception {
        String hostile = "\"}\n{\"event\":\"forged\"" + "x".repeat(10_000);
        for (int i = 0; i < 2 * ALLOWANCE; i++) {
            var _ = audit.change(
                    Principal.user("bob"),
                    CLIENT,
                    "create-topic",
                    Resource.topic(hostile),
                    Map.of("settings", List.of(hostile)),
                    AuditLog.Outcome.FAILURE,
                    Optional.of("INVALID_TOPIC_NAME"));
        }

        assertThat(lines).hasSize(2 * ALLOWANCE);
        assertThat(lines.get(0)).hasLineCount(1).hasSizeLessThan(2_000);
        assertThat(new ObjectMapper().readTree(lines.get(0)).path("event").asText())
                .isEqualTo("change");
    }
}
