package io.millrace.cluster.soak.application;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.Credentials;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.Resource;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;

/**
 * A user of the soak test, with its ACL rules and a quota.
 *
 * @param name the name of the user, of its group and of its transactional id
 * @param topic the topic of its application, which is either its own name or that of a permanent tenant
 * @param isPermanent whether it stays for the whole run
 */
public record Tenant(ProcessCluster cluster, String name, String topic, boolean isPermanent) {
    static final String PASSWORD = "the password of a test";

    private static final long QUOTA_BYTES_PER_SECOND = 10 << 20;

    private static final Set<ErrorCode> ALREADY_DONE = Set.of(
            ErrorCode.USER_ALREADY_EXISTS,
            ErrorCode.UNKNOWN_USER,
            ErrorCode.UNKNOWN_TOPIC,
            ErrorCode.UNKNOWN_GROUP,
            ErrorCode.ROUTE_ALREADY_EXISTS,
            ErrorCode.UNKNOWN_ROUTE);

    boolean ownsTopic() {
        return topic.equals(name);
    }

    /** Creates the user. The call can be repeated after a failure. */
    public void create(MillraceClient operator) {
        unlessAlreadyDone(() -> operator.security().createUser(name, PASSWORD));
        operator.security().createAcls(rules());
        setQuota(operator, QUOTA_BYTES_PER_SECOND);
    }

    /** Deletes the user. The call can be repeated after a failure. */
    public void delete(MillraceClient operator) {
        setQuota(operator, 0);
        operator.security().deleteAcls(rules());
        unlessAlreadyDone(() -> operator.security().deleteUser(name));
    }

    /** Returns a new client that acts as this user. */
    MillraceClient connect() {
        return cluster.clientBuilder()
                .credentials(Credentials.password(name, PASSWORD))
                .clientId(name)
                .build();
    }

    /** Creates or deletes something, which an earlier attempt with an unknown outcome may have done. */
    static void unlessAlreadyDone(Runnable change) {
        try {
            change.run();
        } catch (MillraceException e) {
            if (!ALREADY_DONE.contains(e.errorCode())) {
                throw e;
            }
        }
    }

    private void setQuota(MillraceClient operator, long bytesPerSecond) {
        OptionalLong rate = OptionalLong.of(bytesPerSecond);
        operator.security().alterQuota(Principal.user(name), new Quota(rate, rate, OptionalInt.empty()));
    }

    private List<Acl> rules() {
        Principal user = Principal.user(name);
        List<Acl> rules = new ArrayList<>();
        for (Resource resource : List.of(Resource.topic(topic), Resource.group(name), Resource.transactionalId(name))) {
            rules.add(Acl.allow(user, Operation.ALL, resource).prefixed());
        }
        return rules;
    }
}
