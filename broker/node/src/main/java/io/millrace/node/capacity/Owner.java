package io.millrace.node.capacity;

import io.millrace.protocol.security.Principal;

/**
 * The principal that sends a request, and that owns the state which the request creates.
 *
 * @param principal such as {@code User:eve}; empty if there is none
 * @param exempt whether only the total of a capacity limits the principal, as for a super user
 */
public record Owner(String principal, boolean exempt) {
    /** The broker itself, every caller without security, and the owner of state that was stored without one. */
    public static final Owner NONE = new Owner("", true);

    public Owner {
        exempt = exempt || principal.isEmpty();
    }

    /** Returns the owner for a caller. The anonymous principal is a super user exactly if security is off. */
    public static Owner of(Principal principal, boolean superUser) {
        return superUser && principal.equals(Principal.ANONYMOUS) ? NONE : new Owner(principal.toString(), superUser);
    }

    /** Returns the principal whose fair share is charged, or an empty string if the owner is exempt. */
    public String account() {
        return exempt ? "" : principal;
    }

    public static Owner ofAccount(String account) {
        return new Owner(account, false);
    }

    /** Returns whether a caller may act as this owner. State without a principal is open to all callers. */
    public boolean admits(Owner caller) {
        return principal.isEmpty() || caller.principal.isEmpty() || principal.equals(caller.principal);
    }

    /** Returns the principal, or the given name if there is none. */
    public String principalOr(String name) {
        return principal.isEmpty() ? name : principal;
    }
}
