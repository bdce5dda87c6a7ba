package io.millrace.broker.security;

import io.millrace.protocol.security.Acl;
import java.util.Optional;

/**
 * Whether an operation is allowed, and why.
 *
 * @param superUser whether it is allowed regardless of the rules
 * @param rule the rule that decided, or empty if none did
 */
public record AclDecision(boolean allowed, boolean superUser, Optional<Acl> rule) {
    public static final AclDecision SUPER_USER = new AclDecision(true, true, Optional.empty());
    public static final AclDecision NO_RULE = new AclDecision(false, false, Optional.empty());

    public static AclDecision of(Acl rule) {
        return new AclDecision(rule.permission() == Acl.Permission.ALLOW, false, Optional.of(rule));
    }
}
