package io.millrace.requests.admin;

import io.millrace.errors.ApiException;
import io.millrace.errors.TopicError;
import io.millrace.node.capacity.Capacity;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.BiFunction;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;

/**
 * The creation of topics on first use, if the setting {@code auto-create-topics} is on. Concurrent attempts for one
 * topic share a single request to the controller. Thread-safe.
 */
final class TopicAutoCreator {
    static final int IN_PROGRESS_MAX = 64;

    final Capacity creations = new Capacity("automatic_topic_creations", IN_PROGRESS_MAX);

    private final AccessControl access;
    private final BooleanSupplier isEnabled;
    private final BiFunction<String, RequestContext, CompletionStage<?>> create;
    private final Map<String, CompletableFuture<Boolean>> inProgress = new HashMap<>();

    /** @param create creates a topic with the defaults, without checking access */
    TopicAutoCreator(
            AccessControl access,
            BooleanSupplier isEnabled,
            BiFunction<String, RequestContext, CompletionStage<?>> create) {
        this.access = access;
        this.isEnabled = isEnabled;
        this.create = create;
    }

    /** See {@link AdminApi#autoCreate}. */
    CompletionStage<Boolean> autoCreate(String topic, RequestContext context) {
        if (!isEnabled.getAsBoolean() || TopicName.isInternal(topic)) {
            return CompletableFuture.completedFuture(false);
        }
        Resource resource = Resource.topic(topic);
        access.require(context, Operation.CREATE, resource);
        CompletableFuture<Boolean> attempt = new CompletableFuture<>();
        synchronized (inProgress) {
            CompletableFuture<Boolean> earlier = inProgress.get(topic);
            if (earlier != null) {
                return earlier.copy();
            }
            Owner owner = access.owner(context);
            creations.acquire(owner, 1);
            var _ = attempt.whenComplete((created, thrown) -> creations.add(owner, -1));
            inProgress.put(topic, attempt);
        }
        try {
            var _ = access.audited(
                            context,
                            resource,
                            "create-topic",
                            Map.of("automatic", true),
                            () -> create.apply(topic, context).thenApply(created -> true))
                    .whenComplete((created, thrown) -> finish(topic, attempt, thrown));
        } catch (RuntimeException e) {
            finish(topic, attempt, e);
        }
        return attempt.copy();
    }

    private void finish(String topic, CompletableFuture<Boolean> attempt, @Nullable Throwable thrown) {
        synchronized (inProgress) {
            inProgress.remove(topic);
        }
        if (thrown == null
                || (ApiException.unwrap(thrown) instanceof ApiException e
                        && e.error() instanceof TopicError.TopicAlreadyExists)) {
            attempt.complete(true);
        } else {
            attempt.completeExceptionally(thrown);
        }
    }
}
