package io.millrace.broker.listener.kafka.share;

import io.millrace.broker.listener.kafka.request.ConnectionState;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.requests.request.RequestContext;
import io.millrace.requests.share.ShareApi;
import io.millrace.requests.share.ShareSubscriber;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ThreadLocalRandom;
import org.jspecify.annotations.Nullable;

/**
 * The open share sessions. Any connection of the same principal can continue a session, but the session ends with the
 * connection that opened it. A connection has at most one, which bounds their number. Thread-safe.
 */
final class ShareSessionCache {
    private record Opened(Runnable end) implements ConnectionState.CloseListener {
        @Override
        public void onClosed() {
            end.run();
        }
    }

    /** The key includes the principal, so that knowing a member's id is not enough to use or replace its session. */
    private final Map<String, ShareSession> sessions = new ConcurrentHashMap<>();

    private final ShareApi shares;

    ShareSessionCache(ShareApi shares) {
        this.shares = shares;
    }

    /** Opens a session, which takes over the leases of the member's previous one. */
    ShareSession open(String group, String memberId, KafkaRequest request) {
        RequestContext caller = request.context();
        long newId = ThreadLocalRandom.current().nextLong() | 1;
        ShareSession session = sessions.compute(
                key(group, memberId, caller),
                (key, previous) -> new ShareSession(
                        group,
                        memberId,
                        previous == null ? newId : previous.id,
                        request.responseMemory().state()));
        // End the connection's previous session only now. If it was this member's, it is replaced and keeps its leases.
        Optional.ofNullable(request.connectionState().get(Opened.class)).ifPresent(Opened::onClosed);
        request.connectionState().put(new Opened(() -> end(session, true, caller)));
        return session;
    }

    @Nullable ShareSession find(String group, String memberId, RequestContext caller) {
        return sessions.get(key(group, memberId, caller));
    }

    /** Releases the records of a session, unless it has ended or was replaced. */
    CompletionStage<Void> end(ShareSession session, boolean disconnected, RequestContext caller) {
        session.release();
        var member = new ShareSubscriber(session.group, session.memberId, "", List.of(), session.id);
        // A member can reconnect and open a session before its old connection is seen to close. Both sessions have the
        // same id, so ending the old one would release the leases of the new one.
        return sessions.remove(key(session.group, session.memberId, caller), session)
                ? shares.endSession(member, session.unsentRequestId(), disconnected, caller)
                : CompletableFuture.completedFuture(null);
    }

    /** Returns a future that completes when all sessions have {@linkplain ShareSession#drain drained}. */
    CompletableFuture<Void> drain() {
        return CompletableFuture.allOf(
                sessions.values().stream().map(ShareSession::drain).toArray(CompletableFuture<?>[]::new));
    }

    /** Valid names have no control characters. */
    private static String key(String group, String memberId, RequestContext caller) {
        return group + '\n' + memberId + '\n' + caller.principal();
    }
}
