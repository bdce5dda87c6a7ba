package io.millrace.coordinator.transaction;

import static io.millrace.coordinator.transaction.TransactionMessages.barrierRecord;
import static io.millrace.coordinator.transaction.TransactionMessages.initCommand;
import static io.millrace.coordinator.transaction.TransactionMessages.snapshotRecord;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.StoredTransaction.Status;
import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.format.StoredTransactionalId;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.runtime.RecordCodec;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionMetadata;
import io.millrace.coordinator.transaction.state.TransactionStateMachine;
import io.millrace.coordinator.transaction.state.TransactionTable;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.TransactionState;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Pins the records in the log. They may be extended, but never changed. */
class TransactionFormatsTest {
    private static final RecordCodec<KeyedRecord<StoredTransactionRecord>> CODEC = TransactionTable.RECORDS;
    private static final ProducerIdentity OLD = new ProducerIdentity(7, (short) 1);
    private static final ProducerIdentity NEW = new ProducerIdentity(7, (short) 2);
    private static final Participants BOTH =
            Participants.ofPartition(new PartitionKey(5, 3)).plus(Participants.ofGroup("g"));

    private static KeyedRecord<StoredTransactionRecord> snapshot(Status status, Outcome outcome) {
        var stored = StoredTransactionalId.newBuilder()
                .setProducer(NEW.toMessage())
                .setPredecessor(OLD.toMessage())
                .setTimeoutMillis(100)
                .setDamaged(true);
        stored.getTransactionBuilder()
                .setStatus(status)
                .setNumber(9)
                .setProducer(NEW.toMessage())
                .setStartedAtMillis(11);
        stored.getLastEndedBuilder()
                .setProducer(OLD.toMessage())
                .setOutcome(outcome)
                .setBumpedEpoch(true);
        return snapshotRecord("t", new TransactionMetadata(stored.build(), BOTH));
    }

    private static KeyedRecord<StoredTransactionRecord> keyed(StoredTransactionRecord.Builder value) {
        return new KeyedRecord<>("t", value.build());
    }

    private static Optional<KeyedRecord<StoredTransactionRecord>> decode(String hex) throws IOException {
        return CODEC.decode("t", Bytes.wrap(HexFormat.of().parseHex(hex)));
    }

    private static void assertStored(KeyedRecord<StoredTransactionRecord> record, String hex) throws IOException {
        assertThat(HexFormat.of().formatHex(CODEC.encode(record).toByteArray())).isEqualTo(hex);
        assertThat(decode(hex)).contains(record);
    }

    private static String snapshotHex(int status, int outcome) {
        return "0a350a04080710021204080710011864221708%02x10091a0408071002200b2a090a04080510031201672a0a0a040807100110%02x18013001"
                .formatted(status, outcome);
    }

    @Test
    void recordBytesAreStable() throws IOException {
        assertStored(
                keyed(StoredTransactionRecord.newBuilder().setParticipantsAdded(BOTH.toMessage())),
                "12090a0408051003120167");
        assertStored(keyed(StoredTransactionRecord.newBuilder().setTombstone(true)), "1801");
        assertStored(barrierRecord("t"), "2001");
        assertStored(TransactionTable.RECORDS.damaged("t"), "2801");
        assertStored(snapshot(Status.ONGOING, Outcome.COMMITTED), snapshotHex(1, 1));
        assertStored(snapshot(Status.PREPARE_COMMIT, Outcome.ABORTED_BY_CLIENT), snapshotHex(2, 2));
        assertStored(snapshot(Status.PREPARE_ABORT, Outcome.ABORTED_BY_TIMEOUT), snapshotHex(3, 3));
        assertStored(snapshot(Status.COMPLETE_COMMIT, Outcome.ABORTED_BY_OPERATOR), snapshotHex(4, 4));
        assertStored(snapshot(Status.COMPLETE_ABORT, Outcome.ABORTED_BY_FENCING), snapshotHex(5, 5));
        assertStored(
                snapshotRecord("t", TransactionMetadata.initial(OLD, 100)), "0a120a0408071001186422081a04080710012a00");
    }

    @Test
    void recordOfALaterTypeIsSkippedAndAMalformedOneIsReported() throws IOException {
        assertThat(decode("7801")).isEmpty();
        String highEpoch = "0a080a04108080022200";
        for (String hex :
                List.of("", "0a00", "0a35", snapshotHex(9, 1), snapshotHex(1, 9), snapshotHex(1, 0), highEpoch)) {
            assertThatThrownBy(() -> decode(hex))
                    .as(hex)
                    .isInstanceOfAny(
                            IOException.class, IllegalArgumentException.class, IndexOutOfBoundsException.class);
        }
    }

    @Test
    void stateMachineWritesTheStableBytes() throws IOException {
        var machine = new TransactionStateMachine(
                new TransactionTable(), TransactionStateMachine.Limits.withIdExpiration(1), 1, 0, 0);
        assertStored(
                machine.handle(initCommand("t", 100, Optional.empty(), 7), 0)
                        .records()
                        .get(0),
                "0a0e0a020807186422061a0208072a00");
    }

    @Test
    void everyStatusHasAPublicState() {
        assertThat(Status.getDescriptor().getValues())
                .allSatisfy(status -> assertThat(TransactionState.getDescriptor()
                                .findValueByName("TRANSACTION_STATE_" + status.getName()))
                        .isNotNull());
    }
}
