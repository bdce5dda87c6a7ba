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
import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;
import java.util.function.BiConsumer;
import java.util.function.Predicate;
import java.util.stream.Collectors;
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

    /** The ids that have a transaction in progress or participants, or are damaged. */
    private final NavigableMap<String, TransactionMetadata> active = new TreeMap<>();

    /** All other ids, in the form of {@link PackedIds}. */
    private final CompactSortedSet<byte[]> encoded = new CompactSortedSet<>(PackedIds::compare);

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
        String id = record.key();
        StoredTransactionRecord value = record.value();
        TransactionMetadata state = switch (value.getTypeCase()) {
            case SNAPSHOT -> TransactionMetadata.of(value.getSnapshot());
            case PARTICIPANTS_ADDED -> {
                // A truncated log may start with this record. A checkpoint of the id then follows.
                TransactionMetadata old = get(id);
                yield old == null ? null : old.plus(Participants.of(value.getParticipantsAdded()));
            }
            case TOMBSTONE -> null;
            case BARRIER -> get(id);
            case DAMAGED -> Objects.requireNonNullElse(get(id), UNKNOWN).with(it -> it.setDamaged(true));
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the record has no type");
        };
        // Removing the key first makes the table share the record's copy of the id with the indexes.
        active.remove(id);
        encoded.remove(PackedIds.pack(id));
        if (state != null && state.isIdle() && state.participants().equals(Participants.NONE)) {
            encoded.put(PackedIds.pack(id, state.stored()));
        } else if (state != null) {
            active.put(id, state);
        }
    }

    private static TransactionMetadata decode(byte[] packed) {
        return new TransactionMetadata(PackedIds.stateOf(packed), Participants.NONE);
    }

    /** Returns an id in the form of {@link PackedIds}. It is the table's own array if the table has one. */
    byte[] packed(String id) {
        byte[] probe = PackedIds.pack(id);
        return Objects.requireNonNullElse(encoded.find(probe), probe);
    }

    /** Returns a copy of all ids, which takes several times the memory of the table. */
    public NavigableMap<String, TransactionMetadata> all() {
        NavigableMap<String, TransactionMetadata> all = new TreeMap<>();
        forEach(all::put);
        return all;
    }

    /** Returns a read-only view that includes all ids that have a transaction in progress, or are damaged. */
    public NavigableMap<String, TransactionMetadata> active() {
        return Collections.unmodifiableNavigableMap(active);
    }

    void forEach(BiConsumer<String, TransactionMetadata> action) {
        active.forEach(action);
        encoded.forEach(packed -> action.accept(PackedIds.idOf(packed), decode(packed)));
    }

    @Nullable TransactionMetadata get(String id) {
        byte[] packed = encoded.find(PackedIds.pack(id));
        return packed == null ? active.get(id) : decode(packed);
    }

    Optional<String> idAfter(String id) {
        return Stream.concat(
                        Stream.ofNullable(active.higherKey(id)),
                        Stream.ofNullable(encoded.higher(PackedIds.pack(id))).map(PackedIds::idOf))
                .min(Comparator.naturalOrder());
    }

    /** Returns the status of each participation. It passes over the idle ids only if one may have been committed. */
    TransactionReply.Checked statusesOf(TransactionCommand.CheckParticipations check) {
        Map<Long, Participants> inProgress = new HashMap<>();
        active.values().stream()
                .filter(TransactionMetadata::isInProgress)
                .forEach(state ->
                        inProgress.put(state.transaction().getProducer().getId(), state.participants()));
        boolean damaged =
                active.values().stream().anyMatch(state -> state.stored().getDamaged());
        Predicate<Participation> isInProgress = each -> damaged
                || (each.hasParticipants()
                        && inProgress
                                .getOrDefault(each.getProducerId(), Participants.NONE)
                                .containsAll(Participants.of(each.getParticipants())));
        Map<Long, Integer> committedEpochs = committedEpochs(check.getParticipationsList().stream()
                .filter(each -> each.hasEpoch() && !isInProgress.test(each))
                .map(Participation::getProducerId)
                .collect(Collectors.toSet()));
        var checked = TransactionReply.Checked.newBuilder();
        for (Participation each : check.getParticipationsList()) {
            if (isInProgress.test(each)) {
                checked.addStatuses(Participation.Status.IN_PROGRESS);
            } else if (each.hasEpoch() && Objects.equals(committedEpochs.get(each.getProducerId()), each.getEpoch())) {
                checked.addStatuses(Participation.Status.COMMITTED);
            } else {
                checked.addStatuses(Participation.Status.UNKNOWN);
            }
        }
        return checked.build();
    }

    /** Returns the epoch with which each of these producer ids has committed its id's last transaction. */
    private Map<Long, Integer> committedEpochs(Set<Long> producerIds) {
        Map<Long, Integer> epochs = new HashMap<>();
        if (!producerIds.isEmpty()) {
            forEach((id, state) -> {
                StoredEndedTransaction ended = state.stored().getLastEnded();
                long producerId = ended.getProducer().getId();
                if (ended.getBumpedEpoch()
                        && ended.getOutcome() == Outcome.COMMITTED
                        && producerIds.contains(producerId)) {
                    epochs.put(producerId, ended.getProducer().getEpoch());
                }
            });
        }
        return epochs;
    }
}
