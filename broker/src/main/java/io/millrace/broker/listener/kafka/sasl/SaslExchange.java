package io.millrace.broker.listener.kafka.sasl;

import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import java.util.concurrent.CompletionStage;
import org.jspecify.annotations.Nullable;

/** The server side of one run of a SASL mechanism. Calls are sequential. */
@FunctionalInterface
interface SaslExchange {
    /**
     * The result of one client message.
     *
     * @param session null if the client must send another message
     */
    record Step(String response, @Nullable Session session) {}

    /** Evaluates a client message. The method may throw, or the stage may fail, with an API error. */
    CompletionStage<Step> evaluate(String message);

    /** Returns the error for a message. The problem must not quote the message, which may contain a secret. */
    static ApiException invalid(String problem) {
        return new SecurityError.NotAuthenticated(problem).asException();
    }

    /** Rejects a client that asks to act as another user. An empty identity means the authenticated user. */
    static void requireOwnIdentity(String authorizationId, String user) {
        if (!authorizationId.isEmpty() && !authorizationId.equals(user)) {
            throw invalid("the authorization identity must be empty or equal to the user name");
        }
    }
}
