package io.millrace.broker.listener.http;

import static org.assertj.core.api.Assertions.assertThat;

import akka.http.javadsl.model.HttpEntity;
import io.millrace.broker.OpenApi;
import io.millrace.controller.api.ControllerReply;
import io.millrace.controller.metadata.ReassignmentCause;
import io.millrace.node.routing.ActiveReassignment;
import io.millrace.requests.inspection.Views;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import org.junit.jupiter.api.Test;

class ClusterEndpointsTest {
    private static final ActiveReassignment REASSIGNMENT = new ActiveReassignment(
            "orders", 0, List.of(1, 2), List.of(1, 3), ReassignmentCause.DRAIN, "orders-0 has no leader");

    @Test
    void allReassignmentsAreCountedAndOnlyFirstAreListed() {
        Views.ActiveReassignments shown = Views.ActiveReassignments.of(Collections.nCopies(101, REASSIGNMENT));

        assertThat(shown.count()).isEqualTo(101);
        assertThat(shown.moves()).hasSize(100).containsOnly(REASSIGNMENT);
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
                "balanced",
                "balanced",
                List.of(new ControllerReply.Decision(now, 3, "drain broker 2", "1 move")));
        Views.ControllerPage page = new Views.ControllerPage(
                3, OptionalInt.of(1), Views.ActiveReassignments.of(List.of(REASSIGNMENT)), controller);

        HttpEntity.Strict entity = (HttpEntity.Strict) Json.ok(page).entity();
        HttpEndpoint endpoint = HttpEndpoint.json("/api/v1/controller", Views.ControllerPage.class, request -> page);
        new OpenApi(new OpenApiDocument(List.of(endpoint)).yaml())
                .checkSchema("Views.ControllerPage", entity.getData().utf8String());
    }
}
