package io.millrace.broker.listener.http;

import io.millrace.api.scheduler.SchedulerApi;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import java.util.List;

/** The read-only endpoints about scheduled messages. The cancel action is in {@link JsonActions}. */
final class SchedulerEndpoints {
    private SchedulerEndpoints() {}

    static List<HttpEndpoint> endpoints(SchedulerApi api) {
        return List.of(
                HttpEndpoint.asyncJson("/api/v1/topics/{topic}/scheduled", request -> api.listScheduledMessages(
                                ListScheduledMessagesRequest.newBuilder()
                                        .setTopic(request.parameter(0))
                                        .build(),
                                request.caller())
                        .thenApply(ProtoJson::fields)),
                HttpEndpoint.asyncJson(
                        "/api/v1/scheduled/{message}", request -> api.describe(request.parameter(0), request.caller())
                                .thenApply(ProtoJson::fields)));
    }
}
