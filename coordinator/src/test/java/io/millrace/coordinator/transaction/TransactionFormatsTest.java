package io.millrace.coordinator.transaction;

import static io.millrace.coordinator.transaction.TransactionCoordinatorClient.MESSAGES;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.coordinator.runtime.CoordinatorJson;
import io.millrace.coordinator.transaction.state.Participants;
import io.millrace.coordinator.transaction.state.ProducerIdentity;
import io.millrace.coordinator.transaction.state.TransactionCommand;
import io.millrace.coordinator.transaction.state.TransactionMetadata;
import io.millrace.coordinator.transaction.state.TransactionOutcome;
import io.millrace.coordinator.transaction.state.TransactionRecord;
import io.millrace.coordinator.transaction.state.TransactionReply;
import io.millrace.coordinator.transaction.state.TransactionStatus;
import io.millrace.coordinator.transaction.state.TransactionSummary;
import io.millrace.node.error.ApiError;
import io.millrace.partition.raft.model.Payload;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.PartitionKey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.HexFormat;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** Pins the records in the log and the JSON between brokers. Both may be extended, but never changed. */
class TransactionFormatsTest {
    private static final TransactionRecordCodec CODEC = new TransactionRecordCodec();
    private static final ProducerIdentity OLD = new ProducerIdentity(7, (short) 1);
    private static final ProducerIdentity NEW = new ProducerIdentity(7, (short) 2);
    private static final Participants BOTH =
            Participants.ofPartition(new PartitionKey(5, 3)).plus(Participants.ofGroup("g"));
    private static final String OLD_JSON = "{'producerId':7,'epoch':1}";
    private static final String BOTH_JSON = "{'partitions':[{'topicId':5,'partition':3}],'groups':['g']}";

    private static TransactionRecord snapshot(TransactionStatus status, TransactionOutcome outcome) {
        return new TransactionRecord.Snapshot(
                "t",
                new TransactionMetadata(
                        NEW,
                        Optional.of(OLD),
                        100,
                        new TransactionMetadata.Transaction(status, 9, NEW, 11, BOTH),
                        Optional.of(new TransactionMetadata.EndedTransaction(OLD, outcome, true)),
                        true),
                TransactionRecord.LastUse.UNKNOWN);
    }

    private static Optional<TransactionRecord> decode(String hex) throws IOException {
        return CODEC.decode("t", Bytes.wrap(HexFormat.of().parseHex(hex)));
    }

    private static void assertStored(TransactionRecord record, String hex) throws IOException {
        assertThat(HexFormat.of().formatHex(CODEC.encode(record).toByteArray())).isEqualTo(hex);
        assertThat(decode(hex)).contains(record);
    }

    private static String snapshotHex(int status, int outcome) {
        return "0a350a04080710021204080710011864221708%02x10091a0408071002200b2a090a04080510031201672a0a0a040807100110%02x18013001"
                .formatted(status, outcome);
    }

    @Test
    void recordBytesAreStable() throws IOException {
        assertStored(new TransactionRecord.ParticipantsAdded("t", BOTH), "12090a0408051003120167");
        assertStored(new TransactionRecord.Tombstone("t"), "1801");
        assertStored(new TransactionRecord.Barrier("t"), "2001");
        assertStored(new TransactionRecord.Damaged("t"), "2801");
        assertStored(snapshot(TransactionStatus.ONGOING, TransactionOutcome.COMMITTED), snapshotHex(1, 1));
        assertStored(
                snapshot(TransactionStatus.PREPARE_COMMIT, TransactionOutcome.ABORTED_BY_CLIENT), snapshotHex(2, 2));
        assertStored(
                snapshot(TransactionStatus.PREPARE_ABORT, TransactionOutcome.ABORTED_BY_TIMEOUT), snapshotHex(3, 3));
        assertStored(
                snapshot(TransactionStatus.COMPLETE_COMMIT, TransactionOutcome.ABORTED_BY_OPERATOR), snapshotHex(4, 4));
        assertStored(
                snapshot(TransactionStatus.COMPLETE_ABORT, TransactionOutcome.ABORTED_BY_FENCING), snapshotHex(5, 5));
        var none = new TransactionMetadata.Transaction(TransactionStatus.EMPTY, 0, OLD, 0, Participants.NONE);
        assertStored(
                new TransactionRecord.Snapshot(
                        "t",
                        new TransactionMetadata(OLD, Optional.empty(), 100, none, Optional.empty(), false),
                        TransactionRecord.LastUse.UNKNOWN),
                "0a120a0408071001186422081a04080710012a00");
    }

