package io.millrace.node.security.authentication;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.errors.SecurityError;
import io.millrace.node.security.Session;
import io.millrace.protocol.security.Principal;
import org.junit.jupiter.api.Test;

class SessionCacheTest {
    private static final class UserSession implements Session {
        boolean isDeleted;

        @Override
        public Principal principal() {
            return Principal.user("alice");
        }

        @Override
        public String mechanism() {
            return PasswordVerifier.MECHANISM;
        }

        @Override
        public void checkValid() {
            if (isDeleted) {
                throw new SecurityError.SessionExpired("the user was deleted").asException();
            }
        }
    }

    @Test
    void sessionsOfDeletedUsersLeaveWithoutALookup() {
        SessionCache cache = new SessionCache();
        cache.put("permanent", new UserSession());
        for (int i = 0; i < 1_000; i++) {
            UserSession session = new UserSession();
            cache.put("temporary-" + i, session);
            session.isDeleted = true;
        }

        assertThat(cache.size()).isLessThan(5);
        assertThat(cache.get("permanent")).isPresent();
    }
}
