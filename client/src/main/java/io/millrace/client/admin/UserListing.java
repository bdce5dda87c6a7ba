package io.millrace.client.admin;

import java.util.List;

/**
 * A user that authenticates with a password. Immutable.
 *
 * @param name the user's name
 * @param superUser whether the user may perform every operation regardless of the ACLs
 * @param mechanisms the SCRAM mechanisms for which a credential is stored, such as {@code SCRAM-SHA-256}
 */
public record UserListing(String name, boolean superUser, List<String> mechanisms) {
    /**
     * Creates a listing.
     *
     * @param name the user's name
     * @param superUser whether the user is a super user
     * @param mechanisms the SCRAM mechanisms; copied
     */
    public UserListing {
        mechanisms = List.copyOf(mechanisms);
    }
}
