package io.millrace.requests.share;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.schema.SchemaResolver;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.coordinator.transfer.PartitionReader;
import io.millrace.coordinator.transfer.TargetRules;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.routing.RequestListener;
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
import java.util.function.Function;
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
        PerOwner<ShareCoordinatorClient> coordinators,
        PerOwner<PartitionReader> reader,
        SchemaResolver schemas,
        Function<TopicMetadata, TargetRules> targetRules,
        LeaderHints leaders,
        RateQuota fetchQuota,
        RequestTimeouts timeouts,
        LongSupplier nowMillis,
        Executor executor,
        RequestListener metrics) {
    public ShareCoordinatorClient coordinators(RequestContext caller) {
        return coordinators.as(access.owner(caller));
    }

    /** Returns the client for a change, and throws {@code NOT_PRIMARY} in a read-only cluster. */
    ShareCoordinatorClient writer(RequestContext caller) {
        access.requireWritable(caller);
        return coordinators(caller);
    }

    public PartitionReader reader(RequestContext caller) {
        return reader.as(access.owner(caller));
    }

    ShareBackend with(PerOwner<ShareCoordinatorClient> client) {
        return new ShareBackend(
                access,
                topics,
                client,
                reader,
                schemas,
                targetRules,
                leaders,
                fetchQuota,
                timeouts,
                nowMillis,
                executor,
                metrics);
    }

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
