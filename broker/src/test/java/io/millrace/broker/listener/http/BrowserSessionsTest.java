package io.millrace.broker.listener.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.http.javadsl.model.HttpEntity;
import akka.http.javadsl.model.HttpHeader;
import akka.http.javadsl.model.HttpRequest;
import akka.http.javadsl.model.HttpResponse;
import akka.http.javadsl.model.headers.RawHeader;
import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.errors.ApiException;
import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import org.junit.jupiter.api.Test;

class BrowserSessionsTest {
    private long nowMillis;
    private boolean revoked;
    private final BrowserSessions sessions = new BrowserSessions("1", () -> nowMillis);

    private HttpResponse loginResponse(String user) {
        return sessions.logIn(new Session() {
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
                if (revoked) {
                    throw new SecurityError.SessionExpired("the password has changed").asException();
                }
            }
        });
    }

    /** Logs in, and returns a request with the new session's secrets. */
    private HttpRequest logIn(String user) {
        HttpResponse response = loginResponse(user);
        String body = ((HttpEntity.Strict) response.entity()).getData().utf8String();
        return HttpRequest.create()
                .addHeader(HttpHeader.parse(
                        "Cookie",
                        response.getHeader("Set-Cookie").orElseThrow().value().split(";", 2)[0]))
                .addHeader(RawHeader.create(
                        BrowserSessions.TOKEN_HEADER,
                        Json.read(body, JsonNode.class).path("csrfToken").asText()));
    }

    @Test
    void cookieIsHiddenFromScriptsAndOtherSites() {
        String cookie =
                loginResponse("alice").getHeader("Set-Cookie").orElseThrow().value();

        assertThat(cookie.split("; ", -1)).contains("Secure", "HttpOnly", "SameSite=Strict");
        assertThat(cookie).doesNotContain("Domain");
    }

    @Test
    void requestNeedsTheCookieAndTheTokenOfOneSession() {
        HttpRequest alice = logIn("alice");
        HttpHeader otherToken =
                logIn("bob").getHeader(BrowserSessions.TOKEN_HEADER).orElseThrow();

        assertThat(sessions.find(alice).map(Session::principal)).contains(Principal.user("alice"));
        assertThat(sessions.find(alice.removeHeader("Cookie"))).isEmpty();
        assertThat(sessions.find(alice.removeHeader(otherToken.name()))).isEmpty();
        assertThat(sessions.find(alice.removeHeader(otherToken.name()).addHeader(otherToken)))
                .isEmpty();
    }

    @Test
    void sessionExpiresAndCannotExtendItself() {
        HttpRequest request = logIn("alice");
        Session session = sessions.find(request).orElseThrow();

        assertThatThrownBy(() -> sessions.logIn(session)).isInstanceOf(ApiException.class);
        nowMillis = BrowserSessions.LIFETIME.toMillis();
        assertThat(sessions.find(request)).isEmpty();
    }

    @Test
    void sessionEndsWithALogoutOrWithItsCredentials() {
        HttpRequest first = logIn("alice");
        HttpRequest second = logIn("alice");

        sessions.logOut(sessions.find(first).orElseThrow());
        assertThat(sessions.find(first)).isEmpty();
        assertThat(sessions.find(second)).isPresent();
        revoked = true;
        assertThat(sessions.find(second)).isEmpty();
    }

    @Test
    void userAtTheLimitReplacesOnlyItsOwnOldestSession() {
        HttpRequest bob = logIn("bob");
        HttpRequest oldest = logIn("alice");
        for (int i = 0; i < BrowserSessions.PER_USER_MAX; i++) {
            logIn("alice");
        }

        assertThat(sessions.find(oldest)).isEmpty();
        assertThat(sessions.find(bob)).isPresent();
    }
}
