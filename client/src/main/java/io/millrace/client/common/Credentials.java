package io.millrace.client.common;

import java.util.function.Supplier;

/** The password or token with which a client authenticates. A client sends credentials only over TLS. Immutable. */
public sealed interface Credentials {
    /**
     * Authenticates as a user that is stored in the cluster.
     *
     * @param user the user's name
     * @param password the user's password
     * @return the credentials
     * @throws IllegalArgumentException if the name is empty or contains a colon
     */
    static Credentials password(String user, String password) {
        return new Password(user, password);
    }

    /**
     * Authenticates with OAuth 2 bearer tokens. The client asks the supplier for each gRPC call and each new
     * connection, so the supplier should cache its token and replace it shortly before it expires.
     *
     * <p>The supplier may block. It runs on a worker thread, and one client never calls it concurrently. If it throws
     * or takes more than 5 seconds, the attempt fails with {@link ErrorCode#AUTHENTICATION_UNAVAILABLE} and is retried.
     *
     * @param tokens returns the current token, without the prefix {@code Bearer}
     * @return the credentials
     */
    static Credentials token(Supplier<String> tokens) {
        return new Token(tokens);
    }

    /**
     * A user name and a password.
     *
     * @param user the user's name
     * @param password the user's password, which {@link #toString} omits
     */
    record Password(String user, String password) implements Credentials {
        /**
         * Creates validated credentials.
         *
         * @param user the user's name
         * @param password the user's password
         * @throws IllegalArgumentException if the name is empty or contains a colon
         */
        public Password {
            if (user.isEmpty() || user.contains(":")) {
                throw new IllegalArgumentException("a user name must not be empty or contain a colon");
            }
        }

        @Override
        public String toString() {
            return "Password[user=" + user + "]";
        }
    }

    /**
     * A source of bearer tokens.
     *
     * @param tokens returns the current token; see {@link Credentials#token}
     */
    record Token(Supplier<String> tokens) implements Credentials {
        @Override
        public String toString() {
            return "Token";
        }
    }
}
