package io.millrace.broker.listener.http;

import com.google.protobuf.Message;
import io.millrace.api.request.RequestContext;
import io.millrace.api.security.SecurityApi;
import io.millrace.protocol.v1.GetIdentityRequest;
import io.millrace.protocol.v1.ListAclsRequest;
import io.millrace.protocol.v1.ListQuotasRequest;
import io.millrace.protocol.v1.ListUsersRequest;
import java.util.List;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;

/** The read-only endpoints about users, ACL rules and quotas. The changes are in {@link JsonActions}. */
final class SecurityEndpoints {
    private SecurityEndpoints() {}

    static List<HttpEndpoint> endpoints(SecurityApi api) {
        return List.of(
                get("/api/v1/identity", GetIdentityRequest.getDefaultInstance(), api::getIdentity),
                get("/api/v1/users", ListUsersRequest.getDefaultInstance(), api::listUsers),
                get("/api/v1/acls", ListAclsRequest.getDefaultInstance(), api::listAcls),
                get("/api/v1/quotas", ListQuotasRequest.getDefaultInstance(), api::listQuotas));
    }

    private static <Q extends Message> HttpEndpoint get(
            String path, Q empty, BiFunction<Q, RequestContext, CompletionStage<? extends Message>> call) {
        return HttpEndpoint.asyncJson(
                path, request -> call.apply(empty, request.caller()).thenApply(ProtoJson::fields));
    }
}
