package io.millrace.errors;

import static io.millrace.common.net.ClientText.escape;
import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.name;
import static io.millrace.errors.ErrorDescription.quote;

import com.google.rpc.Code;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.v1.ErrorReason;

/** An error of authentication, authorization or user management. */
public sealed interface SecurityError extends ApiError {
    /**
     * The caller may not perform the operation.
     *
     * @param resource the resource's name; empty for the cluster, and if the caller may not learn the name
     */
    @SerialName("not-authorized")
    record NotAuthorized(String operation, String resourceType, String resource) implements SecurityError {
        private static final int NAME_LENGTH_MAX = 256;

        /** Shortens the name, because a request can repeat the error for each of a topic's partitions. */
        public NotAuthorized {
            if (resource.length() > NAME_LENGTH_MAX) {
                resource = resource.substring(0, NAME_LENGTH_MAX - 3) + "...";
            }
        }

        @Override
        public ErrorDescription describe() {
            String name = resource.isEmpty() ? "" : " " + quote(resource);
            return error(
                            Code.PERMISSION_DENIED,
                            ErrorReason.NOT_AUTHORIZED,
                            "operation " + operation + " is not authorized on resource " + resourceType + name)
                    .with("operation", operation)
                    .with("resource_type", resourceType)
                    .with("resource", escape(resource));
        }

        @Override
        public ErrorReason reason() {
            return ErrorReason.NOT_AUTHORIZED;
        }
    }

    /**
     * The credentials are missing or invalid.
     *
     * @param problem must not contain a secret or reveal whether a user exists
     */
    @SerialName("not-authenticated")
    record NotAuthenticated(String problem) implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(Code.UNAUTHENTICATED, ErrorReason.NOT_AUTHENTICATED, "authentication failed: " + problem);
        }
    }

    /** The credentials of an open stream or connection are no longer valid. */
    @SerialName("session-expired")
    record SessionExpired(String problem) implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAUTHENTICATED,
                            ErrorReason.SESSION_EXPIRED,
                            "the session has expired: " + problem + "; reconnect with current credentials")
                    .retry(RetryClass.WITH_NEW_SESSION);
        }
    }

    /** The broker cannot check credentials now. */
    @SerialName("authentication-unavailable")
    record AuthenticationUnavailable(String problem) implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.UNAVAILABLE,
                            ErrorReason.AUTHENTICATION_UNAVAILABLE,
                            "the broker cannot check credentials now: " + problem)
                    .with("problem", problem)
                    .retry(RetryClass.AFTER_STARTUP);
        }
    }

    @SerialName("security-disabled")
    record SecurityDisabled() implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(
                    Code.FAILED_PRECONDITION,
                    ErrorReason.SECURITY_DISABLED,
                    "users and ACLs are unavailable because security is disabled; set millrace.security.enabled");
        }
    }

    @SerialName("unknown-user")
    record UnknownUser(String user) implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(Code.NOT_FOUND, ErrorReason.UNKNOWN_USER, "there is no user " + quote(user))
                    .with("user", escape(user));
        }
    }

    @SerialName("user-already-exists")
    record UserAlreadyExists(String user) implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.USER_ALREADY_EXISTS,
                            "user " + quote(user) + " already exists")
                    .with("user", escape(user));
        }
    }

    @SerialName("last-super-user")
    record LastSuperUser(String user) implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.LAST_SUPER_USER,
                            "user " + quote(user) + " is the last super user; make another user a super user first")
                    .with("user", escape(user));
        }
    }

    /** The caller may change users, but not a super user. */
    @SerialName("super-user-required")
    record SuperUserRequired() implements SecurityError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.PERMISSION_DENIED,
                            ErrorReason.NOT_AUTHORIZED,
                            "only a super user may create, alter or delete a super user")
                    .with("operation", "ALTER")
                    .with("resource_type", "CLUSTER")
                    .with("resource", "");
        }
    }
}
