package io.millrace.protocol.security;

/**
 * The identity on whose behalf a request runs, in Kafka's model.
 *
 * @param type the kind of identity, such as {@code User}
 */
public record Principal(String type, String name) {
    /** The principal of a client that has not authenticated. */
    public static final Principal ANONYMOUS = new Principal("User", "ANONYMOUS");

    @Override
    public String toString() {
        return type + ":" + name;
    }
}
