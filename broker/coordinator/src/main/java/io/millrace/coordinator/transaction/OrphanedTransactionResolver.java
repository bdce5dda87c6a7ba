package io.millrace.coordinator.transaction;

import io.millrace.common.net.ClientText;
import io.millrace.coordinator.format.TransactionCommand.Participation;
import io.millrace.coordinator.group.GroupCoordinatorClient;
import io.millrace.coordinator.group.GroupCoordinatorClient.PendingTransaction;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.producer.OpenTransaction;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.BiFunction;
import java.util.function.LongSupplier;
import java.util.function.Predicate;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The periodic check that ends orphaned transactions: those that are open in a partition or group of this broker, but
 * for which no coordinator will send a marker. The protocol creates none. They can result from lost data, such as a
 * coordinator's damaged log or a marker that was not fsynced, and would block consumers for ever.
 *
 * <p>Safety does not depend on timing. The participant is read first, and all coordinators afterwards. A transaction
 * that none of them has in progress is either an orphan or has its marker by now, and then the resolution has no
 * effect. Waiting for a second check only avoids requests about short transactions.
 */
public final class OrphanedTransactionResolver {
    private static final Logger LOG = LoggerFactory.getLogger(OrphanedTransactionResolver.class);
    private static final long TIMEOUT_MILLIS = 30_000;
    /** The limit on the partitions, and on the transactions, of one check. A random selection prevents starvation. */
    private static final int CHECKED_MAX = 500;

    /**
     * An open transaction that may be an orphan.
     *
     * @param resolve takes whether to commit and the deadline, and ends the transaction if it is unchanged
     */
    private record Candidate(Participation participation, BiFunction<Boolean, Long, CompletionStage<?>> resolve) {}

    private final LedPartitions partitions;
    private final Predicate<PartitionKey> isLedLocally;
    private final PartitionGateway gateway;
    private final TransactionCoordinatorClient transactions;
    private final GroupCoordinatorClient groups;
    private final LongSupplier wallMillis;
    private final Runnable onResolved;

    /** Prevents overlapping checks, and publishes the next two fields from one check to the next. */
    private final AtomicBoolean running = new AtomicBoolean();

    private Map<PartitionTarget, Long> previousOffsets = Map.of();
    private Set<PendingTransaction> previousPending = Set.of();

    public OrphanedTransactionResolver(
            LedPartitions partitions,
            Predicate<PartitionKey> isLedLocally,
            PartitionGateway gateway,
            TransactionCoordinatorClient transactions,
            GroupCoordinatorClient groups,
            LongSupplier wallMillis,
            Runnable onResolved) {
        this.partitions = partitions;
        this.isLedLocally = isLedLocally;
        this.gateway = gateway;
        this.transactions = transactions;
        this.groups = groups;
        this.wallMillis = wallMillis;
        this.onResolved = onResolved;
    }

    /** Starts a check, unless one is in progress. Whatever fails is tried again by a later one. Thread-safe. */
    public void check() {
        if (running.compareAndSet(false, true)) {
            var _ = CompletableFuture.completedFuture(gateway.nowMillis() + TIMEOUT_MILLIS)
                    .thenCompose(deadline -> findCandidates(deadline).thenCompose(found -> resolve(found, deadline)))
                    .whenComplete((done, thrown) -> {
                        running.set(false);
                        if (thrown != null) {
                            LOG.debug("The check for orphaned transactions did not complete", thrown);
                        }
                    });
        }
    }

    private CompletionStage<List<Candidate>> findCandidates(long deadline) {
        Map<PartitionTarget, Long> offsets = new HashMap<>();
        List<PartitionTarget> stalled = new ArrayList<>();
        partitions.forEach((replica, meter) -> {
            Long offset = meter.oldestTransactionOffset();
            if (offset >= 0) {
                PartitionTarget target = new PartitionTarget(replica.topic(), replica.topicId(), replica.partition());
                offsets.put(target, offset);
                if (offset.equals(previousOffsets.get(target))) {
                    stalled.add(target);
                }
            }
        });
        previousOffsets = offsets;
        CompletionStage<List<Candidate>> all = candidatesInGroups(deadline).exceptionally(thrown -> List.of());
        for (PartitionTarget target : sample(stalled)) {
            all = all.thenCombine(candidatesIn(target, deadline).exceptionally(thrown -> List.of()), (some, more) -> {
                List<Candidate> both = new ArrayList<>(some);
                both.addAll(more);
                return sample(both);
            });
        }
        return all;
    }

