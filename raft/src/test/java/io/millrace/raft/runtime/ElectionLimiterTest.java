package io.millrace.raft.runtime;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class ElectionLimiterTest {
    private final List<String> granted = new ArrayList<>();

    private ElectionLimiter.Ticket ticket(ElectionLimiter limiter, String name) {
        return limiter.newTicket(name, () -> granted.add(name));
    }

    @Test
    void permitsAreGrantedInFifoOrderUpToTheLimit() {
        ElectionLimiter limiter = new ElectionLimiter(2);
        ElectionLimiter.Ticket first = ticket(limiter, "first");
        ElectionLimiter.Ticket second = ticket(limiter, "second");
        ElectionLimiter.Ticket third = ticket(limiter, "third");
        ElectionLimiter.Ticket fourth = ticket(limiter, "fourth");
        assertThat(first.acquire(false)).isTrue();
        assertThat(second.acquire(false)).isTrue();
        assertThat(third.acquire(false)).isFalse();
        assertThat(fourth.acquire(false)).isFalse();

        second.release();
        assertThat(granted).containsExactly("third");
        second.release();
        assertThat(granted).as("a second release has no effect").hasSize(1);
        first.release();
        assertThat(granted).endsWith("fourth");
    }

    @Test
    void cancelledRequestIsSkipped() {
        ElectionLimiter limiter = new ElectionLimiter(1);
        ElectionLimiter.Ticket first = ticket(limiter, "first");
        ElectionLimiter.Ticket second = ticket(limiter, "second");
        first.acquire(false);
        second.acquire(false);
        ticket(limiter, "third").acquire(false);
        second.release();
        first.release();
        assertThat(granted).containsExactly("third");
    }

    @Test
    void acquiringAgainReleasesThePermitAndQueuesLast() {
        ElectionLimiter limiter = new ElectionLimiter(1);
        ElectionLimiter.Ticket first = ticket(limiter, "first");
        first.acquire(false);
        ticket(limiter, "second").acquire(false);
        assertThat(first.acquire(false)).isFalse();
        assertThat(granted).containsExactly("second");
    }

    @Test
    void groupsThatClientsWaitForOvertakeWithHalfOfThePermits() {
        ElectionLimiter limiter = new ElectionLimiter(2);
        limiter.prioritize("used");
        var tickets = List.of("a", "b", "idle", "used", "also used").stream()
                .map(name -> ticket(limiter, name))
                .toList();
        tickets.forEach(ticket -> ticket.acquire(false));
        limiter.prioritize("also used");
        tickets.get(0).release();
        tickets.get(1).release();
        tickets.get(3).release();
        assertThat(granted).containsExactly("used", "idle", "also used");
    }
}
