package io.millrace.requests.produce;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.coordinator.transaction.TransactionCoordinatorClient;
import io.millrace.node.capacity.PerOwner;
import io.millrace.node.security.quota.RateQuota;
import io.millrace.node.security.quota.StorageQuota;
import io.millrace.requests.metadata.LeaderHints;
import io.millrace.requests.request.AccessControl;
import java.util.concurrent.Executor;
import java.util.function.Supplier;

/**
 * What the admission of a write depends on.
 *
 * @param executor continues the writes that have waited for a schema or for memory
 */
public record WriteServices(
        AccessControl access,
        RateQuota quota,
        StorageQuota storage,
        Supplier<ClusterMetadata> metadata,
        ProduceValidator validator,
        SchemaValidator schemas,
        PerOwner<TransactionCoordinatorClient> transactions,
        LeaderHints leaders,
        Executor executor) {}
