package io.millrace.node.security;

import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Resource;
import java.util.Optional;

/**
 * Whether an operation is allowed, and why.
 *
 * @param superUser whether it is allowed regardless of the rules
 * @param rule the rule that decided, or empty if none did
 * @param deniedSource for a dead-letter topic, the source topic that may not be read, if that has decided
 */
public record AclDecision(boolean allowed, boolean superUser, Optional<Acl> rule, Optional<Resource> deniedSource) {
    public static final AclDecision SUPER_USER = new AclDecision(true, true, Optional.empty());
    public static final AclDecision NO_RULE = new AclDecision(false, false, Optional.empty());

    public AclDecision(boolean allowed, boolean superUser, Optional<Acl> rule) {
        this(allowed, superUser, rule, Optional.empty());
    }

    public static AclDecision of(Acl rule) {
        return new AclDecision(rule.permission() == Acl.Permission.ALLOW, false, Optional.of(rule));
    }
}
