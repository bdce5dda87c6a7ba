package io.millrace.broker.management;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpEntity;
import io.millrace.broker.OpenApi;
import io.millrace.broker.routing.MoveUnderWay;
import io.millrace.controller.ControllerReply;
import io.millrace.controller.metadata.ReassignmentCause;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class PagesTest {
    private static final MoveUnderWay MOVE = new MoveUnderWay(
            "orders", 0, List.of(1, 2), List.of(1, 3), ReassignmentCause.DRAIN, "orders-0 has no leader");

    @Test
    void allReassignmentsAreCountedAndOnlyFirstAreListed() {
        Pages.MovesUnderWay shown = Pages.MovesUnderWay.of(Collections.nCopies(101, MOVE));

        assertThat(shown.count()).isEqualTo(101);
        assertThat(shown.moves()).hasSize(100).containsOnly(MOVE);
    }

    @Test
    void controllerResponseWithReassignmentsMatchesSpecification() throws Exception {
        Instant now = Instant.parse("2026-12-18T15:00:00Z");
        ControllerReply.Description controller = new ControllerReply.Description(
                1,
                "ACTIVE",
                3,
                Optional.of(now),
                0,
                1,
                1,
                "even enough",
                "even enough",
                List.of(new ControllerReply.Decision(now, 3, "drain broker 2", "1 move")));
        Pages.ControllerPage page =
                new Pages.ControllerPage(3, OptionalInt.of(1), Pages.MovesUnderWay.of(List.of(MOVE)), controller);

        HttpEntity.Strict told = (HttpEntity.Strict) Json.ok(page).entity();
        new OpenApi(description()).checkSchema("Controller", told.getData().utf8String());
    }

    private static String description() throws Exception {
        try (InputStream in = Objects.requireNonNull(Pages.class.getResourceAsStream("/io/millrace/broker/listener/http/openapi.yaml"))) {
            return new String(in.readAllBytes(), StandardCharsets.UTF_8);
        }
    }
}
