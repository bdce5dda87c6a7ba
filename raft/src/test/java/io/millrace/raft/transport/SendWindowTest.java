package io.millrace.raft.transport;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class SendWindowTest {
    private static final int LARGE = 10_000;

    private final SendWindow window = new SendWindow();
    private final ArrayDeque<Group> inflight = new ArrayDeque<>();

    /** A group that always has another message, and has at most one in flight. */
    private final class Group {
        final SendWindow.Account account = window.newAccount(() -> inflight.add(this));
        final int messageBytes;
        long acknowledgedBytes;

        Group(int messageBytes) {
            this.messageBytes = messageBytes;
            request();
        }

        void request() {
            if (account.reserve(messageBytes)) {
                inflight.add(this);
            }
        }

        void acknowledge() {
            account.onSent(messageBytes);
            account.setInflight(0);
            acknowledgedBytes += messageBytes;
            request();
        }
    }

    @Test
    void allGroupsProgressWithinTheLimit() {
        window.setLimit(300);
        List<Group> groups = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            groups.add(new Group(i % 2 == 0 ? LARGE : 100));
        }
        for (int i = 0; i < 100_000; i++) {
            assertThat(inflight.stream().mapToInt(group -> group.messageBytes).sum())
                    .isLessThan(300 + LARGE);
            inflight.remove().acknowledge();
        }
        assertThat(groups).allMatch(group -> group.acknowledgedBytes > 5 * LARGE);
    }

    @Test
    void smallMessageOvertakesBacklogs() {
        window.setLimit(4 * LARGE);
        for (int i = 0; i < 100; i++) {
            new Group(LARGE);
        }
        for (int i = 0; i < 1_000; i++) {
            inflight.remove().acknowledge();
        }
        Group small = new Group(10);
        inflight.remove().acknowledge();
        inflight.remove().acknowledge();
        assertThat(inflight).contains(small);
    }

    @Test
    void stoppedGroupsAndAHigherLimitFreeSpace() {
        window.setLimit(1);
        List<Group> groups = List.of(new Group(LARGE), new Group(LARGE), new Group(LARGE), new Group(LARGE));
        groups.get(1).account.close();
        inflight.remove().account.close();
        assertThat(inflight).containsExactly(groups.get(2));
        window.setLimit(Long.MAX_VALUE);
        assertThat(inflight).containsExactly(groups.get(2), groups.get(3));
    }
}
