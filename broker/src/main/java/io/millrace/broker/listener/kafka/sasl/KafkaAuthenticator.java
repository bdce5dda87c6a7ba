package io.millrace.broker.listener.kafka.sasl;

import io.millrace.broker.listener.kafka.request.KafkaErrors;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.kafka.request.KafkaRequest;
import io.millrace.broker.listener.net.ClientConnection;
import io.millrace.broker.listener.net.CloseCause;
import io.millrace.common.net.ClientText;
import io.millrace.errors.ApiError;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.tls.BrokerTls;
import io.millrace.protocol.security.ListenerSecurity;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.shaded.kafka.common.message.SaslAuthenticateRequestData;
import io.millrace.shaded.kafka.common.message.SaslAuthenticateResponseData;
import io.millrace.shaded.kafka.common.message.SaslHandshakeRequestData;
import io.millrace.shaded.kafka.common.message.SaslHandshakeResponseData;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import io.millrace.shaded.kafka.common.protocol.Errors;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Objects;
import java.util.OptionalLong;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The authentication state of one Kafka connection, with SaslHandshake, SaslAuthenticate and re-authentication
 * (KIP-368). Every failure ends the connection.
 *
 * <p>The methods run on various threads, but never concurrently, because a SASL request is in flight alone.
 */
public final class KafkaAuthenticator {
    private enum State {
        /** No handshake yet. Any request except ApiVersions and SASL starts an authentication without SASL. */
        INITIAL,
        /** After SaslHandshake version 0, the SASL messages are frames without a Kafka header. */
        RAW_TOKENS,
        /** After SaslHandshake version 1. Other APIs are refused, even during a re-authentication. */
        SASL_REQUESTS,
        /** SaslHandshake version 1 with the same mechanism leads back to {@link #SASL_REQUESTS}. */
        AUTHENTICATED,
        /** The connection is closed, or closes after the response in flight. */
        FAILED
    }

    private final Authenticator authenticator;
    private final ExceptionMapper errors;
    private final ClientConnection connection;
    private final Function<Session, CompletionStage<Void>> admission;
    private final KafkaSession session = new KafkaSession();

    private volatile State state = State.INITIAL;
    /** Empty until the first SASL handshake. */
    private volatile String mechanism = "";

    /** Invariant: not null in the states RAW_TOKENS and SASL_REQUESTS. */
    private volatile @Nullable SaslExchange exchange;

    /**
     * Creates the state of a new connection.
     *
     * @param admission fails if the connection may not be used with a session
     */
    public KafkaAuthenticator(
            Authenticator authenticator,
            ExceptionMapper errors,
            ClientConnection connection,
            Function<Session, CompletionStage<Void>> admission) {
        this.authenticator = authenticator;
        this.errors = errors;
        this.connection = connection;
        this.admission = admission;
    }

    public void register(KafkaHandlers ofConnection) {
        ofConnection.add(ApiKeys.SASL_HANDSHAKE, 0, 1, SaslHandshakeRequestData.class, this::onHandshake);
        ofConnection.add(ApiKeys.SASL_AUTHENTICATE, 0, 2, SaslAuthenticateRequestData.class, this::onAuthenticate);
    }

    /** Returns the identity of the connection. Its methods throw NOT_AUTHENTICATED until there is one. */
    public Session session() {
        return session;
    }

    public boolean isAuthenticated() {
        return session.isAuthenticated();
    }

    /** Returns whether the client can be identified without SASL. */
    public boolean isSaslOptional() {
        boolean hasCertificate =
                connection.tlsSession().flatMap(BrokerTls::certificateOf).isPresent();
        return !authenticator.isEnabled()
                || connection
                        .security()
                        .map(security ->
                                security == ListenerSecurity.PLAINTEXT || (!security.usesSasl() && hasCertificate))
                        .orElse(hasCertificate);
    }

    public boolean expectsRawToken() {
        return state == State.RAW_TOKENS;
    }

    /** Returns whether a request must wait for {@link #authenticateWithoutSasl}. */
    public boolean needsAuthenticationFor(short apiKey) {
        return state == State.INITIAL && apiKey != ApiKeys.API_VERSIONS.id && !isSasl(apiKey);
    }

    /** Returns whether a request may start. Otherwise it closes the connection. */
    public boolean permits(short apiKey) {
        State current = state;
        if (current == State.FAILED) {
            close("its authentication failed");
        } else if (isSasl(apiKey) || (current == State.INITIAL && apiKey == ApiKeys.API_VERSIONS.id)) {
            return true;
        } else if (current != State.AUTHENTICATED) {
            close("it sent a request with API key " + apiKey + " before it completed SASL");
        } else if (session.isValid()) {
            return true;
        } else {
            close("its credentials have expired or changed");
        }
        return false;
    }

    private static boolean isSasl(short apiKey) {
        return apiKey == ApiKeys.SASL_HANDSHAKE.id || apiKey == ApiKeys.SASL_AUTHENTICATE.id;
    }

    /** Identifies the client by its certificate, or as anonymous on a PLAINTEXT listener. */
    public CompletionStage<Void> authenticateWithoutSasl() {
        return closeOnFailure(connection.authenticate(authenticator, "").thenCompose(this::accept));
    }

