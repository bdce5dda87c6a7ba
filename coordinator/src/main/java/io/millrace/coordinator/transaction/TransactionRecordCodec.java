package io.millrace.coordinator.transaction;

import io.millrace.coordinator.format.StoredEndedTransaction;
import io.millrace.coordinator.format.StoredParticipants;
import io.millrace.coordinator.format.StoredProducer;
import io.millrace.coordinator.format.StoredTransaction;
import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.format.StoredTransactionalId;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionMetadata;
import io.millrace.coordinator.transaction.state.TransactionOutcome;
import io.millrace.coordinator.transaction.state.TransactionRecord;
import io.millrace.coordinator.transaction.state.TransactionStatus;
import io.millrace.node.capacity.Owner;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.util.Optional;
import java.util.TreeSet;

/**
 * The conversion between transaction records and the messages of {@code transaction_records.proto}. Enums are matched
 * by name.
 */
final class TransactionRecordCodec implements RecordCodec<TransactionRecord> {
    @Override
    public String key(TransactionRecord record) {
        return record.id();
    }

    @Override
    public TransactionRecord damaged(String id) {
        return new TransactionRecord.Damaged(id);
    }

    @Override
    public Bytes encode(TransactionRecord record) {
        StoredTransactionRecord.Builder stored = StoredTransactionRecord.newBuilder();
        if (record instanceof TransactionRecord.Snapshot snapshot) {
            Owner owner = snapshot.use().owner();
            stored.setSnapshot(encodeMetadata(snapshot.metadata())
                    .setOwner(owner.principal())
                    .setOwnerExempt(owner.exempt() && !owner.equals(Owner.NONE))
                    .setUsedAtMillis(snapshot.use().atMillis()));
        } else if (record instanceof TransactionRecord.ParticipantsAdded added) {
            stored.setParticipantsAdded(encodeParticipants(added.participants()));
        } else if (record instanceof TransactionRecord.Tombstone) {
            stored.setTombstone(true);
        } else if (record instanceof TransactionRecord.Barrier) {
            stored.setBarrier(true);
        } else if (record instanceof TransactionRecord.Damaged) {
            stored.setDamaged(true);
        } else {
            throw new IllegalStateException("unexpected record: " + record);
        }
        return Bytes.wrap(stored.build().toByteArray());
    }

    @Override
    public Optional<TransactionRecord> decode(String id, Bytes value) throws IOException {
        StoredTransactionRecord stored =
                StoredTransactionRecord.parser().parseFrom(value.unsafeArray(), value.unsafeOffset(), value.size());
        return switch (stored.getTypeCase()) {
            case SNAPSHOT -> {
                StoredTransactionalId it = stored.getSnapshot();
                var use = new TransactionRecord.LastUse(
                        new Owner(it.getOwner(), it.getOwnerExempt()), it.getUsedAtMillis());
                yield Optional.of(new TransactionRecord.Snapshot(id, decodeMetadata(it), use));
            }
            case PARTICIPANTS_ADDED ->
                Optional.of(
                        new TransactionRecord.ParticipantsAdded(id, decodeParticipants(stored.getParticipantsAdded())));
            case TOMBSTONE -> Optional.of(new TransactionRecord.Tombstone(id));
            case BARRIER -> Optional.of(new TransactionRecord.Barrier(id));
            case DAMAGED -> Optional.of(new TransactionRecord.Damaged(id));
            case TYPE_NOT_SET -> {
                if (value.size() == 0) {
                    throw new IOException("the record is empty");
                }
                yield Optional.empty();
            }
        };
    }

    private static StoredTransactionalId.Builder encodeMetadata(TransactionMetadata metadata) {
        TransactionMetadata.Transaction transaction = metadata.transaction();
        StoredTransactionalId.Builder stored = StoredTransactionalId.newBuilder()
                .setProducer(encodeProducer(metadata.producer()))
                .setTimeoutMillis(metadata.timeoutMillis())
                .setTransaction(StoredTransaction.newBuilder()
                        .setStatus(StoredTransaction.Status.valueOf(
                                transaction.status().name()))
                        .setNumber(transaction.number())
                        .setProducer(encodeProducer(transaction.producer()))
                        .setStartedAtMillis(transaction.startedAtMillis())
                        .setParticipants(encodeParticipants(transaction.participants())))
                .setDamaged(metadata.damaged());
        metadata.predecessor().ifPresent(predecessor -> stored.setPredecessor(encodeProducer(predecessor)));
        metadata.lastEnded()
                .ifPresent(ended -> stored.setLastEnded(StoredEndedTransaction.newBuilder()
                        .setProducer(encodeProducer(ended.producer()))
                        .setOutcome(StoredEndedTransaction.Outcome.valueOf(
                                ended.outcome().name()))
                        .setBumpedEpoch(ended.bumpedEpoch())));
        return stored;
    }

    private static TransactionMetadata decodeMetadata(StoredTransactionalId stored) throws IOException {
        if (!stored.hasProducer() || !stored.hasTransaction()) {
            throw new IOException("the snapshot has no producer or no transaction");
        }
        StoredTransaction transaction = stored.getTransaction();
        StoredEndedTransaction ended = stored.getLastEnded();
        try {
            return new TransactionMetadata(
                    decodeProducer(stored.getProducer()),
                    stored.hasPredecessor() ? Optional.of(decodeProducer(stored.getPredecessor())) : Optional.empty(),
                    stored.getTimeoutMillis(),
                    new TransactionMetadata.Transaction(
                            TransactionStatus.valueOf(transaction.getStatus().name()),
                            transaction.getNumber(),
                            decodeProducer(transaction.getProducer()),
                            transaction.getStartedAtMillis(),
                            decodeParticipants(transaction.getParticipants())),
                    stored.hasLastEnded()
                            ? Optional.of(new TransactionMetadata.EndedTransaction(
                                    decodeProducer(ended.getProducer()),
                                    TransactionOutcome.valueOf(
                                            ended.getOutcome().name()),
                                    ended.getBumpedEpoch()))
                            : Optional.empty(),
                    stored.getDamaged());
        } catch (IllegalArgumentException e) {
            throw new IOException("the snapshot has an unknown status or outcome", e);
        }
    }

    private static StoredProducer encodeProducer(ProducerIdentity producer) {
        return StoredProducer.newBuilder()
                .setId(producer.producerId())
                .setEpoch(producer.epoch())
                .build();
    }

    private static ProducerIdentity decodeProducer(StoredProducer stored) throws IOException {
        if (stored.getEpoch() < 0 || stored.getEpoch() > Short.MAX_VALUE) {
            throw new IOException("the epoch " + stored.getEpoch() + " is out of range");
        }
        return new ProducerIdentity(stored.getId(), (short) stored.getEpoch());
    }

    private static StoredParticipants encodeParticipants(Participants participants) {
        StoredParticipants.Builder stored = StoredParticipants.newBuilder().addAllGroups(participants.groups());
        for (PartitionKey key : participants.partitions()) {
            stored.addPartitions(StoredParticipants.Partition.newBuilder()
                    .setTopicId(key.topicId())
                    .setPartition(key.partition()));
        }
        return stored.build();
    }

    private static Participants decodeParticipants(StoredParticipants stored) {
        TreeSet<PartitionKey> partitions = new TreeSet<>();
        stored.getPartitionsList().forEach(it -> partitions.add(new PartitionKey(it.getTopicId(), it.getPartition())));
        return new Participants(partitions, new TreeSet<>(stored.getGroupsList()));
    }
}
