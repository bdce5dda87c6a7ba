package io.millrace.requests.metrics;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.ShareCoordinator;
import io.millrace.coordinator.share.ShareCoordinatorClient;
import io.millrace.node.capacity.Owner;
import io.millrace.requests.backlog.BacklogReader;
import java.util.EnumSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;
import java.util.function.Supplier;

/**
 * The source of the samples of this broker's share groups. It measures a group in the same way as a description does.
 * Thread-safe.
 *
 * @param nowMillis the gateway's clock
 * @param executor runs work that must not block a router's thread
 */
public record QueueProbe(
        Supplier<ClusterMetadata> metadata,
        ShareCoordinator local,
        ShareCoordinatorClient coordinators,
        BacklogReader backlogs,
        LongSupplier nowMillis,
        Executor executor)
        implements QueueSampler.Source {
    private static final long TIMEOUT_MILLIS = 5_000;

    /** The groups of a standby have no workers, and their primary reports them. */
    @Override
    public NavigableSet<String> groups() {
        NavigableSet<String> names = new TreeSet<>();
        if (metadata.get().role().acceptsWrites()) {
            local.groupNames().forEach(names::add);
        }
        return names;
    }

    @Override
    public CompletionStage<Optional<QueueFigures>> sample(String name) {
        long deadlineMillis = nowMillis.getAsLong() + TIMEOUT_MILLIS;
        return CompletableFuture.completedFuture(name)
                .thenComposeAsync(group -> coordinators.describe(group, deadlineMillis), executor)
                .thenCompose(group -> backlogs.finishExpired(name, group, Owner.NONE, coordinators, deadlineMillis))
                .thenComposeAsync(group -> sample(name, group), executor);
    }

    /** A count that is too low could scale the workers down, so it is not reported. */
    private CompletionStage<Optional<QueueFigures>> sample(String name, ShareReply.Described group) {
        var details = EnumSet.allOf(BacklogReader.Detail.class);
        List<TopicMetadata> topics = backlogs.topicsOf(name, group);
        return backlogs.read(name, group, topics, details, Owner.NONE)
                .thenCombine(
                        backlogs.countOpenDeadLetters(name, group, topics, Owner.NONE),
                        (backlog, deadLetters) -> backlog.description().getCountsAreLowerBounds()
                                ? Optional.empty()
                                : Optional.of(QueueFigures.of(group, backlog, deadLetters)));
    }
}
