package io.millrace.coordinator.transaction.state;

import static io.millrace.coordinator.transaction.TransactionMessages.checkCommand;
import static io.millrace.coordinator.transaction.TransactionMessages.snapshotRecord;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.StoredEndedTransaction.Outcome;
import io.millrace.coordinator.format.TransactionCommand.Participation.Status;
import io.millrace.protocol.PartitionKey;
import org.junit.jupiter.api.Test;

/** Tests what a coordinator reports to the check for orphaned transactions. */
class ParticipationTest {
    private static final ProducerIdentity PRODUCER = new ProducerIdentity(7, (short) 3);
    private static final Participants PARTITION = Participants.ofPartition(new PartitionKey(1, 0));
    private static final TransactionMetadata OPEN =
            TransactionMetadata.initial(PRODUCER, 1_000).opened(0).plus(PARTITION);

    @Test
    void participantIsInProgressUntilTheMarkersAreCommitted() {
        assertThat(status(OPEN, PRODUCER, PARTITION)).isEqualTo(Status.IN_PROGRESS);
        assertThat(status(OPEN.ended(Outcome.COMMITTED, true), PRODUCER, PARTITION))
                .isEqualTo(Status.IN_PROGRESS);
        assertThat(status(OPEN, PRODUCER, Participants.ofGroup("other"))).isEqualTo(Status.UNKNOWN);
    }

    @Test
    void orphanIsCommittedOnlyIfItsEpochIdentifiesACommittedTransaction() {
        TransactionMetadata committed = OPEN.ended(Outcome.COMMITTED, true).completed();
        assertThat(status(committed, PRODUCER, PARTITION)).isEqualTo(Status.COMMITTED);
        assertThat(status(committed, PRODUCER.bumped(), PARTITION)).isEqualTo(Status.UNKNOWN);
        assertThat(status(OPEN.ended(Outcome.COMMITTED, false).completed(), PRODUCER, PARTITION))
                .isEqualTo(Status.UNKNOWN);
        assertThat(status(OPEN.ended(Outcome.ABORTED_BY_CLIENT, true).completed(), PRODUCER, PARTITION))
                .isEqualTo(Status.UNKNOWN);
    }

    @Test
    void absentEpochIsNotEpochZero() {
        TransactionMetadata committed = TransactionMetadata.initial(new ProducerIdentity(7, (short) 0), 1_000)
                .ended(Outcome.COMMITTED, true);

        assertThat(status(committed, new ProducerIdentity(7, (short) -1), Participants.ofGroup("g")))
                .isEqualTo(Status.UNKNOWN);
    }

    @Test
    void damagedStateMayOwnAnyProducer() {
        assertThat(status(OPEN.with(it -> it.setDamaged(true)), new ProducerIdentity(8, (short) 0), PARTITION))
                .isEqualTo(Status.IN_PROGRESS);
    }

    private static Status status(TransactionMetadata state, ProducerIdentity producer, Participants participants) {
        TransactionTable table = new TransactionTable();
        table.apply(snapshotRecord("id", state));
        return table.statusesOf(checkCommand(producer, participants).getCheckParticipations())
                .getStatuses(0);
    }
}
