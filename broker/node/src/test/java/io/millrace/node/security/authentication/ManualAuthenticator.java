package io.millrace.node.security.authentication;

import io.millrace.errors.ApiError;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import javax.net.ssl.SSLSession;

/** An authenticator whose attempts the test completes. It is also the session that it grants. */
public final class ManualAuthenticator implements Authenticator, Session {
    public final List<String> attempts = new ArrayList<>();
    public boolean expired;
    public String user = "alice";
    private CompletableFuture<Session> latest = new CompletableFuture<>();

    @Override
    public CompletionStage<Session> authenticate(
            String authorization, Optional<SSLSession> tls, InetSocketAddress client) {
        attempts.add(authorization);
        latest = new CompletableFuture<>();
        return latest;
    }

    public void accept() {
        latest.complete(this);
    }

    public void reject(ApiError error) {
        latest.completeExceptionally(error.asException());
    }

    @Override
    public Principal principal() {
        return Principal.user(user);
    }

    @Override
    public String mechanism() {
        return "password";
    }

    @Override
    public void checkValid() {
        if (expired) {
            throw new SecurityError.SessionExpired("expired").asException();
        }
    }
}