    private CompletionStage<SaslHandshakeResponseData> onHandshake(
            SaslHandshakeRequestData data, KafkaRequest request) {
        boolean usesSasl = connection.security().map(ListenerSecurity::usesSasl).orElse(authenticator.isEnabled());
        List<String> enabled = usesSasl ? SaslMechanisms.NAMES : List.of();
        boolean isReauthentication =
                state == State.AUTHENTICATED && request.version() > 0 && mechanism.equals(data.mechanism());
        Errors error = Errors.NONE;
        if (!usesSasl) {
            error = Errors.ILLEGAL_SASL_STATE;
            closeAfterResponse(
                    request,
                    "it started SASL, but the port has no SASL (" + connection.securitySetting()
                            + "). Use security.protocol="
                            + connection.security().orElse(ListenerSecurity.PLAINTEXT));
        } else if (!enabled.contains(data.mechanism())) {
            error = Errors.UNSUPPORTED_SASL_MECHANISM;
            closeAfterResponse(
                    request,
                    "it requested the SASL mechanism '" + ClientText.escape(data.mechanism())
                            + "', which is not one of " + enabled);
        } else if (state != State.INITIAL && !isReauthentication) {
            error = Errors.ILLEGAL_SASL_STATE;
            closeAfterResponse(request, "it sent an unexpected SaslHandshake");
        } else {
            mechanism = data.mechanism();
            exchange = SaslMechanisms.start(mechanism, authenticator, connection.remoteAddress());
            state = request.version() == 0 ? State.RAW_TOKENS : State.SASL_REQUESTS;
        }
        return CompletableFuture.completedFuture(
                new SaslHandshakeResponseData().setErrorCode(error.code()).setMechanisms(enabled));
    }

    private CompletionStage<SaslAuthenticateResponseData> onAuthenticate(
            SaslAuthenticateRequestData data, KafkaRequest request) {
        SaslAuthenticateResponseData response = new SaslAuthenticateResponseData().setErrorMessage(null);
        if (state != State.SASL_REQUESTS) {
            closeAfterResponse(request, "it sent SaslAuthenticate without SaslHandshake");
            return CompletableFuture.completedFuture(response.setErrorCode(Errors.ILLEGAL_SASL_STATE.code())
                    .setErrorMessage("SaslAuthenticate must follow a successful SaslHandshake"));
        }
        return evaluate(ByteBuffer.wrap(data.authBytes())).handle((step, thrown) -> {
            if (thrown == null) {
                return response.setAuthBytes(step.response().getBytes(StandardCharsets.UTF_8))
                        .setSessionLifetimeMs(lifetimeMillis(step.session()));
            }
            ApiError error = request.error(thrown);
            if (!(error instanceof SecurityError.NotAuthenticated)) {
                request.omitResponse(); // Clients retry after a disconnect, but give up after any SASL error.
            }
            closeAfterResponse(request, "its authentication failed: " + KafkaErrors.message(error));
            return response.setErrorCode(Errors.SASL_AUTHENTICATION_FAILED.code())
                    .setErrorMessage(KafkaErrors.message(error));
        });
    }

    /** Returns 0 if the client need not authenticate again. */
    private static long lifetimeMillis(@Nullable Session authenticated) {
        OptionalLong remaining = authenticated == null ? OptionalLong.empty() : authenticated.remainingMillis();
        // A session that is just expiring must not get 0, which means an unlimited lifetime.
        return remaining.isPresent() ? Math.max(1, remaining.getAsLong()) : 0;
    }

    /** Returns the response to a SASL message without a Kafka header. A failure closes the connection. */
    public CompletionStage<byte[]> onRawToken(ByteBuffer token) {
        return closeOnFailure(evaluate(token)).thenApply(step -> step.response().getBytes(StandardCharsets.UTF_8));
    }

    private CompletionStage<SaslExchange.Step> evaluate(ByteBuffer token) {
        return CompletableFuture.completedFuture(
                        StandardCharsets.UTF_8.decode(token).toString())
                .thenCompose(message -> Objects.requireNonNull(exchange).evaluate(message))
                .thenCompose(step -> step.session() == null
                        ? CompletableFuture.completedFuture(step)
                        : accept(step.session()).thenApply(accepted -> step));
    }

    private CompletionStage<Void> accept(Session authenticated) {
        // The connection's quota and share session belong to its first principal.
        if (session.isAuthenticated() && !session.principal().equals(authenticated.principal())) {
            throw SaslExchange.invalid("re-authentication cannot change the principal");
        }
        return admission.apply(authenticated).thenRun(() -> {
            exchange = null;
            // The session comes first, because the event loop uses it as soon as it sees the new state.
            session.set(authenticated);
            state = State.AUTHENTICATED;
        });
    }

    private <T> CompletionStage<T> closeOnFailure(CompletionStage<T> attempt) {
        return attempt.whenComplete((result, thrown) -> {
            if (thrown != null) {
                close("its authentication failed: " + KafkaErrors.message(errors.toApiError(thrown)));
            }
        });
    }

    /** Lets the client read the error. The state changes now, so that a pipelined request gets no second attempt. */
    private void closeAfterResponse(KafkaRequest request, String reason) {
        state = State.FAILED;
        request.onResponseWritten(() -> close(reason));
    }

    private void close(String reason) {
        state = State.FAILED;
        connection.close(CloseCause.NOT_AUTHENTICATED, reason);
    }
}
