package io.millrace.cluster.attack;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.net.SocketTimeoutException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * A sequence of a hostile tenant's calls that use the same ids. The fields of each response become
 * variables for the later requests. Not thread-safe.
 */
final class Session {
    private static final Pattern WRONG_BROKER = Pattern.compile("NOT_(LEADER|COORDINATOR|CONTROLLER)");

    private final HostileTenant tenant;
    private final List<TenantConnection> connections;
    private final Map<String, Object> variables = new HashMap<>();

    private int current;

    /** @param connections the connections to different brokers, which a request tries in turn */
    Session(HostileTenant tenant, List<TenantConnection> connections, int number) {
        this.tenant = tenant;
        this.connections = connections;
        variables.putAll(Map.of(
                "n",
                number,
                "brokers",
                tenant.brokers(),
                "wait",
                0,
                "wait_seconds",
                0,
                "queue",
                "eve-jobs",
                "login",
                connections.get(0).login()));
    }

    @CanIgnoreReturnValue
    Session set(String variable, Object value) {
        variables.put(variable, value);
        return this;
    }

    /** Sends a request of the smallest shape. */
    @CanIgnoreReturnValue
    Reply send(String call, String... rules) {
        return send(call, Shape.SMALLEST, rules);
    }

    /** Sends a request, with rules that override those of its call. A broken connection counts as a refusal. */
    @CanIgnoreReturnValue
    Reply send(String call, Shape shape, String... rules) {
        byte[] request = encode(call, shape, rules);
        Reply reply = exchange(call, request);
        for (int i = 1;
                i < connections.size()
                        && WRONG_BROKER.matcher(reply.refusal().orElse("")).lookingAt();
                i++) {
            current = (current + 1) % connections.size();
            reply = exchange(call, request);
        }
        variables.putAll(reply.values());
        return reply;
    }

    private Reply exchange(String call, byte[] request) {
        TenantConnection connection = connections.get(current);
        try {
            return tenant.call(call).exchange(connection, request);
        } catch (SocketTimeoutException e) {
            throw new AssertionError("The broker has not responded to " + call, e);
        } catch (IOException e) {
            connection.close();
            return Reply.refused(e.getClass().getSimpleName());
        }
    }

    byte[] encode(String call, Shape shape, String... rules) {
        return tenant.call(call).encode(new Arguments(tenant.rules(call).with(rules), shape, variables));
    }
}
