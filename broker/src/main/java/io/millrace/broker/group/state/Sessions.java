package io.millrace.broker.group.state;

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
final class Sessions {
    record Key(String group, String memberId) {}

    private record Due(long atMillis, Key key) {}

    private static final long NEVER = Long.MAX_VALUE;

    private static final class Session {
        long expiresMillis;
        long revokedMillis = NEVER;
        /** The highest epoch that the member has sent. Requests with a lower one are stale. */
        long seenEpoch;

        Due due(Key key) {
            return new Due(Math.min(expiresMillis, revokedMillis), key);
        }
    }

    private final Map<Key, Session> sessions = new HashMap<>();
    private final TreeSet<Due> byTime = new TreeSet<>(Comparator.comparingLong(Due::atMillis)
            .thenComparing(due -> due.key().group())
            .thenComparing(due -> due.key().memberId()));

    /** Extends the member's session to at least the given time. */
    void heard(Key key, long untilMillis) {
        change(key, session -> session.expiresMillis = Math.max(session.expiresMillis, untilMillis));
    }

    void seen(Key key, long epoch) {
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
    void revokes(Key key, Membership membership, long nowMillis) {
        change(key, session -> {
            long unheard = Math.max(session.expiresMillis, nowMillis + membership.sessionTimeoutMillis());
            session.revokedMillis = unheard + membership.rebalanceTimeoutMillis();
        });
    }

    /** Shortens the revocation deadline once the member is known to have received the revocation. */
    void knowsOfRevoking(Key key, long untilMillis) {
        change(
                key,
                session -> session.revokedMillis =
                        session.revokedMillis == NEVER ? NEVER : Math.min(session.revokedMillis, untilMillis));
    }

    /** Clears the revocation deadline, because the member has released all revoked partitions. */
    void hasRevoked(Key key) {
        change(key, session -> session.revokedMillis = NEVER);
    }

    void end(Key key) {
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

    OptionalLong nextMillis() {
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
