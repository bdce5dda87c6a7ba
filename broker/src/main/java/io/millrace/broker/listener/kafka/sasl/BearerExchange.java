package io.millrace.broker.listener.kafka.sasl;

import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The messages of OAUTHBEARER (RFC 7628). As with Kafka's own validators, extensions are accepted without effect. */
final class BearerExchange implements SaslExchange {
    private static final Pattern BEARER = Pattern.compile("\\x01auth=((?i:bearer) [^\\x01]+)\\x01");
    private static final String ERROR_CHALLENGE = "{\"status\":\"invalid_token\"}";

    private final Function<String, CompletionStage<Session>> check;

    /** Set when the error challenge is sent. The client's next message then ends the exchange (section 3.2.3). */
    private volatile @Nullable String problem;

    BearerExchange(Function<String, CompletionStage<Session>> check) {
        this.check = check;
    }

    @Override
    public CompletionStage<Step> evaluate(String text) {
        if (problem != null) {
            throw SaslExchange.invalid(problem + " " + ERROR_CHALLENGE);
        }
        Gs2Message message = Gs2Message.parse(text);
        Matcher auth = BEARER.matcher(message.body());
        if (!auth.find()) {
            throw SaslExchange.invalid("the OAUTHBEARER message has no bearer token");
        }
        return check.apply(auth.group(1)).handle((session, thrown) -> {
            if (thrown != null) {
                return challenge(ApiException.unwrap(thrown));
            }
            SaslExchange.requireOwnIdentity(
                    message.authorizationId(), session.principal().name());
            return new Step("", session);
        });
    }

    private Step challenge(Throwable cause) {
        if (cause instanceof ApiException failure
                && failure.error() instanceof SecurityError.NotAuthenticated invalid) {
            problem = invalid.problem();
            return new Step(ERROR_CHALLENGE, null);
        }
        throw new CompletionException(cause);
    }
}
