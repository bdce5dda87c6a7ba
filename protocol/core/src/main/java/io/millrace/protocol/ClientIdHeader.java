package io.millrace.protocol;

import java.util.regex.Pattern;

/** The optional gRPC metadata entry that names a client in the descriptions of groups. */
public final class ClientIdHeader {
    /** The metadata key. */
    public static final String NAME = "millrace-client-id";

    /** The requirement of {@link #isValid}, for error messages. */
    public static final String RULE = "must have 1 to 249 printable ASCII characters, without spaces";

    private static final Pattern VALID = Pattern.compile("[!-~]{1,249}");

    private ClientIdHeader() {}

    public static boolean isValid(String clientId) {
        return VALID.matcher(clientId).matches();
    }
}
