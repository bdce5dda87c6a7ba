package io.millrace.coordinator.group.state;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.format.GroupReply;
import io.millrace.coordinator.group.state.CoordinatorRecord.PendingOffset;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * The offsets that transactions commit (KIP-447). They are pending, and invisible, until the marker arrives.
 *
 * <p>A group accepts offsets and markers only with a higher transaction number than the producer's last marker. Delayed
 * offsets therefore cannot stay pending for ever or join the next transaction. As in Kafka, the offset that was written
 * last wins, in whichever order the transactions end.
 */
final class TransactionalOffsets {
    /** How long a marker is remembered: much longer than any request is in flight. A failover restarts the period. */
    static final long MARKER_RETENTION_MILLIS = 24 * 3_600_000L;

    private static final int MARKERS_PER_COORDINATOR_MAX = 100_000;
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

    private final GroupTable table;
    /** When each remembered marker expires, earliest first. */
    private final Map<Producer, Long> markerDeadlines = new LinkedHashMap<>();

    TransactionalOffsets(GroupTable table, long nowMillis) {
        this.table = table;
        table.transactions().forEach(group -> group.markers().forEach(marker -> remember(marker, nowMillis)));
    }

    /** Returns why the transaction cannot take these offsets, or empty if it can. */
    Optional<ApiError> check(GroupCommand.TransactionalCommit request) {
        String group = request.getCommit().getGroup();
        GroupTransactions known = table.transactions(group);
        long number = request.getTransactionNumber();
        if (number <= known.lastMarker(request.getProducerId())
                || known.pendingOf(request.getProducerId()).stream()
                        .anyMatch(own -> own.transactionNumber() > number)) {
            return Optional.of(new ApiError.InvalidTransactionState(
                    "", "the transaction ended before its offsets reached the group coordinator"));
        }
        int overheadBytes = RECORD_OVERHEAD_BYTES + group.getBytes(UTF_8).length;
        long bytes = Stream.concat(
                        known.pending().stream().map(PendingOffset::offset),
                        request.getCommit().getOffsetsList().stream()
                                .map(offset -> OffsetAndMetadata.of(offset.getStored())))
                .mapToLong(offset -> (long) overheadBytes + offset.metadata().getBytes(UTF_8).length)
                .sum();
        return bytes > PENDING_BYTES_PER_GROUP_MAX
                ? Optional.of(new ApiError.TransactionLimitReached(
                        "bytes of pending offsets in a group", PENDING_BYTES_PER_GROUP_MAX))
                : Optional.empty();
    }

    /** Adds offsets that have passed {@link #check}. Each outcome has the offset that a commit will leave. */
    GroupReply add(GroupCommand.TransactionalCommit request, DecisionBuilder decision) {
        String group = request.getCommit().getGroup();
        GroupReply.OffsetsCommitted.Builder committed = GroupReply.OffsetsCommitted.newBuilder();
        for (GroupCommand.PartitionOffset offset : request.getCommit().getOffsetsList()) {
            PartitionKey partition = GroupMessages.partitionOf(offset.getStored());
            long current = table.group(group)
                    .map(known -> known.offsets().get(partition))
                    .map(OffsetAndMetadata::offset)
                    .orElse(-1L);
            long sequence = 0;
            for (PendingOffset earlier : table.transactions(group).pendingFor(partition)) {
                sequence = Math.max(sequence, earlier.sequence() + 1);
                if (earlier.producerId() == request.getProducerId()
                        && earlier.transactionNumber() == request.getTransactionNumber()) {
                    current = earlier.offset().offset();
                }
            }
            if (request.getCommit().getAllowRewind() || offset.getStored().getOffset() >= current) {
                current = offset.getStored().getOffset();
                decision.emit(new PendingOffset(
                        group,
                        request.getProducerId(),
                        request.getTransactionNumber(),
                        partition,
                        OffsetAndMetadata.of(offset.getStored()),
                        sequence));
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
        for (PendingOffset own : table.transactions(group).pendingOf(end.getProducerId())) {
            if (end.getCommit() && own.transactionNumber() == end.getTransactionNumber()) {
                discard(group, own.partition(), other -> other.sequence() < own.sequence(), decision);
                decision.emit(new CoordinatorRecord.OffsetRecord(group, own.partition(), own.offset()));
            }
        }
        var marker = new CoordinatorRecord.MarkerRecord(group, end.getProducerId(), end.getTransactionNumber());
        decision.emit(marker);
        remember(marker, decision.nowMillis);
        expire(decision);
    }

    /** Discards the selected pending offsets of a partition, because a later write replaces them. */
    void discard(String group, PartitionKey partition, Predicate<PendingOffset> selected, DecisionBuilder decision) {
        table.transactions(group).pendingFor(partition).stream()
                .filter(selected)
                .forEach(pending -> discard(pending, decision));
    }

    /** Discards the selected pending offsets of all groups. */
    void discard(Predicate<PendingOffset> selected, DecisionBuilder decision) {
        table.transactions()
                .forEach(group ->
                        group.pending().stream().filter(selected).forEach(pending -> discard(pending, decision)));
    }

    private static void discard(PendingOffset pending, DecisionBuilder decision) {
        decision.emit(new CoordinatorRecord.PendingOffsetTombstone(
                pending.group(), pending.producerId(), pending.partition()));
    }

    /** Returns the transactions that have pending offsets, as many as fit into a response. */
    GroupReply listPending() {
        GroupReply.PendingListed.Builder listed = GroupReply.PendingListed.newBuilder();
        table.transactions().stream()
                .flatMap(group -> group.pending().stream())
                .map(offset -> GroupReply.PendingTransaction.newBuilder()
                        .setGroup(offset.group())
                        .setProducerId(offset.producerId())
                        .setTransactionNumber(offset.transactionNumber())
                        .build())
                .distinct()
                .limit(LISTED_MAX)
                .forEach(listed::addTransactions);
        return GroupReply.newBuilder().setPendingListed(listed).build();
    }

    /** Returns the partitions that have pending offsets, in order. */
    List<PartitionKey> unstable(String group) {
        return table.transactions(group).pending().stream()
                .map(PendingOffset::partition)
                .distinct()
                .sorted()
                .toList();
    }

    private void remember(CoordinatorRecord.MarkerRecord marker, long nowMillis) {
        Producer producer = new Producer(marker.group(), marker.producerId());
        markerDeadlines.remove(producer);
        markerDeadlines.put(producer, nowMillis + MARKER_RETENTION_MILLIS);
    }

    OptionalLong nextDeadlineMillis() {
        return markerDeadlines.isEmpty()
                ? OptionalLong.empty()
                : OptionalLong.of(markerDeadlines.values().iterator().next());
    }

    /** Forgets the markers that have expired, and the oldest ones if there are too many. */
    void expire(DecisionBuilder decision) {
        while (markerDeadlines.size() > MARKERS_PER_COORDINATOR_MAX
                || nextDeadlineMillis().stream().anyMatch(deadline -> deadline <= decision.nowMillis)) {
            Producer oldest = markerDeadlines.keySet().iterator().next();
            markerDeadlines.remove(oldest);
            decision.emit(new CoordinatorRecord.MarkerTombstone(oldest.group(), oldest.id()));
        }
    }
}
