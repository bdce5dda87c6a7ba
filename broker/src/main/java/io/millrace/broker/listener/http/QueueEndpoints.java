package io.millrace.broker.listener.http;

import io.millrace.api.share.QueueApis;
import io.millrace.api.trace.TraceApi;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.ListShareMessagesRequest;
import java.util.List;

/** The read-only endpoints about share groups. The actions are in {@link JsonActions}. */
final class QueueEndpoints {
    private QueueEndpoints() {}

    static List<HttpEndpoint> endpoints(QueueApis apis, TraceApi traces) {
        return List.of(
                HttpEndpoint.asyncJson("/api/v1/share-groups", request -> apis.admin()
                        .listShareGroups(ListShareGroupsRequest.getDefaultInstance(), request.caller())
                        .thenApply(ProtoJson::fields)),
                HttpEndpoint.asyncJson("/api/v1/share-groups/{group}", request -> apis.admin()
                        .describeShareGroup(
                                DescribeShareGroupRequest.newBuilder()
                                        .setGroup(request.parameter(0))
                                        .build(),
                                request.caller())
                        .thenApply(ProtoJson::fields)),
                HttpEndpoint.asyncJson("/api/v1/share-groups/{group}/messages", request -> traces.listShareMessages(
                                ListShareMessagesRequest.newBuilder()
                                        .setGroup(request.parameter(0))
                                        .setLimit(TraceApi.MESSAGES_MAX)
                                        .build(),
                                request.caller())
                        .thenApply(ProtoJson::fields)));
    }
}
