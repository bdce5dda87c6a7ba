package io.millrace.coordinator.group.state;

import static java.nio.charset.StandardCharsets.UTF_8;

import io.millrace.coordinator.group.state.CoordinatorRecord.PendingOffset;
import io.millrace.node.error.ApiError;
import io.millrace.protocol.PartitionKey;
import java.util.ArrayList;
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
        GroupTransactions known = table.transactions(request.group());
        long number = request.transactionNumber();
        if (number <= known.lastMarker(request.producerId())
                || known.pendingOf(request.producerId()).stream().anyMatch(own -> own.transactionNumber() > number)) {
            return Optional.of(new ApiError.InvalidTransactionState(
                    "", "the transaction ended before its offsets reached the group coordinator"));
        }
        int overheadBytes = RECORD_OVERHEAD_BYTES + request.group().getBytes(UTF_8).length;
        long bytes = Stream.concat(
                        known.pending().stream().map(PendingOffset::offset),
                        request.commit().offsets().stream().map(GroupCommand.PartitionOffset::committed))
                .mapToLong(offset -> (long) overheadBytes + offset.metadata().getBytes(UTF_8).length)
                .sum();
        return bytes > PENDING_BYTES_PER_GROUP_MAX
                ? Optional.of(new ApiError.TransactionLimitReached(
                        "bytes of pending offsets in a group", PENDING_BYTES_PER_GROUP_MAX))
                : Optional.empty();
    }

    /** Adds offsets that have passed {@link #check}. Each outcome has the offset that a commit will leave. */
    GroupReply add(GroupCommand.TransactionalCommit request, DecisionBuilder decision) {
        String group = request.group();
        List<GroupReply.CommitOutcome> outcomes = new ArrayList<>();
        for (GroupCommand.PartitionOffset offset : request.commit().offsets()) {
            PartitionKey partition = offset.partition();
            long current = table.group(group)
                    .map(known -> known.offsets().get(partition))
                    .map(OffsetAndMetadata::offset)
                    .orElse(-1L);
            long sequence = 0;
            for (PendingOffset earlier : table.transactions(group).pendingFor(partition)) {
                sequence = Math.max(sequence, earlier.sequence() + 1);
                if (earlier.producerId() == request.producerId()
                        && earlier.transactionNumber() == request.transactionNumber()) {
                    current = earlier.offset().offset();
                }
            }
            if (request.commit().allowRewind() || offset.committed().offset() >= current) {
                current = offset.committed().offset();
                decision.emit(new PendingOffset(
                        group,
                        request.producerId(),
                        request.transactionNumber(),
                        partition,
                        offset.committed(),
                        sequence));
            }
            outcomes.add(new GroupReply.CommitOutcome(Optional.of(current), Optional.empty()));
        }
        return new GroupReply.OffsetsCommitted(outcomes);
    }

    /** Applies a marker. It does not create the group. */
    void end(GroupCommand.EndTransaction end, DecisionBuilder decision) {
        String group = end.group();
        if (end.transactionNumber() <= table.transactions(group).lastMarker(end.producerId())) {
            return;
        }
        for (PendingOffset own : table.transactions(group).pendingOf(end.producerId())) {
            if (end.commit() && own.transactionNumber() == end.transactionNumber()) {
                discard(group, own.partition(), other -> other.sequence() < own.sequence(), decision);
                decision.emit(new CoordinatorRecord.OffsetRecord(group, own.partition(), own.offset()));
            }
        }
        var marker = new CoordinatorRecord.MarkerRecord(group, end.producerId(), end.transactionNumber());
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
    List<GroupReply.PendingTransaction> listPending() {
        return table.transactions().stream()
                .flatMap(group -> group.pending().stream())
                .map(offset -> new GroupReply.PendingTransaction(
                        offset.group(), offset.producerId(), offset.transactionNumber()))
                .distinct()
                .limit(LISTED_MAX)
                .toList();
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
