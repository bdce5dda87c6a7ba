package io.millrace.requests.request;

import io.millrace.common.dispatch.Tenant;
import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.protocol.security.Principal;
import java.util.OptionalLong;

/**
 * The caller of an API operation. A listener creates one for each request or stream.
 *
 * @param timeoutMillis the caller's deadline in milliseconds from the start of the operation, or empty if it has none;
 *     {@link RequestTimeouts} applies the broker's default and limit
 * @param clientId the unescaped id from a Kafka request's header, or empty; the client chooses it freely
 * @param roleVersion the version of the cluster's role that a standby's copier claims to hold, or 0
 * @param grpcClientId the id from a gRPC call's header, or empty. It only describes members. It selects no quota.
 */
public record RequestContext(
        Session session,
        ConnectionId connection,
        OptionalLong timeoutMillis,
        String clientId,
        long roleVersion,
        String grpcClientId) {

    /** Returns the context of an unauthenticated caller without a deadline. */
    public static RequestContext anonymous(ConnectionId connection) {
        return of(Session.ANONYMOUS, connection);
    }

    /** Returns the context of a caller without a deadline. */
    public static RequestContext of(Session session, ConnectionId connection) {
        return new RequestContext(session, connection, OptionalLong.empty(), "", 0, "");
    }

    public Principal principal() {
        return session.principal();
    }

    /** Returns the caller's IP address. */
    public String host() {
        return connection.remoteAddress().getAddress().getHostAddress();
    }

    /** Returns the name of the listener whose addresses the caller must be given. */
    public String listener() {
        return connection.listener();
    }

    /** Returns the caller's tenant: its principal, its address until it has one, or its connection without security. */
    public Tenant tenant(Authenticator authenticator) {
        if (!authenticator.isEnabled()) {
            return new Tenant(connection.key());
        }
        return new Tenant(
                session.equals(Session.ANONYMOUS)
                        ? connection.remoteAddress().getHostString()
                        : principal().toString());
    }

    public RequestContext withTimeoutMillis(long millis) {
        return new RequestContext(session, connection, OptionalLong.of(millis), clientId, roleVersion, grpcClientId);
    }

    public RequestContext withClientId(String id) {
        return id.equals(clientId)
                ? this
                : new RequestContext(session, connection, timeoutMillis, id, roleVersion, grpcClientId);
    }

    public RequestContext withRoleVersion(long version) {
        return new RequestContext(session, connection, timeoutMillis, clientId, version, grpcClientId);
    }

    public RequestContext withGrpcClientId(String id) {
        return new RequestContext(session, connection, timeoutMillis, clientId, roleVersion, id);
    }
}
