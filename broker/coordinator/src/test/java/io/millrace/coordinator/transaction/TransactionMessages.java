package io.millrace.coordinator.transaction;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.coordinator.format.StoredTransactionRecord;
import io.millrace.coordinator.format.TransactionCommand;
import io.millrace.coordinator.format.TransactionReply;
import io.millrace.coordinator.format.TransactionReply.TypeCase;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.coordinator.runtime.KeyedRecord;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionMetadata;
import io.millrace.errors.ApiError;
import java.util.Optional;

/** Factories for the messages of the transaction coordinator. */
public final class TransactionMessages {
    public static final long NO_SPARE = -1;

    private TransactionMessages() {}

    private static TransactionCommand.Builder command(String id, long spare) {
        var command = TransactionCommand.newBuilder().setId(id);
        return spare == NO_SPARE ? command : command.setSpareProducerId(spare);
    }

    public static TransactionCommand initCommand(
            String id, int timeoutMillis, Optional<ProducerIdentity> previous, long spare) {
        var init = TransactionCommand.Init.newBuilder().setTimeoutMillis(timeoutMillis);
        previous.map(ProducerIdentity::toMessage).ifPresent(init::setPrevious);
        return command(id, spare).setInit(init).build();
    }

    public static TransactionCommand addCommand(String id, ProducerIdentity producer, Participants participants) {
        return addCommand(id, producer, participants, false);
    }

    public static TransactionCommand addCommand(
            String id, ProducerIdentity producer, Participants participants, boolean sharesEpoch) {
        var add = TransactionCommand.Add.newBuilder()
                .setProducer(producer.toMessage())
                .setParticipants(participants.toMessage())
                .setSharesEpoch(sharesEpoch);
        return command(id, NO_SPARE).setAdd(add).build();
    }

    public static TransactionCommand verifyCommand(String id, ProducerIdentity producer, Participants participants) {
        var verify = TransactionCommand.Verify.newBuilder()
                .setProducer(producer.toMessage())
                .setParticipants(participants.toMessage());
        return command(id, NO_SPARE).setVerify(verify).build();
    }

    public static TransactionCommand endCommand(
            String id, ProducerIdentity producer, boolean commit, boolean bumpEpoch, boolean awaitMarkers, long spare) {
        var end = TransactionCommand.End.newBuilder()
                .setProducer(producer.toMessage())
                .setCommit(commit)
                .setBumpEpoch(bumpEpoch)
                .setAwaitMarkers(awaitMarkers);
        return command(id, spare).setEnd(end).build();
    }

    public static TransactionCommand forceAbortCommand(String id, long spare) {
        return command(id, spare)
                .setForceAbort(TransactionCommand.ForceAbort.getDefaultInstance())
                .build();
    }

    public static TransactionCommand forceAbortCommand(
            String id, ProducerIdentity producer, Participants participants) {
        var abort = TransactionCommand.ForceAbort.newBuilder()
                .setExpected(verifyCommand(id, producer, participants).getVerify());
        return command(id, NO_SPARE).setForceAbort(abort).build();
    }

    public static TransactionCommand describeCommand(String id) {
        return command(id, NO_SPARE)
                .setDescribe(TransactionCommand.Describe.getDefaultInstance())
                .build();
    }

    public static TransactionCommand listIdsCommand(String after) {
        return TransactionCommand.newBuilder()
                .setListIds(TransactionCommand.ListIds.newBuilder().setAfter(after))
                .build();
    }

    /** Omits a negative epoch, as a group does. */
    public static TransactionCommand checkCommand(ProducerIdentity producer, Participants participants) {
        var command = TransactionCommand.newBuilder();
        var participation = command.getCheckParticipationsBuilder()
                .addParticipationsBuilder()
                .setProducerId(producer.producerId())
                .setParticipants(participants.toMessage());
        if (producer.epoch() >= 0) {
            participation.setEpoch(producer.epoch());
        }
        return command.build();
    }

    public static TransactionReply initializedReply(ProducerIdentity producer) {
        return TransactionReply.newBuilder()
                .setInitialized(producer.toMessage())
                .build();
    }

    public static TransactionReply endedReply(Optional<ProducerIdentity> next) {
        var ended = TransactionReply.Ended.newBuilder();
        next.map(ProducerIdentity::toMessage).ifPresent(ended::setNext);
        return TransactionReply.newBuilder().setEnded(ended).build();
    }

    public static ApiError errorOf(TransactionReply reply) {
        assertThat(reply.getTypeCase()).isEqualTo(TypeCase.REJECTED);
        return CommonMessages.decode(reply.getRejected());
    }

    public static KeyedRecord<StoredTransactionRecord> barrierRecord(String id) {
        return new KeyedRecord<>(
                id, StoredTransactionRecord.newBuilder().setBarrier(true).build());
    }

    public static KeyedRecord<StoredTransactionRecord> snapshotRecord(String id, TransactionMetadata state) {
        return new KeyedRecord<>(id, state.toSnapshot());
    }
}
