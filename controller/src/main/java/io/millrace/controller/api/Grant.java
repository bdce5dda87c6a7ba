package io.millrace.controller.api;

import io.millrace.errors.ApiError;
import io.millrace.errors.SecurityError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.util.List;

/**
 * The rights with which a broker has accepted a client's request. The controller checks them again, because that
 * broker's metadata may have been stale.
 *
 * @param host the client's IP address
 * @param byPassword whether the principal is a stored user, which must still exist
 * @param operations the rights needed on the resource; empty for a super user of the broker's configuration
 */
public record Grant(
        Principal principal, String host, boolean byPassword, List<Operation> operations, Resource resource) {
    public Grant {
        operations = List.copyOf(operations);
    }

    /** Returns the error for a client that has lost one of these rights, or no longer exists. */
    public ApiError notAuthorized() {
        Operation operation = operations.isEmpty() ? Operation.ALL : operations.get(0);
        return new SecurityError.NotAuthorized(operation.name(), resource.type().name(), resource.name());
    }
}
