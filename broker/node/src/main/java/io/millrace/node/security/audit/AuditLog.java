package io.millrace.node.security.audit;

import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import io.millrace.common.net.ClientText;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.net.InetSocketAddress;
import java.time.Clock;
import java.util.Collection;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/**
 * The record of authentication failures, denials and administrative changes, as one JSON object per line. Thread-safe.
 *
 * <p>Authentication failures are rate-limited per IP address, and denials per principal. A {@code suppressed} event
 * reports how many were omitted. Changes are never omitted. All text is escaped and truncated, because most of it comes
 * from clients. Callers must not pass secrets.
 */
public final class AuditLog {
    private static final long WINDOW_SECONDS = 60;
    private static final int DETAIL_CHARS_MAX = 1_024;
    private static final int DETAIL_ELEMENTS_MAX = 1_000;
    /** The arguments of a rejected change are arbitrary text, with which a client could quickly fill the log. */
    private static final int REJECTED_DETAIL_ELEMENTS_MAX = 5;

    private static final String AUTHENTICATION = "authentication";
    private static final String AUTHORIZATION = "authorization";

    /** The result of an administrative change. */
    public enum Outcome {
        SUCCESS,
        FAILURE,
        /** The request failed, but the change may still have been applied. */
        UNKNOWN
    }

    /** The destination of the lines, which have no line terminator. It is thread-safe, and never blocks. */
    @FunctionalInterface
    public interface Output {
        /** Writes a line, which may be dropped if the destination does not keep up. */
        void write(String line);

        /** Writes a line that is never dropped. The stage completes when it is written, or has waited for a while. */
        default CompletionStage<?> writeChange(String line) {
            write(line);
            return CompletableFuture.completedFuture(null);
        }

        /** Returns whether so many changes wait to be written that no more must be made. */
        default boolean isFull() {
            return false;
        }
    }

    private final int brokerId;
    private final Output output;
    private final Runnable onDenial;
    private final Clock clock;
    private final AuditRateLimiter failures;
    private final AuditRateLimiter denials;

    /**
     * Creates an audit log.
     *
     * @param onDenial runs for each denial, including those that are suppressed
     */
    public AuditLog(int brokerId, Output output, Runnable onDenial) {
        this(
                brokerId,
                output,
                onDenial,
                Clock.systemUTC(),
                CompletableFuture.delayedExecutor(WINDOW_SECONDS, TimeUnit.SECONDS));
    }

    AuditLog(int brokerId, Output output, Runnable onDenial, Clock clock, Executor afterWindow) {
        this.brokerId = brokerId;
        this.output = output;
        this.onDenial = onDenial;
        this.clock = clock;
        this.failures =
                new AuditRateLimiter(afterWindow, (host, count) -> suppressed(AUTHENTICATION, "address", host, count));
        this.denials =
                new AuditRateLimiter(afterWindow, (name, count) -> suppressed(AUTHORIZATION, "principal", name, count));
    }

    /**
     * Records a failed authentication.
     *
     * @param claimedName the name that the client gave, or an empty string
     * @param reason may be more specific than the error that the client receives
     */
    public void authenticationFailed(String claimedName, String mechanism, InetSocketAddress address, String reason) {
        if (failures.admit(host(address))) {
            write(event(AUTHENTICATION)
                    .put("claimedName", ClientText.escape(claimedName))
                    .put("address", text(address))
                    .put("mechanism", ClientText.escape(mechanism))
                    .put("outcome", "failure")
                    .put("error", ClientText.escape(reason)));
        }
    }

    /** Records that a request, or a part of it, was denied. */
    public void denied(Principal principal, InetSocketAddress address, Operation operation, Resource resource) {
        onDenial.run();
        if (denials.admit(ClientText.escape(principal.toString()))) {
            write(event(AUTHORIZATION, principal, address, resource)
                    .put("operation", operation.name())
                    .put("outcome", "denied"));
        }
    }

    /**
     * Records an administrative change that was authorized.
     *
     * @param action the name of the change, such as {@code create-topic}
     * @param details the arguments; a collection becomes an array, and an object other than a number or a boolean text
     * @param error the reason that was returned to the caller, unless the change succeeded
     * @return see {@link Output#writeChange}
     */
    public CompletionStage<?> change(
            Principal principal,
            InetSocketAddress address,
            String action,
            Resource resource,
            Map<String, ?> details,
            Outcome outcome,
            Optional<String> error) {
        ObjectNode line = event("change", principal, address, resource)
                .put("action", action)
                .put("outcome", outcome.name().toLowerCase(Locale.ROOT));
        error.ifPresent(reason -> line.put("error", reason));
        ObjectNode fields = line.putObject("details");
        int elementsMax = outcome == Outcome.FAILURE ? REJECTED_DETAIL_ELEMENTS_MAX : DETAIL_ELEMENTS_MAX;
        new TreeMap<>(details).forEach((name, value) -> addDetail(fields, name, value, elementsMax));
        return output.writeChange(line.toString());
    }

    /** Returns whether changes must be refused, because they could not be recorded. */
    public boolean isFull() {
        return output.isFull();
    }

    /** Reports the events that have been suppressed so far. */
    public void flush() {
        failures.endWindow();
        denials.endWindow();
    }

    private static void addDetail(ObjectNode fields, String name, Object value, int elementsMax) {
        switch (value) {
            case Boolean flag -> fields.put(name, flag);
            case Number number -> fields.put(name, number.longValue());
            case Collection<?> elements -> {
                ArrayNode array = fields.putArray(name);
                elements.stream().limit(elementsMax).forEach(element -> array.add(detail(element)));
                if (elements.size() > elementsMax) {
                    array.add("... (" + elements.size() + " elements)");
                }
            }
            case null, default -> fields.put(name, detail(value));
        }
    }

    private static String detail(Object value) {
        return ClientText.escape(String.valueOf(value), DETAIL_CHARS_MAX);
    }

    private void suppressed(String event, String sourceField, String source, long count) {
        write(event("suppressed").put("of", event).put(sourceField, source).put("count", count));
    }

    private ObjectNode event(String event, Principal principal, InetSocketAddress address, Resource resource) {
        return event(event)
                .put("principal", ClientText.escape(principal.toString()))
                .put("address", text(address))
                .put("resourceType", resource.type().name())
                .put("resource", ClientText.escape(resource.name()));
    }

    private ObjectNode event(String event) {
        return JsonNodeFactory.instance
                .objectNode()
                .put("time", clock.instant().toString())
                .put("broker", brokerId)
                .put("event", event);
    }

    private void write(ObjectNode line) {
        output.write(line.toString());
    }

    private static String host(InetSocketAddress address) {
        return address.isUnresolved()
                ? ClientText.escape(address.getHostString())
                : address.getAddress().getHostAddress();
    }

    private static String text(InetSocketAddress address) {
        String host = host(address);
        return (host.contains(":") ? "[" + host + "]" : host) + ":" + address.getPort();
    }
}
