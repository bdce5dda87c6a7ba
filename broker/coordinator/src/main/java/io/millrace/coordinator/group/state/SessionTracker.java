package io.millrace.coordinator.group.state;

import java.util.Comparator;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.TreeSet;

/**
 * The session and revocation deadlines of members, on one coordinator's monotonic clock. They are not in the log. A new
 * coordinator restarts all sessions, so a failover can extend a session but never shorten it.
 */
final class SessionTracker {
    record Key(String group, String memberId) implements Comparable<Key> {
        @Override
        public int compareTo(Key other) {
            int order = group.compareTo(other.group);
            return order != 0 ? order : memberId.compareTo(other.memberId);
        }
    }

    private record Deadline(long atMillis, Key key) {}

    private static final long NEVER = Long.MAX_VALUE;

    private static final class Session {
        long expiresMillis;
        long revocationDeadlineMillis = NEVER;
        /** The highest epoch that the member has sent. Requests with a lower one are stale. */
        long seenEpoch;

        Deadline due(Key key) {
            return new Deadline(Math.min(expiresMillis, revocationDeadlineMillis), key);
        }
    }

    private final Map<Key, Session> sessions = new HashMap<>();
    private final TreeSet<Deadline> byTime =
            new TreeSet<>(Comparator.comparingLong(Deadline::atMillis).thenComparing(Deadline::key));

    /** Extends the member's session to at least the given time. */
    void renew(Key key, long untilMillis) {
        change(key, session -> session.expiresMillis = Math.max(session.expiresMillis, untilMillis));
    }

    void observeEpoch(Key key, long epoch) {
        change(key, session -> session.seenEpoch = Math.max(session.seenEpoch, epoch));
    }

    long seenEpoch(Key key) {
        return Optional.ofNullable(sessions.get(key))
                .map(session -> session.seenEpoch)
                .orElse(0L);
    }

    /**
     * Sets the deadline for a revocation. If the member never learns of the revocation, it stops by itself when its
     * session expires. If it does, it has its rebalance timeout to finish.
     */
    void startRevocation(Key key, MemberSettings membership, long nowMillis) {
        change(key, session -> {
            long sessionEndMillis = Math.max(session.expiresMillis, nowMillis + membership.sessionTimeoutMillis());
            session.revocationDeadlineMillis = sessionEndMillis + membership.rebalanceTimeoutMillis();
        });
    }

    /** Shortens the revocation deadline once the member is known to have received the revocation. */
    void acknowledgeRevocation(Key key, long untilMillis) {
        change(
                key,
                session -> session.revocationDeadlineMillis = session.revocationDeadlineMillis == NEVER
                        ? NEVER
                        : Math.min(session.revocationDeadlineMillis, untilMillis));
    }

    /** Clears the revocation deadline, because the member has released all revoked partitions. */
    void finishRevocation(Key key) {
        change(key, session -> session.revocationDeadlineMillis = NEVER);
    }

    void remove(Key key) {
        Session session = sessions.remove(key);
        if (session != null) {
            byTime.remove(session.due(key));
        }
    }

    boolean isExpired(Key key, long nowMillis) {
        return Optional.ofNullable(sessions.get(key))
                .filter(session -> session.expiresMillis <= nowMillis)
                .isPresent();
    }

    /** Returns a member whose session or revocation deadline has passed, if there is one. */
    Optional<Key> due(long nowMillis) {
        return byTime.isEmpty() || byTime.first().atMillis() > nowMillis
                ? Optional.empty()
                : Optional.of(byTime.first().key());
    }

    OptionalLong nextDeadlineMillis() {
        return byTime.isEmpty()
                ? OptionalLong.empty()
                : OptionalLong.of(byTime.first().atMillis());
    }

    private void change(Key key, java.util.function.Consumer<Session> change) {
        Session session = sessions.computeIfAbsent(key, k -> new Session());
        byTime.remove(session.due(key));
        change.accept(session);
        byTime.add(session.due(key));
    }
}
