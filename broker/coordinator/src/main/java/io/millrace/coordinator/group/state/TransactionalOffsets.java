package io.millrace.coordinator.group.state;

import static io.millrace.coordinator.group.state.GroupMessages.partitionOf;
import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.format.StoredLastMarker;
import io.millrace.coordinator.format.StoredPendingOffset;
import io.millrace.errors.ApiError;
import io.millrace.errors.TransactionError;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.Set;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The offsets that transactions commit (KIP-447). They are pending, and invisible, until the marker arrives.
 *
 * <p>A group accepts offsets and markers only with a higher transaction number than the producer's last marker. Delayed
 * offsets therefore cannot stay pending for ever or join the next transaction. As in Kafka, the offset that was written
 * last wins, in whichever order the transactions end.
 *
 * <p>A marker cannot be refused, so an owner that has used up its share loses its own oldest ones. If delayed offsets arrive after
 * that, they stay pending until the producer's next marker or the check for orphaned transactions discards them.
 */
final class TransactionalOffsets {
    /** How long a marker is remembered: much longer than any request is in flight. */
    static final long MARKER_RETENTION_MILLIS = 24 * 3_600_000L;

    /** A marker commits its offsets in one write, which must fit into a replication message. */
    private static final int PENDING_BYTES_PER_GROUP_MAX = 3 << 20;

    private static final int LISTED_MAX = 2_000;
    private static final int RECORD_OVERHEAD_BYTES = 64;

    private record Producer(String group, long id) implements Comparable<Producer> {
        @Override
        public int compareTo(Producer other) {
            int order = Long.compare(id, other.id);
            return order != 0 ? order : group.compareTo(other.group);
        }
    }

    private record Remembered(long deadlineMillis, Owner owner) {}

    private final GroupTable table;
    /** The remembered markers, in the order in which they expire. */
    private final Map<Producer, Remembered> markers = new LinkedHashMap<>();

    /** The markers of each owner, oldest first. */
    private final Map<Owner, Set<Producer>> markersByOwner = new LinkedHashMap<>();

    private final long wallOffsetMillis;

    TransactionalOffsets(GroupTable table, long nowMillis, long wallMillis) {
        this.table = table;
        this.wallOffsetMillis = wallMillis - nowMillis;
        List<Map.Entry<Producer, Long>> ages = new ArrayList<>();
        for (GroupTransactions known : table.transactions()) {
            for (StoredLastMarker marker : known.markers()) {
                long age = marker.getWrittenMillis() == 0 ? 0 : wallMillis - marker.getWrittenMillis();
                ages.add(Map.entry(new Producer(known.group, marker.getProducerId()), age));
            }
        }
        // The clock may have jumped, so every marker is kept for a part of the period.
        ages.sort(Map.Entry.<Producer, Long>comparingByValue().reversed());
        ages.forEach(it -> remember(
                it.getKey(), nowMillis - Math.max(0, Math.min(it.getValue(), MARKER_RETENTION_MILLIS / 24 * 23))));
    }

    /** Returns why the transaction cannot take these offsets, or empty if it can. */
    Optional<ApiError> check(GroupCommand.TransactionalCommit request) {
        String group = request.getCommit().getGroup();
        GroupTransactions known = table.transactions(group);
        long number = request.getTransactionNumber();
        if (number <= known.lastMarker(request.getProducerId())
                || known.pendingOf(request.getProducerId()).stream()
                        .anyMatch(own -> own.getTransactionNumber() > number)) {
            return Optional.of(new TransactionError.InvalidTransactionState(
                    "", "the transaction ended before its offsets reached the group coordinator"));
        }
        int overheadBytes = RECORD_OVERHEAD_BYTES + group.getBytes(UTF_8).length;
        long bytes = Stream.concat(
                        known.pending().stream().map(StoredPendingOffset::getOffset),
                        request.getCommit().getOffsetsList().stream().map(GroupCommand.PartitionOffset::getStored))
                .mapToLong(offset -> (long) overheadBytes + offset.getMetadata().getBytes(UTF_8).length)
                .sum();
        return bytes > PENDING_BYTES_PER_GROUP_MAX
                ? Optional.of(new TransactionError.TransactionLimitReached(
                        "bytes of pending offsets in a group", PENDING_BYTES_PER_GROUP_MAX))
                : Optional.empty();
    }

    /** Adds offsets that have passed {@link #check}. Each outcome has the offset that a commit will leave. */
    GroupReply add(GroupCommand.TransactionalCommit request, DecisionBuilder decision) {
        String group = request.getCommit().getGroup();
        GroupReply.OffsetsCommitted.Builder committed = GroupReply.OffsetsCommitted.newBuilder();
        for (GroupCommand.PartitionOffset offset : request.getCommit().getOffsetsList()) {
            PartitionKey partition = partitionOf(offset.getStored());
            long current = table.group(group)
                    .map(known -> known.offsets().get(partition))
                    .map(OffsetAndMetadata::offset)
                    .orElse(-1L);
            long sequence = 0;
            for (StoredPendingOffset earlier : table.transactions(group).pendingFor(partition)) {
                sequence = Math.max(sequence, earlier.getSequence() + 1);
                if (earlier.getProducerId() == request.getProducerId()
                        && earlier.getTransactionNumber() == request.getTransactionNumber()) {
                    current = earlier.getOffset().getOffset();
                }
            }
            if (request.getCommit().getAllowRewind() || offset.getStored().getOffset() >= current) {
                current = offset.getStored().getOffset();
                var pending = StoredPendingOffset.newBuilder()
                        .setProducerId(request.getProducerId())
                        .setTransactionNumber(request.getTransactionNumber())
                        .setOffset(offset.getStored())
                        .setSequence(sequence);
                decision.emit(GroupRecords.pendingOffset(group, pending.build()));
            }
            committed.addOutcomesBuilder().setOffset(current);
        }
        return GroupReply.newBuilder().setOffsetsCommitted(committed).build();
    }

