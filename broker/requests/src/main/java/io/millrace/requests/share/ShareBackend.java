package io.millrace.requests.share;

import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.node.security.quota.RateQuota;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.group.GroupRequestValidator;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.metadata.TopicLookup;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.request.RequestTimeouts;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/**
 * The dependencies that all operations of work queues share.
 *
 * @param nowMillis the gateway's clock
 * @param executor runs work that must not block a router's thread
 */
public record ShareBackend(
        AccessControl access,
        TopicLookup topics,
        ShareCoordinatorClient coordinators,
        PartitionReader reader,
        SchemaResolver schemas,
        LeaderHints leaders,
        RateQuota fetchQuota,
        RequestTimeouts timeouts,
        LongSupplier nowMillis,
        Executor executor) {
    /** Returns the client for commands that create state, or that act as a member. */
    ShareCoordinatorClient coordinators(RequestContext caller) {
        return coordinators.as(access.owner(caller));
    }

    /** Returns the end of a call on the gateway's clock, in milliseconds. */
    public long deadline(RequestContext caller) {
        return deadline(caller, 0);
    }

    long deadline(RequestContext caller, long waitMillis) {
        return nowMillis.getAsLong() + timeouts.timeoutMillis(caller, waitMillis);
    }

    /** Authorizes an operation on a group, and then validates the group's name. */
    public void requireGroup(RequestContext caller, Operation operation, String group) {
        access.require(caller, operation, Resource.group(group));
        GroupRequestValidator.checkName("group", group);
    }
}
