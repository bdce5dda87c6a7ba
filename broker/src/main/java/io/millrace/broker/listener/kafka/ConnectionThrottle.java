package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.common.dispatch.Tenant;
import io.millrace.node.security.Session;
import io.millrace.node.security.quota.Quotas;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.ApiMessage;
import java.util.concurrent.atomic.AtomicLong;
import org.jspecify.annotations.Nullable;

/**
 * The request time quota of one connection (KIP-124). The fair executors report the time of the connection's tasks. A
 * response reports the debt at once, and the connection then pauses before its next request (KIP-219). Thread-safe.
 */
final class ConnectionThrottle {
    /** Only a quota of partition changes can ask for more. A paused connection does not notice a disconnect. */
    private static final long PAUSE_MILLIS_MAX = 30_000;

    private final Quotas quotas;
    private final Session session;
    private final AtomicLong pauseMillis = new AtomicLong();

    /** The id in the latest request. A task's tenant is chosen before the request is parsed. */
    private volatile String clientId = "";

    ConnectionThrottle(Quotas quotas, Session session) {
        this.quotas = quotas;
        this.session = session;
    }

    /** Returns whether an API belongs to the handshake. Only these APIs can be used without a principal. */
    static boolean isExempt(short key) {
        return key == ApiKeys.API_VERSIONS.id
                || key == ApiKeys.SASL_HANDSHAKE.id
                || key == ApiKeys.SASL_AUTHENTICATE.id;
    }

    /** Returns the tenant for a request, whose tasks are charged to this connection's quota. */
    Tenant metered(Tenant tenant, short key) {
        return quotas.isEmpty() || isExempt(key)
                ? tenant
                : new Tenant(tenant.name(), nanos -> quotas.chargeRequestTime(session.principal(), clientId, nanos));
    }

    void onRequest(KafkaRequest request) {
        clientId = request.clientId();
    }

    /** Decides the next pause, and reports it in the response unless that already has a longer throttle time. */
    void onResponse(ApiKeys key, KafkaRequest request, @Nullable ApiMessage response) {
        long millis = isExempt(key.id)
                ? 0
                : Math.max(
                        request.throttleMillis(), quotas.requestPauseMillis(session.principal(), request.clientId()));
        if (millis == 0) {
            return;
        }
        pauseMillis.accumulateAndGet(Math.min(millis, PAUSE_MILLIS_MAX), Math::max);
        if (response != null && key.messageType.responseSchemas()[request.version()].get("throttle_time_ms") != null) {
            try { // Kafka's message classes have no common interface for this field.
                int reported =
                        (int) response.getClass().getMethod("throttleTimeMs").invoke(response);
                int longest = (int) Math.min(Integer.MAX_VALUE, Math.max(reported, millis));
                response.getClass().getMethod("setThrottleTimeMs", int.class).invoke(response, longest);
            } catch (ReflectiveOperationException e) {
                throw new IllegalStateException("cannot set the throttle time of " + key, e);
            }
        }
    }

    /** Returns the longest pause that was decided since the previous call, or 0. */
    long takePauseMillis() {
        return pauseMillis.getAndSet(0);
    }
}