    private CompletionStage<List<Candidate>> candidatesIn(PartitionTarget target, long deadline) {
        return gateway.send(target, new PartitionRequest.DescribeProducers(), deadline)
                .response()
                .thenApply(reply -> ((PartitionReply.Producers) reply)
                        .producers().stream()
                                .filter(producer -> producer.openFirstOffset() >= 0)
                                .map(producer -> new OpenTransaction(
                                        producer.producerId(),
                                        producer.epoch(),
                                        producer.openFirstOffset(),
                                        producer.openLastOffset()))
                                .map(open -> new Candidate(
                                        participation(open.producerId(), Participants.ofPartition(target.key()))
                                                .setEpoch(open.epoch())
                                                .build(),
                                        (commit, until) -> end(target, open, commit, until)))
                                .toList());
    }

    private CompletionStage<?> end(PartitionTarget target, OpenTransaction open, boolean commit, long deadline) {
        return gateway.send(
                        target, new PartitionRequest.ResolveTransaction(open, commit, wallMillis.getAsLong()), deadline)
                .response()
                .thenRun(() -> report(commit, open.producerId(), target + " from offset " + open.firstOffset()));
    }

    private CompletionStage<List<Candidate>> candidatesInGroups(long deadline) {
        return groups.pendingTransactions(isLedLocally, deadline).thenApply(pending -> {
            List<PendingTransaction> stalled =
                    pending.stream().filter(previousPending::contains).toList();
            previousPending = new HashSet<>(pending);
            // A group does not know the epoch, so its orphans are always aborted.
            return sample(stalled).stream()
                    .map(each -> new Candidate(
                            participation(each.producerId(), Participants.ofGroup(each.group()))
                                    .build(),
                            (commit, until) -> abort(each, until)))
                    .toList();
        });
    }

    /** A group ignores a repeated marker silently. The offsets are read again, so that only orphans are reported. */
    private CompletionStage<?> abort(PendingTransaction orphan, long deadline) {
        int coordinator = groups.coordinatorPartition(orphan.group());
        return groups.pendingTransactions(key -> key.partition() == coordinator, deadline)
                .thenCompose(pending -> !pending.contains(orphan)
                        ? CompletableFuture.<Void>completedFuture(null)
                        : groups.endTransaction(
                                        orphan.group(),
                                        orphan.producerId(),
                                        orphan.transactionNumber(),
                                        false,
                                        Owner.NONE,
                                        deadline)
                                .thenRun(() -> report(
                                        false, orphan.producerId(), "group " + ClientText.escape(orphan.group()))));
    }

    private CompletionStage<Void> resolve(List<Candidate> candidates, long deadline) {
        if (candidates.isEmpty()) {
            return CompletableFuture.completedFuture(null);
        }
        return transactions
                .statusesOf(candidates.stream().map(Candidate::participation).toList(), deadline)
                .thenCompose(statuses -> {
                    List<CompletableFuture<?>> ended = new ArrayList<>();
                    for (int i = 0; i < candidates.size(); i++) {
                        boolean commit = statuses.get(i) == Participation.Status.COMMITTED;
                        if (commit || statuses.get(i) == Participation.Status.UNKNOWN) {
                            ended.add(candidates
                                    .get(i)
                                    .resolve()
                                    .apply(commit, deadline)
                                    .toCompletableFuture());
                        }
                    }
                    return CompletableFuture.allOf(ended.toArray(CompletableFuture<?>[]::new));
                });
    }

    private static Participation.Builder participation(long producerId, Participants participant) {
        return Participation.newBuilder().setProducerId(producerId).setParticipants(participant.toMessage());
    }

    private void report(boolean commit, long producerId, String participant) {
        LOG.warn(
                "{} an orphaned transaction of producer {} in {}, because no coordinator had it in progress."
                        + " The transaction may not be atomic; check the logs for lost or damaged data",
                commit ? "Committed" : "Aborted",
                producerId,
                participant);
        onResolved.run();
    }

    private static <T> List<T> sample(List<T> all) {
        if (all.size() <= CHECKED_MAX) {
            return all;
        }
        List<T> shuffled = new ArrayList<>(all);
        Collections.shuffle(shuffled);
        return shuffled.subList(0, CHECKED_MAX);
    }
}
