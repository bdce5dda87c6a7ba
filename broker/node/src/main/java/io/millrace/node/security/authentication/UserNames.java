package io.millrace.node.security.authentication;

import io.millrace.protocol.security.Principal;

/** The rule for the user names that come from outside the cluster, in tokens and certificates. */
final class UserNames {
    private UserNames() {}

    /** Returns whether an ACL rule can name this user, and whether the name is free of a special meaning. */
    static boolean isValid(String name) {
        try {
            Principal user = Principal.user(name).requireUser();
            return !user.equals(Principal.ANY_USER) && !user.equals(Principal.ANONYMOUS);
        } catch (IllegalArgumentException e) {
            return false;
        }
    }
}
