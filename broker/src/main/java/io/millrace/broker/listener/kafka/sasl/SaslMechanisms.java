package io.millrace.broker.listener.kafka.sasl;

import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.protocol.security.ScramMechanism;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Base64;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The supported SASL mechanisms. PLAIN and OAUTHBEARER are translated to an HTTP {@code Authorization} header. */
final class SaslMechanisms {
    static final List<String> NAMES = List.of("PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER");

    /** The authorization identity, the user and the password. In a Basic header, a colon would end the user name. */
    private static final Pattern PLAIN = Pattern.compile("([^\\x00]*)\\x00([^\\x00:]+)\\x00([^\\x00]+)");

    private SaslMechanisms() {}

    /** Starts one of the mechanisms in {@link #NAMES}. */
    static SaslExchange start(String name, Authenticator authenticator, InetSocketAddress client) {
        Function<String, CompletionStage<Session>> check =
                authorization -> authenticator.authenticate(authorization, Optional.empty(), client);
        return switch (name) {
            case "PLAIN" -> message -> plain(message, check);
            case "SCRAM-SHA-256" -> new ScramExchange(authenticator, ScramMechanism.SCRAM_SHA_256, client);
            case "SCRAM-SHA-512" -> new ScramExchange(authenticator, ScramMechanism.SCRAM_SHA_512, client);
            case "OAUTHBEARER" -> new BearerExchange(check);
            default -> throw new IllegalArgumentException(name);
        };
    }

    /** RFC 4616. */
    private static CompletionStage<SaslExchange.Step> plain(
            String message, Function<String, CompletionStage<Session>> check) {
        Matcher fields = PLAIN.matcher(message);
        if (!fields.matches()) {
            throw SaslExchange.invalid("the PLAIN message must have a user name without a colon, and a password");
        }
        SaslExchange.requireOwnIdentity(fields.group(1), fields.group(2));
        byte[] credentials = (fields.group(2) + ":" + fields.group(3)).getBytes(StandardCharsets.UTF_8);
        return check.apply("Basic " + Base64.getEncoder().encodeToString(credentials))
                .thenApply(session -> new SaslExchange.Step("", session));
    }
}
