package io.millrace.controller.metadata;

/** The reasons for which a {@link SecurityChange} is rejected. */
public enum SecurityRejection {
    UNKNOWN_USER("the user does not exist"),
    USER_EXISTS("the user already exists"),
    LAST_SUPER_USER("the user is the last super user"),
    SUPER_USER_REQUIRED("only a super user may create, alter or delete a super user"),
    TOO_MANY_USERS("a cluster can have at most " + SecurityMetadata.ENTRIES_MAX + " users; delete unused ones"),
    TOO_MANY_ACLS("a cluster can have at most " + SecurityMetadata.ENTRIES_MAX
            + " ACL rules; delete unused ones, or use prefixes"),
    TOO_MANY_REVOCATIONS("a cluster can have at most " + SecurityMetadata.REVOKED_MAX
            + " revoked certificates; unrevoke those that have expired"),
    TOO_MANY_QUOTAS("a cluster can have at most " + SecurityMetadata.ENTRIES_MAX
            + " quotas; remove unused ones, or use the default quota");

    private final String text;

    SecurityRejection(String text) {
        this.text = text;
    }

    public String text() {
        return text;
    }
}
