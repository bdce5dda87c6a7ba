package io.millrace.broker.listener.kafka.sasl;

import java.util.Objects;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The first client message of SCRAM or OAUTHBEARER, which starts with a GS2 header (RFC 5801).
 *
 * @param header the header with its last comma
 * @param authorizationId the decoded identity that the client wants to act as, or the empty string
 */
record Gs2Message(String header, String authorizationId, String body) {
    private static final Pattern HEADER = Pattern.compile("[ny],(?:a=([^,]*))?,");

    static Gs2Message parse(String message) {
        Matcher header = HEADER.matcher(message);
        if (!header.lookingAt()) {
            throw SaslExchange.invalid("the SASL message must start with a GS2 header without channel binding");
        }
        String identity = Objects.requireNonNullElse(header.group(1), "");
        return new Gs2Message(header.group(), decodeName(identity), message.substring(header.end()));
    }

    static String decodeName(String saslName) {
        return saslName.replace("=2C", ",").replace("=3D", "=");
    }
}
