package io.millrace.client.admin;

import io.millrace.client.common.MillraceException;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.CertificateId;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.security.Resource;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SortedMap;
import org.jspecify.annotations.Nullable;

/**
 * A client that manages users, ACLs and quotas. Each method blocks until it completes, for at most the client's
 * timeout. A change returns once it is committed; each broker applies it a moment later.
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
     * The identity of a client. Immutable.
     *
     * @param principal the principal, or {@link Principal#ANONYMOUS} without security or on a PLAINTEXT listener
     * @param mechanism {@code password}, {@code certificate}, {@code token}, {@code anonymous} or {@code none}
     * @param superUser whether the client may perform every operation regardless of the ACLs
     */
    record Identity(Principal principal, String mechanism, boolean superUser) {}

    /**
     * The result of an ACL check. Immutable.
     *
     * @param allowed whether the operation is allowed
     * @param superUser whether it is allowed because the principal is a super user
     * @param rule the rule that decided; empty for a super user, and if no rule matches
     */
    record AclCheck(boolean allowed, boolean superUser, Optional<Acl> rule) {}

    /**
     * Returns the identity with which this client has authenticated.
     *
     * @return the identity
     */
    Identity identity();

    /**
     * Creates an ordinary user; see {@link #createUser(String, String, boolean)}.
     *
     * @param name the user's name
     * @param password the user's password
     * @return the new user
     */
    default UserListing createUser(String name, String password) {
        return createUser(name, password, false);
    }

    /**
     * Creates a user. Only a super user may create a super user.
     *
     * @param name 1 to 128 bytes, without colons or control characters
     * @param password 8 to 256 characters
     * @param superUser whether the user may perform every operation regardless of the ACLs
     * @return the new user
     * @throws MillraceException USER_ALREADY_EXISTS, or a common error
     */
    UserListing createUser(String name, String password, boolean superUser);

    /**
     * Changes a user. A new password ends the sessions that used the old one. Only a super user may change a super user
     * or make one.
     *
     * @param name the user's name
     * @param password the new password, or null to keep it
     * @param superUser the new super user status, or null to keep it
     * @return the user after the change
     * @throws MillraceException UNKNOWN_USER, LAST_SUPER_USER, or a common error
     */
    UserListing alterUser(String name, @Nullable String password, @Nullable Boolean superUser);

    /**
     * Deletes a user and ends its sessions. ACLs and quotas that name the user remain.
     *
     * @param name the user's name
     * @throws MillraceException UNKNOWN_USER, LAST_SUPER_USER, or a common error
     */
    void deleteUser(String name);

    /**
     * Lists the users that have a password.
     *
     * @return the users, ordered by name
     */
    List<UserListing> listUsers();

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
    default List<Acl> listAcls() {
        return listAcls(null, null, "");
    }

    /**
     * Lists the ACL rules that match a filter.
     *
     * @param principal the principal as it is written in the rule, or null for all
     * @param resourceType the kind of resource, or null for all
     * @param resourceName selects the rules that apply to this name, including prefixes and {@code *}; empty for all
     * @return the rules, ordered by resource
     */
    List<Acl> listAcls(@Nullable Principal principal, Resource.@Nullable Type resourceType, String resourceName);

    /**
     * Checks an operation from this client's address; see {@link #checkAcl(Principal, String, Operation, Resource)}.
     *
     * @param principal the principal, or null for this client
     * @param operation the operation
     * @param resource the resource
     * @return the decision
     */
    default AclCheck checkAcl(@Nullable Principal principal, Operation operation, Resource resource) {
        return checkAcl(principal, "", operation, resource);
    }

    /**
     * Returns whether a principal may perform an operation, and the rule that decides it.
     *
     * @param principal the principal, or null for this client. Checking another one requires DESCRIBE on the cluster
     * @param host the principal's IP address, or an empty string for this client's
     * @param operation any operation except ALL
     * @param resource the resource, which need not exist
     * @return the decision
     */
    AclCheck checkAcl(@Nullable Principal principal, String host, Operation operation, Resource resource);

    /**
     * Changes the quota of a user.
     *
     * @param principal a user, or {@link Principal#ANY_USER} for the default quota
     * @param change the limits to change. An absent limit keeps its value, and 0 removes the limit
     * @return the quota after the change
     */
    Quota alterQuota(Principal principal, Quota change);

    /**
     * Lists the quotas that name no client id.
     *
     * @return the quotas by principal, with the default quota under {@link Principal#ANY_USER}
     */
    SortedMap<Principal, Quota> listQuotas();

    /**
     * Changes the quota of a user, of a Kafka client id, or of both.
     *
     * @param entity the clients that the quota applies to
     * @param change the limits to change. An absent limit keeps its value, and 0 removes the limit
     * @return the quota after the change
     */
    default Quota alterQuota(QuotaEntity entity, Quota change) {
        throw new UnsupportedOperationException("this implementation has no quotas by entity");
    }

    /**
     * Lists all quotas, including those that name a client id.
     *
     * @return the quotas by entity
     */
    default SortedMap<QuotaEntity, Quota> listAllQuotas() {
        throw new UnsupportedOperationException("this implementation has no quotas by entity");
    }

    /**
     * Returns the disk space and the capacities that principals use.
     *
     * @return all owners if this client has DESCRIBE on the cluster, and otherwise only its own principal
     */
    default UsageReport usage() {
        throw new UnsupportedOperationException("this implementation does not report usage");
    }

    /**
     * Revokes a broker or client certificate. All brokers reject it, and close the connections that use it.
     *
     * @param certificate the certificate, which may already be revoked
     * @param force whether to revoke it even if a live broker uses it. Otherwise, that fails with INVALID_REQUEST
     */
    void revokeCertificate(CertificateId certificate, boolean force);

    /**
     * Undoes all revocations that match a certificate.
     *
     * @param certificate the certificate, which need not be revoked
     */
    void unrevokeCertificate(CertificateId certificate);

    /**
     * Lists the revoked certificates.
     *
     * @return the entries of the deny list
     */
    List<CertificateId> listRevokedCertificates();
}
