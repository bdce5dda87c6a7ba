package io.millrace.node.security.authentication;

import io.millrace.node.security.Session;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;
import javax.crypto.KeyGenerator;
import javax.crypto.Mac;

/**
 * The sessions of recently verified credentials, which spare a client the expensive check. It holds no credentials,
 * only their HMAC under a random key.
 *
 * <p>An entry applies to one client address. A lookup is not slowed down, so a shared entry would let any host test
 * guesses against the passwords in use. Thread-safe.
 */
final class SessionCache {
    static final int ENTRIES_MAX = 10_000;

    private static final String ALGORITHM = "HmacSHA256";

    private final Mac mac;

    /** Least recently used first. */
    private final Map<String, Session> sessions = new LinkedHashMap<>(16, 0.75f, true);

    /** The size at which invalid sessions are removed. Doubling it keeps the average cost of an insertion constant. */
    private int sweepSize = 1;

    SessionCache() {
        try {
            mac = Mac.getInstance(ALGORITHM);
            mac.init(KeyGenerator.getInstance(ALGORITHM).generateKey());
        } catch (GeneralSecurityException e) {
            throw new IllegalStateException("this JVM does not support " + ALGORITHM, e);
        }
    }

    synchronized String keyOf(InetAddress client, String credentials) {
        byte[] address = client.getAddress();
        mac.update((byte) address.length);
        mac.update(address);
        return Base64.getEncoder().encodeToString(mac.doFinal(credentials.getBytes(StandardCharsets.UTF_8)));
    }

    /** Returns the session for a key, unless it has expired. */
    synchronized Optional<Session> get(String key) {
        return Optional.ofNullable(sessions.computeIfPresent(key, (k, session) -> session.isValid() ? session : null));
    }

    synchronized Session put(String key, Session session) {
        if (sessions.size() >= sweepSize) { // The sessions of deleted users and expired tokens are never looked up.
            sessions.values().removeIf(cached -> !cached.isValid());
            sweepSize = 2 * sessions.size() + 1;
        }
        sessions.put(key, session);
        if (sessions.size() > ENTRIES_MAX) {
            sessions.remove(sessions.keySet().iterator().next());
        }
        return session;
    }

    synchronized int size() {
        return sessions.size();
    }
}
