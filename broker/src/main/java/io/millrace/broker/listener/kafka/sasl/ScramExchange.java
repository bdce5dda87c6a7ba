package io.millrace.broker.listener.kafka.sasl;

import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.authentication.ScramChallenge;
import io.millrace.protocol.Base64Text;
import io.millrace.protocol.security.ScramMechanism;
import java.net.InetSocketAddress;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.Base64;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;

/** The messages of SCRAM (RFC 5802), without channel binding. Optional extensions are ignored. */
final class ScramExchange implements SaslExchange {
    /** The user and the client's nonce, which is printable ASCII without a comma. */
    private static final Pattern CLIENT_FIRST = Pattern.compile("n=([^,]+),r=([!-+\\--~]+)(?:,.*)?");

    /** The part that the proof signs, with the encoded GS2 header and the nonce inside it, and then the proof. */
    private static final Pattern CLIENT_FINAL = Pattern.compile("(c=([^,]+),r=([^,]+)(?:,.*)?),p=([^,]+)");

    /** Limits what an unauthenticated connection keeps between its messages. */
    private static final int MESSAGE_LENGTH_MAX = 2_048;

    private final Authenticator authenticator;
    private final ScramMechanism mechanism;
    private final InetSocketAddress client;
    private @Nullable Started started;

    private record Started(
            Gs2Message clientFirst, String clientNonce, String nonce, String serverFirst, ScramChallenge challenge) {}

    ScramExchange(Authenticator authenticator, ScramMechanism mechanism, InetSocketAddress client) {
        this.authenticator = authenticator;
        this.mechanism = mechanism;
        this.client = client;
    }

    @Override
    public CompletionStage<Step> evaluate(String message) {
        if (message.length() > MESSAGE_LENGTH_MAX) {
            throw SaslExchange.invalid("the SCRAM message has more than " + MESSAGE_LENGTH_MAX + " characters");
        }
        return started == null ? onClientFirst(Gs2Message.parse(message)) : onClientFinal(started, message);
    }

    private CompletionStage<Step> onClientFirst(Gs2Message message) {
        Matcher fields = match(CLIENT_FIRST, message.body());
        String user = Gs2Message.decodeName(fields.group(1));
        SaslExchange.requireOwnIdentity(message.authorizationId(), user);
        // An unknown user gets a challenge too, so that the response does not reveal which users exist.
        ScramChallenge challenge = authenticator.startScram(mechanism, user, client);
        // The proof signs the server's random part, so a recorded exchange cannot be replayed.
        String nonce = fields.group(2) + UUID.randomUUID();
        String serverFirst = "r=" + nonce + ",s=" + challenge.salt() + ",i=" + challenge.iterations();
        started = new Started(message, fields.group(2), nonce, serverFirst, challenge);
        return CompletableFuture.completedFuture(new Step(serverFirst, null));
    }

    private static CompletionStage<Step> onClientFinal(Started exchange, String message) {
        Matcher fields = match(CLIENT_FINAL, message);
        byte[] header = exchange.clientFirst().header().getBytes(StandardCharsets.UTF_8);
        // Before version 2.6.1, librdkafka repeats its own nonce in front of the combined one.
        boolean isSameNonce = fields.group(3).equals(exchange.nonce())
                || fields.group(3).equals(exchange.clientNonce() + exchange.nonce());
        if (!isSameNonce || !Arrays.equals(decode(fields.group(2)), header)) {
            throw SaslExchange.invalid("the last SCRAM message has the wrong nonce or GS2 header");
        }
        byte[] authMessage = String.join(",", exchange.clientFirst().body(), exchange.serverFirst(), fields.group(1))
                .getBytes(StandardCharsets.UTF_8);
        ScramChallenge challenge = exchange.challenge();
        return challenge.verify(authMessage, decode(fields.group(4))).thenApply(session -> {
            String signature = Base64.getEncoder().encodeToString(challenge.serverSignature(authMessage));
            return new Step("v=" + signature, session);
        });
    }

    private static Matcher match(Pattern pattern, String message) {
        Matcher fields = pattern.matcher(message);
        if (!fields.matches()) {
            throw SaslExchange.invalid("the SCRAM message is malformed");
        }
        return fields;
    }

    private static byte[] decode(String base64) {
        try {
            return Base64Text.decode(base64);
        } catch (IllegalArgumentException e) {
            throw SaslExchange.invalid("the SCRAM message has a field that is not Base64");
        }
    }
}
