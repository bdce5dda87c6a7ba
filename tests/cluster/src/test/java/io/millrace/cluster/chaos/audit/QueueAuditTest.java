package io.millrace.cluster.chaos.audit;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.cluster.chaos.audit.QueueAudit.Arrival;
import io.millrace.cluster.chaos.audit.QueueAudit.Delivery;
import io.millrace.cluster.chaos.audit.QueueAudit.Job;
import java.util.List;
import java.util.Set;
import org.junit.jupiter.api.Test;

class QueueAuditTest {
    private static final Job FIRST = new Job("a", 1);
    private static final Job SECOND = new Job("a", 2);

    private static Delivery ack(Job job, long at) {
        return new Delivery(job.id(), at, at + 5, true, true);
    }

    private static List<String> share(List<Job> dead, Delivery... deliveries) {
        return QueueAudit.shareProblems(List.of(FIRST, SECOND), List.of(deliveries), dead);
    }

    private static void assertOnly(List<String> problems, String start) {
        assertThat(problems).singleElement().asString().startsWith(start);
    }

    @Test
    void lateArrivalOfAnExpiredLeaseIsNoViolation() {
        assertThat(share(List.of(), ack(FIRST, 0), ack(SECOND, 10), new Delivery(1, 20, 25, true, false)))
                .isEmpty();
    }

    @Test
    void findsEachViolationOfAShareGroup() {
        assertOnly(share(List.of(), ack(FIRST, 0)), "neither");
        assertOnly(share(List.of(FIRST, SECOND, SECOND)), "dead-lettered twice");
        assertOnly(share(List.of(FIRST, SECOND, new Job("b", 1))), "dead-lettered, but never");
        assertOnly(share(List.of(FIRST, SECOND), ack(FIRST, 0)), "acknowledged and");
        assertOnly(share(List.of(SECOND), ack(FIRST, 0), ack(FIRST, 10)), "leased again");
        assertOnly(share(List.of(), ack(FIRST, 0), ack(SECOND, 3)), "delivered before");
    }

    @Test
    void findsEachViolationOfADelay() {
        Arrival onTime = new Arrival(1, 100, 100);
        assertOnly(QueueAudit.delayProblems(Set.of(1L, 2L), Set.of(), List.of(onTime)), "lost");
        assertOnly(QueueAudit.delayProblems(Set.of(), Set.of(), List.of(onTime, onTime)), "duplicated");
        assertOnly(QueueAudit.delayProblems(Set.of(), Set.of(1L), List.of(onTime)), "cancelled");
        assertOnly(QueueAudit.delayProblems(Set.of(1L), Set.of(), List.of(new Arrival(1, 100, 99))), "early");
    }

    @Test
    void routeMayReorderOnlyDifferentKeys() {
        Job other = new Job("b", 3);
        assertThat(QueueAudit.routeProblems(List.of(FIRST, other), List.of(other, FIRST)))
                .isEmpty();
        assertOnly(QueueAudit.routeProblems(List.of(FIRST, SECOND), List.of(SECOND, FIRST)), "route, key a");
        assertOnly(QueueAudit.routeProblems(List.of(FIRST), List.of(FIRST, other)), "route, key b");
    }
}
