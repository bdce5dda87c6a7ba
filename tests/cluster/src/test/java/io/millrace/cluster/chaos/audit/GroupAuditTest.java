package io.millrace.cluster.chaos.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cluster.chaos.audit.GroupAudit.Event;
import io.millrace.cluster.chaos.audit.GroupAudit.Findings;
import io.millrace.cluster.chaos.audit.GroupAudit.Kind;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

/** Checks that the group audit detects every kind of failure. */
class GroupAuditTest {
    private final SentRecords sent = new SentRecords(0);
    private final List<Event> first = new ArrayList<>();
    private final List<Event> second = new ArrayList<>();
    private long nanos;

    GroupAuditTest() {
        for (int number = 0; number < 4; number++) {
            assertThat(sent.next()).isEqualTo(SentRecords.valueOf(0, number));
            sent.acknowledged(number, number);
        }
    }

    private void assigned(List<Event> member) {
        member.add(new Event(Kind.ASSIGNED, nanos++, 0, Event.NONE, Event.NONE));
    }

    private void handled(List<Event> member, long... offsets) {
        for (long offset : offsets) {
            member.add(new Event(Kind.HANDLED, nanos++, 0, offset, offset));
        }
    }

    private void released(List<Event> member, long offset) {
        member.add(new Event(Kind.COMMITTED, nanos++, 0, offset, Event.NONE));
        member.add(new Event(Kind.RELEASED, nanos++, 0, Event.NONE, Event.NONE));
    }

    private Findings findings() {
        return GroupAudit.of(List.of(sent), List.of(first, second));
    }

    @Test
    void cleanRebalanceWithoutRedeliveryPasses() {
        assigned(first);
        handled(first, 0, 1);
        released(first, 2);
        assigned(second);
        handled(second, 2, 3);
        assertThat(findings()).isEqualTo(new Findings(4, 0, 0, 0, 0, 0, 1, 1, 0, List.of()));
        assertThat(findings().isOk()).isTrue();
    }

    @Test
    void uncommittedRecordsMayBeRedelivered() {
        assigned(first);
        handled(first, 0, 1);
        assigned(second);
        handled(second, 0, 1, 2, 3);
        assertThat(findings().isOk()).isTrue();
        assertThat(findings().redelivered()).isEqualTo(2);
    }

    @Test
    void detectsRedeliveryAfterCommit() {
        assigned(first);
        handled(first, 0, 1);
        released(first, 2);
        assigned(second);
        handled(second, 1, 2, 3);
        assertThat(findings().redeliveredAfterCommit()).isEqualTo(1);
        assertThat(findings().isOk()).isFalse();
    }

    @Test
    void detectsRecordCommittedButNeverHandled() {
        assigned(first);
        handled(first, 0);
        released(first, 2);
        assigned(second);
        handled(second, 2, 3);
        assertThat(findings().missed()).isEqualTo(1);
        assertThat(GroupAudit.missing(List.of(sent), List.of(first, second))).isEqualTo(1);
        assertThat(findings().isOk()).isFalse();
    }

    @Test
    void detectsOwnerThatSkipsOrRewinds() {
        assigned(first);
        handled(first, 0, 2, 1, 3);
        assertThat(findings().outOfOrder()).isEqualTo(3);
        assertThat(findings().isOk()).isFalse();
    }

    @Test
    void reassignedPartitionMayResumeAtAnotherOffset() {
        assigned(first);
        handled(first, 0, 1, 2);
        assigned(first);
        handled(first, 1, 2, 3);
        assertThat(findings().isOk()).isTrue();
    }

    @Test
    void detectsChangedRecord() {
        assigned(first);
        handled(first, 0, 1, 2);
        first.add(new Event(Kind.HANDLED, nanos++, 0, 3, Event.NONE));
        assertThat(findings().changed()).isEqualTo(1);
        assertThat(findings().isOk()).isFalse();
    }

    @Test
    void eventRoundTripsThroughLine() {
        Event event = new Event(Kind.HANDLED, 17, 3, 4, 5);
        assertThat(Event.parse(event.line())).isEqualTo(event);
    }
}
