package io.millrace.coordinator.transaction.state;

import io.millrace.coordinator.format.StoredEndedTransaction;
import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.StoredTransaction.Status;
import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.format.StoredTransactionalId;
import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.format.TransactionCommand.Participation;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** The state of a coordinator's transactional ids, as a function of its log. Not thread-safe. */
public final class TransactionTable {
    /** The log format. A snapshot that is incomplete or out of range damages its id. */
    public static final RecordCodec<KeyedRecord<StoredTransactionRecord>> RECORDS =
            RecordCodec.of(StoredTransactionRecord.newBuilder().setDamaged(true).build(), TransactionTable::validate);

    /** The state of an id whose only record is malformed. */
    private static final TransactionMetadata UNKNOWN =
            TransactionMetadata.initial(new ProducerIdentity(-1, (short) 0), 0);

    private final NavigableMap<String, TransactionMetadata> byId = new TreeMap<>();

    private static void validate(StoredTransactionRecord record) {
        StoredTransactionalId it = record.getSnapshot();
        StoredEndedTransaction ended = it.getLastEnded();
        boolean hasOutcome = ended.getOutcome() != Outcome.UNRECOGNIZED && ended.getOutcomeValue() != 0;
        if (record.hasSnapshot() && !(it.hasProducer() && it.hasTransaction())) {
            throw new IllegalArgumentException("the snapshot has no producer or no transaction");
        } else if (it.getTransaction().getStatus() == Status.UNRECOGNIZED || (it.hasLastEnded() && !hasOutcome)) {
            throw new IllegalArgumentException("the snapshot has an unknown status or outcome");
        }
        Stream.of(it.getProducer(), it.getPredecessor(), it.getTransaction().getProducer(), ended.getProducer())
                .forEach(producer -> Objects.checkIndex(producer.getEpoch(), Short.MAX_VALUE + 1));
    }

    public void apply(KeyedRecord<StoredTransactionRecord> record) {
        StoredTransactionRecord value = record.value();
        byId.compute(record.key(), (id, old) -> switch (value.getTypeCase()) {
            case SNAPSHOT -> TransactionMetadata.of(value.getSnapshot());
            // A truncated log may start with this record. A checkpoint of the id then follows.
            case PARTICIPANTS_ADDED -> old == null ? null : old.plus(Participants.of(value.getParticipantsAdded()));
            case TOMBSTONE -> null;
            case BARRIER -> old;
            case DAMAGED -> Objects.requireNonNullElse(old, UNKNOWN).with(it -> it.setDamaged(true));
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the record has no type");
        });
    }

    /** Returns a read-only view, by transactional id. */
    public NavigableMap<String, TransactionMetadata> all() {
        return Collections.unmodifiableNavigableMap(byId);
    }

    @Nullable TransactionMetadata get(String id) {
        return byId.get(id);
    }

    /** Returns the status of each participation, with one pass over the table. */
    TransactionReply.Checked statusesOf(TransactionCommand.CheckParticipations check) {
        Map<Long, Participants> inProgress = new HashMap<>();
        Map<Long, Integer> committedEpochs = new HashMap<>();
        boolean damaged = false;
        for (TransactionMetadata state : byId.values()) {
            damaged |= state.stored().getDamaged();
            if (state.isInProgress()) {
                inProgress.put(state.transaction().getProducer().getId(), state.participants());
            }
            StoredEndedTransaction ended = state.stored().getLastEnded();
            if (ended.getBumpedEpoch() && ended.getOutcome() == Outcome.COMMITTED) {
                committedEpochs.put(
                        ended.getProducer().getId(), ended.getProducer().getEpoch());
            }
        }
        var checked = TransactionReply.Checked.newBuilder();
        for (Participation each : check.getParticipationsList()) {
            Participants awaitingMarker = inProgress.getOrDefault(each.getProducerId(), Participants.NONE);
            if (damaged
                    || (each.hasParticipants()
                            && awaitingMarker.containsAll(Participants.of(each.getParticipants())))) {
                checked.addStatuses(Participation.Status.IN_PROGRESS);
            } else if (each.hasEpoch() && Objects.equals(committedEpochs.get(each.getProducerId()), each.getEpoch())) {
                checked.addStatuses(Participation.Status.COMMITTED);
            } else {
                checked.addStatuses(Participation.Status.UNKNOWN);
            }
        }
        return checked.build();
    }
}
