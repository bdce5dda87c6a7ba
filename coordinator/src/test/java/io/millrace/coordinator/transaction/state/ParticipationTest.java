package io.millrace.coordinator.transaction.state;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.transaction.state.Participation.Status;
import io.millrace.protocol.PartitionKey;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Tests what a coordinator reports to the check for orphaned transactions. */
class ParticipationTest {
    private static final ProducerIdentity PRODUCER = new ProducerIdentity(7, (short) 3);
    private static final Participants PARTITION = Participants.ofPartition(new PartitionKey(1, 0));
    private static final TransactionMetadata OPEN = TransactionMetadata.initial(PRODUCER, 1_000)
            .with(new TransactionMetadata.Transaction(TransactionStatus.ONGOING, 1, PRODUCER, 0, PARTITION));

    @Test
    void participantIsInProgressUntilTheMarkersAreCommitted() {
        assertThat(status(OPEN, PRODUCER, PARTITION)).isEqualTo(Status.IN_PROGRESS);
        assertThat(status(OPEN.ended(TransactionOutcome.COMMITTED, true), PRODUCER, PARTITION))
                .isEqualTo(Status.IN_PROGRESS);
        assertThat(status(OPEN, PRODUCER, Participants.ofGroup("other"))).isEqualTo(Status.UNKNOWN);
    }

    @Test
    void orphanIsCommittedOnlyIfItsEpochIdentifiesACommittedTransaction() {
        TransactionMetadata committed =
                OPEN.ended(TransactionOutcome.COMMITTED, true).completed();
        assertThat(status(committed, PRODUCER, PARTITION)).isEqualTo(Status.COMMITTED);
        assertThat(status(committed, PRODUCER.bumped(), PARTITION)).isEqualTo(Status.UNKNOWN);
        assertThat(status(OPEN.ended(TransactionOutcome.COMMITTED, false).completed(), PRODUCER, PARTITION))
                .isEqualTo(Status.UNKNOWN);
        assertThat(status(OPEN.ended(TransactionOutcome.ABORTED_BY_CLIENT, true).completed(), PRODUCER, PARTITION))
                .isEqualTo(Status.UNKNOWN);
    }

    @Test
    void damagedStateMayOwnAnyProducer() {
        assertThat(status(OPEN.asDamaged(), new ProducerIdentity(8, (short) 0), PARTITION))
                .isEqualTo(Status.IN_PROGRESS);
    }

    private static Status status(TransactionMetadata state, ProducerIdentity producer, Participants participants) {
        TransactionTable table = new TransactionTable();
        table.apply(new TransactionRecord.Snapshot("id", state, TransactionRecord.LastUse.UNKNOWN));
        return Participation.statusesOf(List.of(new Participation(producer, participants)), table)
                .get(0);
    }
}
