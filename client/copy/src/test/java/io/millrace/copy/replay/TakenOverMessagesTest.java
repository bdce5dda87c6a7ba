package io.millrace.copy.replay;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.StateItem;
import java.nio.ByteBuffer;
import java.util.Base64;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class TakenOverMessagesTest {
    private static final TopicPartition TICKS = new TopicPartition("ticks", 0);
    private static final StoredRecord TICK = new StoredRecord(0, 5, null, Bytes.utf8("tick"), List.of());

    @Test
    void eachMessageThatTheOldPrimaryHasFinishedClaimsOneEqualRecord() {
        TakenOverMessages messages = takenOverIn(3);
        assertThat(messages.claim(new TopicPartition("ticks", 1), TICK)).isFalse();
        assertThat(messages.claim(TICKS, TICK)).isTrue();
        assertThat(messages.claim(TICKS, TICK))
                .as("message 0 is still pending, so this is a new one")
                .isFalse();
    }

    @Test
    void deadLetterIsClaimedByItsId() {
        assertThat(List.of("ticks:1", "ticks:2"))
                .map(id -> new StoredRecord(0, 5, null, null, List.of(new Header("dlq.scheduled.id", Bytes.utf8(id)))))
                .map(letter -> takenOverIn(3).claim(TICKS, letter))
                .containsExactly(true, false);
    }

    @Test
    void entriesOfAnotherFailoverClaimNothing() {
        assertThat(takenOverIn(30).claim(TICKS, TICK)).isFalse();
    }

    @Test
    void unclaimedDeliveryIsIdentifiedByItsTimestampOnlyIfAllMessagesWereSaved() {
        var other = new TopicPartition("other", 0);
        var letter = new StoredRecord(0, 5, null, null, List.of(new Header("dlq.original.topic", Bytes.utf8("jobs"))));
        assertThat(takenOverIn(3).writerOf(TICKS, TICK)).isEqualTo(ExportSink.Writer.TAKEN_OVER);
        assertThat(takenOverIn(3).writerOf(other, TICK)).isEqualTo(ExportSink.Writer.ROUTE_OR_SCHEDULER);
        assertThat(takenOverIn(3).writerOf(other, letter)).isEqualTo(ExportSink.Writer.BROKER);
        assertThat(takenOverIn(30).writerOf(other, TICK)).isEqualTo(ExportSink.Writer.BROKER);
        assertThat(TakenOverMessages.savedIn(Map.of("taken-over 3 ticks:0", ""), 3))
                .as("an incomplete save")
                .isEmpty();
    }

    /** Two equal messages, 0 and 1, were taken over. The old primary has finished only the second. */
    private static TakenOverMessages takenOverIn(long epoch) {
        long fingerprint = TakenOverMessages.fingerprintOf(TICKS, TICK);
        var pairs = ByteBuffer.allocate(32)
                .putLong(0)
                .putLong(fingerprint)
                .putLong(1)
                .putLong(fingerprint);
        var store = Map.of(
                "taken-over " + epoch + " ticks:0",
                Base64.getEncoder().encodeToString(pairs.array()),
                "taken-over " + epoch + " complete",
                "2");
        var pending = StateItem.newBuilder()
                .setKind(StateItem.Kind.SCHEDULED)
                .setName("ticks:0")
                .addEncoded(ByteString.copyFrom(new byte[] {1}));
        return new TakenOverMessages(
                TakenOverMessages.savedIn(store, 3),
                Checkpoint.newBuilder().addItems(pending).build());
    }
}
