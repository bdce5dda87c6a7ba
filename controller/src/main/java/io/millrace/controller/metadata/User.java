package io.millrace.controller.metadata;

import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.ScramCredential;
import io.millrace.protocol.security.ScramMechanism;
import java.util.Collections;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;

/**
 * A user that authenticates with a password.
 *
 * @param superUser whether the user may perform every operation regardless of the ACLs
 * @param credentials the hashes of the password, the most recently set one first. The order is also stored. A new
 *     password always yields new hashes, because the salt is random.
 */
public record User(String name, boolean superUser, Map<ScramMechanism, ScramCredential> credentials) {
    public static final int NAME_LENGTH_MAX = 128;

    public User {
        credentials = Collections.unmodifiableMap(new LinkedHashMap<>(credentials));
    }

    public static User of(String name, boolean superUser, List<ScramCredential> credentials) {
        Map<ScramMechanism, ScramCredential> byMechanism = new TreeMap<>();
        credentials.forEach(credential -> byMechanism.put(credential.mechanism(), credential));
        return new User(name, superUser, byMechanism);
    }

    /** Returns why a user cannot have this name, or empty if it can. */
    public static Optional<String> validateName(String name) {
        if (!name.matches("[A-Za-z0-9._@-]{1," + NAME_LENGTH_MAX + "}")) {
            return Optional.of("a user name must consist of 1 to " + NAME_LENGTH_MAX
                    + " letters, digits and the characters . _ @ -");
        }
        return name.equals(Principal.ANONYMOUS.name())
                ? Optional.of("the user name " + name + " is reserved")
                : Optional.empty();
    }

    /** Returns the credential that a plain password is checked against, which is the most recently set one. */
    public Optional<ScramCredential> latestCredential() {
        return credentials.values().stream().findFirst();
    }

    public Principal principal() {
        return Principal.user(name);
    }
}