    @Test
    void recordOfALaterTypeIsSkippedAndAMalformedOneIsReported() throws IOException {
        assertThat(decode("7801")).isEmpty();
        for (String hex : List.of("", "0a00", "0a35", snapshotHex(9, 1), snapshotHex(1, 9))) {
            assertThatThrownBy(() -> decode(hex)).as(hex).isInstanceOf(IOException.class);
        }
    }

    private static String text(Payload json) {
        return new String(json.array(), json.arrayOffset(), json.sizeBytes(), StandardCharsets.UTF_8)
                .replace('"', '\'');
    }

    private static void assertSent(TransactionCommand command, String json) {
        assertThat(text(MESSAGES.encodeCommand(command))).isEqualTo(json);
        assertThat(MESSAGES.decodeCommand(MESSAGES.encodeCommand(command))).isEqualTo(command);
    }

    private static void assertSent(TransactionReply reply, String json) {
        assertThat(text(MESSAGES.encodeReply(reply))).isEqualTo(json);
        assertThat(MESSAGES.decodeReply(MESSAGES.encodeReply(reply))).isEqualTo(reply);
    }

    @Test
    void commandsAreStable() {
        String write = "'id':'t','producer':" + OLD_JSON + ",'participants':" + BOTH_JSON;
        assertSent(
                new TransactionCommand.Init("t", 100, Optional.empty(), -1),
                "{'type':'init','id':'t','timeoutMillis':100,'previous':null,'spareProducerId':-1}");
        assertSent(new TransactionCommand.Add("t", OLD, BOTH), "{'type':'add'," + write + ",'sharesEpoch':false}");
        assertSent(new TransactionCommand.Verify("t", OLD, BOTH), "{'type':'verify'," + write + "}");
        assertSent(
                new TransactionCommand.End("t", OLD, true, true, false, 8),
                "{'type':'end','id':'t','producer':" + OLD_JSON
                        + ",'commit':true,'bumpEpoch':true,'awaitMarkers':false,'spareProducerId':8}");
        assertSent(new TransactionCommand.ForceAbort("t", 8), "{'type':'force-abort','id':'t','spareProducerId':8}");
        assertSent(new TransactionCommand.Describe("t"), "{'type':'describe','id':'t'}");
        assertSent(new TransactionCommand.ListIds("t"), "{'type':'list-ids','after':'t'}");
    }

    @Test
    void repliesAreStable() {
        var summary = new TransactionSummary("t", TransactionStatus.ONGOING, 7, (short) 1, 100, 4, BOTH, 2);
        assertSent(new TransactionReply.Initialized(OLD), "{'type':'initialized','producer':" + OLD_JSON + "}");
        assertSent(new TransactionReply.Added(9), "{'type':'added','transactionNumber':9}");
        assertSent(new TransactionReply.Ended(Optional.of(OLD)), "{'type':'ended','next':" + OLD_JSON + "}");
        assertSent(
                new TransactionReply.Described(summary),
                "{'type':'described','transaction':{'id':'t','status':'ONGOING','producerId':7,'epoch':1,"
                        + "'timeoutMillis':100,'openMillis':4,'participants':" + BOTH_JSON
                        + ",'coordinatorBroker':2}}");
        assertSent(new TransactionReply.Listed(List.of(), true), "{'type':'listed','transactions':[],'more':true}");
        assertSent(new TransactionReply.ProducerIdNeeded(), "{'type':'producer-id-needed'}");
        assertSent(
                new TransactionReply.Rejected(
                        new ApiError.TransactionAborted("t", ApiError.TransactionAborted.Cause.TIMEOUT)),
                "{'type':'rejected','error':{'type':'transaction-aborted','transactionalId':'t','cause':'TIMEOUT'}}");
        assertThat(CoordinatorJson.typesById(ApiError.class))
                .containsKeys(
                        "transaction-fenced",
                        "invalid-transaction-state",
                        "unknown-transactional-id",
                        "concurrent-transactions",
                        "transaction-limit-reached");
    }
}
