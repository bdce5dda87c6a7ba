package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import java.util.Collection;
import java.util.List;
import java.util.SortedMap;

/**
 * A client for the everyday management of users, ACLs and quotas. Use {@code MillraceClient.call} for the other RPCs
 * of {@code SecurityService}. Each method blocks until it completes, for at most the client's timeout. A change returns
 * once it is committed; each broker applies it a moment later.
 *
 * <p>Methods fail with a {@link MillraceException}. The common errors are those of {@link Admin}, and INVALID_REQUEST.
 * The methods for users and ACLs fail with SECURITY_DISABLED in a cluster without security. A change is retried only if
 * it was certainly not applied.
 *
 * <p>Get an instance from {@code MillraceClient.security}. It is thread-safe and need not be closed. Applications may
 * implement this interface in tests.
 */
public interface SecurityAdmin {
    /**
     * Creates an ordinary user; see {@link #createUser(String, String, boolean)}.
     *
     * @param name the user's name
     * @param password the user's password
     */
    default void createUser(String name, String password) {
        createUser(name, password, false);
    }

    /**
     * Creates a user. Only a super user may create a super user.
     *
     * @param name 1 to 128 bytes, without colons or control characters
     * @param password 8 to 256 characters
     * @param superUser whether the user may perform every operation regardless of the ACLs
     * @throws MillraceException USER_ALREADY_EXISTS, or a common error
     */
    void createUser(String name, String password, boolean superUser);

    /**
     * Deletes a user and ends its sessions. ACLs and quotas that name the user remain.
     *
     * @param name the user's name
     * @throws MillraceException UNKNOWN_USER, LAST_SUPER_USER, or a common error
     */
    void deleteUser(String name);

    /**
     * Adds ACL rules atomically. A rule that already exists is not an error.
     *
     * @param acls 1 to 1,000 rules
     */
    void createAcls(Collection<Acl> acls);

    /**
     * Removes ACL rules atomically. A rule that does not exist is not an error.
     *
     * @param acls 1 to 1,000 rules, each of which must match in all fields
     */
    void deleteAcls(Collection<Acl> acls);

    /**
     * Lists all ACL rules.
     *
     * @return the rules, ordered by resource
     */
    List<Acl> listAcls();

    /**
     * Changes the quota of a user.
     *
     * @param principal a user, or {@link Principal#ANY_USER} for the default quota
     * @param change the limits to change. An absent limit keeps its value, and 0 removes the limit
     * @return the quota after the change
     */
    default Quota alterQuota(Principal principal, Quota change) {
        return alterQuota(QuotaEntity.of(principal), change);
    }

    /**
     * Changes the quota of a user, of a Kafka client id, or of both.
     *
     * @param entity the clients that the quota applies to
     * @param change the limits to change. An absent limit keeps its value, and 0 removes the limit
     * @return the quota after the change
     */
    Quota alterQuota(QuotaEntity entity, Quota change);

    /**
     * Lists all quotas, including those that name a client id.
     *
     * @return the quotas by entity
     */
    SortedMap<QuotaEntity, Quota> listAllQuotas();
}
