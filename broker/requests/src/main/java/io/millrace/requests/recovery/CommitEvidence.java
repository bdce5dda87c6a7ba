package io.millrace.requests.recovery;

import io.millrace.coordinator.format.StoredEndedTransaction;
import io.millrace.coordinator.format.StoredProducer;
import io.millrace.coordinator.format.StoredTransaction;
import io.millrace.coordinator.format.StoredTransactionalId;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.partition.producer.OpenTransaction;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.record.TransactionMarker;
import java.io.IOException;
import java.util.List;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.TreeMap;
import java.util.stream.Stream;

/**
 * What one broker's surviving logs say about each producer's last commit
 * (docs/dev/recovery.md#transactions-in-a-recovery). Missing evidence can only cause an abort.
 *
 * @param decisions from the transaction coordinators' logs, by producer id
 * @param markers from all other logs, by producer id
 */
record CommitEvidence(NavigableMap<Long, Decision> decisions, NavigableMap<Long, Marker> markers) {
    private static final int PRODUCERS_MAX = 20_000;

    /** A commit marker. It proves that a majority had stored the decision. */
    record Marker(int epoch, long number) {}

    /**
     * A decision to commit the only transaction of an epoch. The lost replicas may have replaced it with an abort,
     * unless a marker was written. Batches have no transaction number, so a shared epoch does not identify them.
     *
     * @param epoch the epoch of the transaction's records
     * @param completed whether all markers were written
     */
    record Decision(int epoch, Marker marker, boolean completed) {}

    static CommitEvidence empty() {
        return new CommitEvidence(new TreeMap<>(), new TreeMap<>());
    }

    /** Returns whether the evidence of these brokers proves that a transaction was committed. */
    static boolean provesCommit(List<CommitEvidence> all, OpenTransaction open) {
        return all.stream()
                .flatMap(evidence -> Stream.ofNullable(evidence.decisions.get(open.producerId())))
                .filter(decision -> decision.epoch() == open.epoch())
                .anyMatch(decision -> decision.completed()
                        || all.stream()
                                .anyMatch(other -> decision.marker().equals(other.markers.get(open.producerId()))));
    }

    /** Adds the next batch of a log of this topic. */
    void add(String topic, RecordBatch batch) {
        if (topic.equals(TopicName.TRANSACTIONS)) {
            batch.records().forEach(record -> snapshotIn(record).ifPresent(this::addDecision));
        } else if (batch.isControl() && batch.recordCount() == 1) {
            TransactionMarker marker = TransactionMarker.of(batch);
            Marker known = markers.getOrDefault(marker.producerId(), new Marker(0, 0));
            if (marker.commit() && marker.transactionNumber() > known.number()) {
                put(markers, marker.producerId(), new Marker(marker.epoch(), marker.transactionNumber()));
            }
        }
    }

    private static Optional<StoredTransactionalId> snapshotIn(StoredRecord record) {
        try {
            Bytes value = Objects.requireNonNullElse(record.value(), Bytes.EMPTY);
            return TransactionTable.RECORDS
                    .decode("", value)
                    .map(it -> it.value().getSnapshot());
        } catch (IOException | RuntimeException malformed) {
            return Optional.empty();
        }
    }

    private void addDecision(StoredTransactionalId state) {
        StoredEndedTransaction ended = state.getLastEnded();
        StoredProducer writer = ended.getProducer();
        StoredTransaction transaction = state.getTransaction();
        Marker marker = new Marker(transaction.getProducer().getEpoch(), transaction.getNumber());
        // The two describe different transactions after an empty one has ended, or the next one has opened.
        boolean isSame = transaction.getProducer().getId() == writer.getId()
                && marker.epoch() == writer.getEpoch() + 1
                && transaction.getStatus() != StoredTransaction.Status.ONGOING;
        if (isSame && ended.getOutcome() == StoredEndedTransaction.Outcome.COMMITTED && !state.getDamaged()) {
            boolean completed = transaction.getStatus() != StoredTransaction.Status.PREPARE_COMMIT;
            put(decisions, writer.getId(), new Decision(writer.getEpoch(), marker, completed));
        }
    }

    private static <V> void put(NavigableMap<Long, V> byProducer, long producerId, V value) {
        byProducer.put(producerId, value);
        if (byProducer.size() > PRODUCERS_MAX) {
            byProducer.pollFirstEntry();
        }
    }
}
