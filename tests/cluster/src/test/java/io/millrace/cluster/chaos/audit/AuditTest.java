package io.millrace.cluster.chaos.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Bytes;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that the audit detects every kind of failure. */
class AuditTest {
    private final SentRecords sent = new SentRecords(3);

    AuditTest() {
        for (int number = 0; number < 4; number++) {
            assertThat(sent.next()).isEqualTo(SentRecords.valueOf(3, number));
        }
    }

    private void acknowledged(long... offsets) {
        for (int number = 0; number < offsets.length; number++) {
            if (offsets[number] >= 0) {
                sent.acknowledged(number, offsets[number]);
            }
        }
    }

    private Audit.Findings auditOf(Integer... numbers) {
        return auditOf(List.of(numbers).stream()
                .map(number -> SentRecords.valueOf(3, number))
                .toList());
    }

    private Audit.Findings auditOf(List<Bytes> values) {
        Audit audit = new Audit(sent);
        for (int offset = 0; offset < values.size(); offset++) {
            audit.read(offset, values.get(offset));
        }
        return audit.finish();
    }

    @Test
    void passesWhenRecordsMatch() {
        acknowledged(0, 1, 2, 3);
        Audit.Findings found = auditOf(0, 1, 2, 3);
        assertThat(found.isOk()).isTrue();
        assertThat(found.records()).isEqualTo(4);
        assertThat(found.duplicates() + found.unacknowledged()).isZero();
    }

    @Test
    void unacknowledgedRecordsAreCountedAndAllowed() {
        acknowledged(0, 1, -1, 3);
        Audit.Findings found = auditOf(0, 1, 2, 3);
        assertThat(found.isOk()).isTrue();
        assertThat(found.unacknowledged()).isEqualTo(1);
    }

    @Test
    void detectsDuplicates() {
        acknowledged(2, 3, -1, 5);
        Audit.Findings found = auditOf(0, 1, 0, 1, 2, 3);
        assertThat(found.isOk()).isFalse();
        assertThat(found.duplicates()).isEqualTo(2);
    }

    @Test
    void missingAcknowledgedRecordIsLost() {
        acknowledged(0, 1, 2, 3);
        assertThat(auditOf(0, 1, 2).lost()).isEqualTo(1);
        assertThat(auditOf(0, 1, 2).isOk()).isFalse();
        assertThat(auditOf().lost()).isEqualTo(4);
    }

    @Test
    void acknowledgedRecordAtWrongOffsetIsLost() {
        acknowledged(0, 1, 2, 3);
        assertThat(auditOf(0, 2, 1, 3).lost()).isEqualTo(2);
    }

    @Test
    void detectsReorderedAcknowledgments() {
        acknowledged(0, 2, 1, 3);
        assertThat(auditOf(0, 2, 1, 3).reordered()).isEqualTo(1);
    }

    @Test
    void detectsChangedByte() {
        acknowledged(0, 1);
        byte[] changed = SentRecords.valueOf(3, 1).toByteArray();
        changed[1_000] ^= 1;
        Audit.Findings found = auditOf(List.of(SentRecords.valueOf(3, 0), Bytes.wrap(changed)));
        assertThat(found.changed()).isEqualTo(1);
        assertThat(found.lost()).isEqualTo(1);
        assertThat(auditOf(List.of(SentRecords.valueOf(3, 0), SentRecords.valueOf(2, 1)))
                        .changed())
                .isEqualTo(1);
    }

    @Test
    void detectsOffsetGap() {
        Audit audit = new Audit(sent);
        audit.read(0, SentRecords.valueOf(3, 0));
        audit.read(2, SentRecords.valueOf(3, 1));
        assertThat(audit.finish().isOk()).isFalse();
    }
}