    /** Applies a marker. It does not create the group. */
    void end(GroupCommand.EndTransaction end, DecisionBuilder decision) {
        String group = end.getGroup();
        if (end.getTransactionNumber() <= table.transactions(group).lastMarker(end.getProducerId())) {
            return;
        }
        for (StoredPendingOffset own : table.transactions(group).pendingOf(end.getProducerId())) {
            if (end.getCommit() && own.getTransactionNumber() == end.getTransactionNumber()) {
                discard(
                        group,
                        partitionOf(own.getOffset()),
                        other -> other.getSequence() < own.getSequence(),
                        decision);
                decision.emit(GroupRecords.offset(group, own.getOffset()));
            }
        }
        StoredLastMarker marker = StoredLastMarker.newBuilder()
                .setProducerId(end.getProducerId())
                .setTransactionNumber(end.getTransactionNumber())
                .setWrittenMillis(decision.nowMillis + wallOffsetMillis)
                .setAccount(end.getAccount())
                .build();
        decision.emit(GroupRecords.marker(group, marker));
        // Shares the table's copy of the name.
        remember(new Producer(table.transactions(group).group, end.getProducerId()), decision.nowMillis);
        evict(Owner.ofAccount(marker.getAccount()), decision);
        expire(decision);
    }

    /** Discards the selected pending offsets of a partition, because a later write replaces them. */
    void discard(
            String group, PartitionKey partition, Predicate<StoredPendingOffset> selected, DecisionBuilder decision) {
        table.transactions(group).pendingFor(partition).stream()
                .filter(selected)
                .forEach(pending -> discard(group, pending, decision));
    }

    /** Discards the selected pending offsets of a group. */
    void discard(String group, Predicate<StoredPendingOffset> selected, DecisionBuilder decision) {
        table.transactions(group).pending().stream()
                .filter(selected)
                .forEach(pending -> discard(group, pending, decision));
    }

    private static void discard(String group, StoredPendingOffset pending, DecisionBuilder decision) {
        decision.emit(
                GroupRecords.pendingOffsetTombstone(group, pending.getProducerId(), partitionOf(pending.getOffset())));
    }

    /** Returns the transactions that have pending offsets, as many as fit into a response. */
    GroupReply listPending() {
        GroupReply.PendingListed.Builder listed = GroupReply.PendingListed.newBuilder();
        table.transactions().stream()
                .flatMap(known -> known.pending().stream()
                        .map(offset -> GroupReply.PendingTransaction.newBuilder()
                                .setGroup(known.group)
                                .setProducerId(offset.getProducerId())
                                .setTransactionNumber(offset.getTransactionNumber())
                                .build())
                        .distinct())
                .limit(LISTED_MAX)
                .forEach(listed::addTransactions);
        return GroupReply.newBuilder().setPendingListed(listed).build();
    }

    /** Returns the partitions that have pending offsets, in order. */
    List<PartitionKey> unstable(String group) {
        return table.transactions(group).pending().stream()
                .map(pending -> partitionOf(pending.getOffset()))
                .distinct()
                .sorted()
                .toList();
    }

    /** Indexes a marker that is in the table. */
    private void remember(Producer producer, long nowMillis) {
        unindex(producer);
        StoredLastMarker marker =
                table.transactions(producer.group()).marker(producer.id()).orElseThrow();
        Owner owner = Owner.ofAccount(marker.getAccount());
        markers.put(producer, new Remembered(nowMillis + MARKER_RETENTION_MILLIS, owner));
        markersByOwner.computeIfAbsent(owner, first -> new LinkedHashSet<>()).add(producer);
    }

    private void unindex(Producer producer) {
        Remembered known = markers.remove(producer);
        if (known != null) {
            markersByOwner.computeIfPresent(known.owner(), (owner, own) -> {
                own.remove(producer);
                return own.isEmpty() ? null : own;
            });
        }
    }

    private void forget(Producer producer, DecisionBuilder decision) {
        unindex(producer);
        decision.emit(GroupRecords.markerTombstone(producer.group(), producer.id()));
    }

    /** Evicts the markers of all owners whose shares have become too small for them. */
    void evict(DecisionBuilder decision) {
        List.copyOf(markersByOwner.keySet()).forEach(owner -> evict(owner, decision));
    }

    /** Forgets an owner's oldest markers while they exceed its share. Its newest one always stays. */
    private void evict(Owner owner, DecisionBuilder decision) {
        Set<Producer> own = Objects.requireNonNull(markersByOwner.get(owner));
        while (own.size() > 1 && !decision.isFull() && table.markerBytes.shortfall(owner, 0) > 0) {
            forget(own.iterator().next(), decision);
        }
    }

    OptionalLong nextDeadlineMillis() {
        return markers.isEmpty()
                ? OptionalLong.empty()
                : OptionalLong.of(markers.values().iterator().next().deadlineMillis());
    }

    /** Forgets the markers that have expired. */
    void expire(DecisionBuilder decision) {
        while (!decision.isFull()
                && nextDeadlineMillis().stream().anyMatch(deadline -> deadline <= decision.nowMillis)) {
            forget(markers.keySet().iterator().next(), decision);
        }
    }
}
