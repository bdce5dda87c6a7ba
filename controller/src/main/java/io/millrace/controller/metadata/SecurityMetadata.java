package io.millrace.controller.metadata;

import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import java.util.Collections;
import java.util.NavigableMap;
import java.util.NavigableSet;
import java.util.Optional;
import java.util.TreeMap;
import java.util.TreeSet;

/**
 * The users, ACL rules and quotas of the cluster. {@link ClusterMetadata} keeps the same instance until one of them
 * changes, so readers can cache an index by identity.
 *
 * @param users the users that have a password, by name
 * @param quotas the quotas by principal; {@link Principal#ANY_USER} has the default quota
 * @param initialized whether the initial users have been created, which happens once per cluster
 */
public record SecurityMetadata(
        NavigableMap<String, User> users,
        NavigableSet<Acl> acls,
        NavigableMap<Principal, Quota> quotas,
        boolean initialized) {

    public static final SecurityMetadata EMPTY =
            new SecurityMetadata(new TreeMap<>(), new TreeSet<>(), new TreeMap<>(), false);

    public SecurityMetadata {
        users = Collections.unmodifiableNavigableMap(new TreeMap<>(users));
        acls = Collections.unmodifiableNavigableSet(new TreeSet<>(acls));
        quotas = Collections.unmodifiableNavigableMap(new TreeMap<>(quotas));
    }

    public Optional<User> user(String name) {
        return Optional.ofNullable(users.get(name));
    }

    /** Returns whether the principal is a user with the super user flag. Settings can name further super users. */
    public boolean isSuperUser(Principal principal) {
        User user = users.get(principal.name());
        return user != null && user.superUser() && principal.type().equals(Principal.USER);
    }
}
