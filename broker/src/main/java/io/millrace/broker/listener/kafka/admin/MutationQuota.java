package io.millrace.broker.listener.kafka.admin;

import io.millrace.broker.listener.kafka.admin.EntryError.Refusal;
import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.errors.ApiException;
import io.millrace.node.security.quota.Quotas;
import io.millrace.protocol.security.Principal;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Supplier;

/**
 * The application of {@code controller_mutation_rate} to the entries of one request (KIP-599).
 *
 * @param strictVersion the first version of the API that has THROTTLING_QUOTA_EXCEEDED. An older request is never
 *     refused, and only delays the connection's next request.
 */
record MutationQuota(Quotas quotas, KafkaRequest request, int strictVersion) {
    /** Charges the partitions and makes the change. A change that has certainly failed is refunded. */
    <T> CompletionStage<T> run(int partitions, Supplier<CompletionStage<T>> change) {
        if (partitions <= 0) {
            return change.get();
        }
        Principal principal = request.context().principal();
        boolean strict = request.version() >= strictVersion;
        long waitMillis = quotas.chargePartitions(principal, request.clientId(), partitions, strict);
        if (strict && waitMillis > 0) {
            request.throttle(waitMillis);
            throw new Refusal(
                    Errors.THROTTLING_QUOTA_EXCEEDED,
                    "The quota controller_mutation_rate is exceeded. Retry in " + waitMillis + " ms.");
        }
        return CompletableFuture.completedFuture(change)
                .thenCompose(Supplier::get)
                .whenComplete((done, thrown) -> {
                    if (thrown != null
                            && ApiException.unwrap(thrown) instanceof ApiException failure
                            && KafkaErrors.of(failure.error()) != Errors.REQUEST_TIMED_OUT) {
                        var _ = quotas.chargePartitions(principal, request.clientId(), -partitions, false);
                    } else {
                        request.throttle(waitMillis);
                    }
                });
    }
}
