package io.millrace.protocol.security;

import java.util.Comparator;

/**
 * The identity on whose behalf a request runs, in Kafka's model.
 *
 * @param type the kind of identity, such as {@code User}
 * @param name the name of the user, or the id of the broker
 */
public record Principal(String type, String name) implements Comparable<Principal> {
    /** The type of all clients, however they authenticate. */
    public static final String USER = "User";

    /** The type of brokers. */
    public static final String BROKER = "Broker";

    /** The maximum length of a name in an ACL rule or a quota. */
    public static final int NAME_LENGTH_MAX = 256;

    /** The principal of a client that has not authenticated. */
    public static final Principal ANONYMOUS = user("ANONYMOUS");

    /** Matches all users in an ACL rule, and names the default quota. */
    public static final Principal ANY_USER = user("*");

    private static final Comparator<Principal> ORDER =
            Comparator.comparing(Principal::type).thenComparing(Principal::name);

    /** Returns the principal of a client. */
    public static Principal user(String name) {
        return new Principal(USER, name);
    }

    /** Returns the user that a broker has named as {@code User:NAME}. Unlike {@link #parse}, it accepts any name. */
    public static Principal ofOwner(String text) {
        return user(text.substring(text.indexOf(':') + 1));
    }

    /** Returns the principal of a broker. */
    public static Principal broker(int id) {
        return new Principal(BROKER, Integer.toString(id));
    }

    /**
     * Parses {@code User:NAME} or {@code Broker:ID}.
     *
     * @throws IllegalArgumentException if the text has another form, or if the name is not valid
     */
    public static Principal parse(String text) {
        if (text.startsWith(USER + ":")) {
            return user(text.substring(USER.length() + 1)).requireUser();
        }
        if (text.matches(BROKER + ":[0-9]{1,9}")) {
            return broker(Integer.parseInt(text.substring(BROKER.length() + 1)));
        }
        throw new IllegalArgumentException("a principal must have the form User:NAME");
    }

    /**
     * Returns this principal if an ACL rule or a quota may name it.
     *
     * @throws IllegalArgumentException if it is not a user, or if the name is not valid
     */
    public Principal requireUser() {
        if (!type.equals(USER)) {
            throw new IllegalArgumentException("the principal must have the form User:NAME");
        }
        requireName("the name of a principal", name);
        return this;
    }

    static void requireName(String what, String name) {
        if (name.isEmpty() || name.length() > NAME_LENGTH_MAX) {
            throw new IllegalArgumentException(
                    what + " has " + name.length() + " characters; it must have 1 to " + NAME_LENGTH_MAX);
        }
        // UTF-8 cannot encode an unpaired surrogate, so such a name would change when it is stored.
        if (name.codePoints().anyMatch(c -> Character.isISOControl(c) || Character.getType(c) == Character.SURROGATE)) {
            throw new IllegalArgumentException(what + " must not contain control characters or unpaired surrogates");
        }
    }

    @Override
    public int compareTo(Principal other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return type + ":" + name;
    }
}
