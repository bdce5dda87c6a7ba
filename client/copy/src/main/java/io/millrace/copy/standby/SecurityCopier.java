package io.millrace.copy.standby;

import com.google.common.collect.Lists;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.SecurityAdmin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.CopyException;
import io.millrace.copy.Tasks;
import io.millrace.copy.checkpoint.CheckpointClient;
import io.millrace.copy.log.CopierStore;
import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Quota;
import io.millrace.protocol.security.QuotaEntity;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.CheckAclRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.StandbyRole;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.UnrevokeCertificateRequest;
import io.millrace.protocol.v1.UserBackup;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.OptionalDouble;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import java.util.TreeMap;
import java.util.stream.Collectors;

/**
 * One pass that copies the users, ACLs, certificate revocations and quotas. The standby keeps the super users that were
 * created in it, so that its operators are not locked out. It also keeps its own revocations, which can name the
 * certificates of its brokers.
 */
record SecurityCopier(MillraceClient target, CopierStore store, List<String> problems) {
    private static final int ACLS_PER_REQUEST = 1_000;
    private static final Quota REMOVE_LIMITS = new Quota(
            OptionalLong.of(0),
            OptionalLong.of(0),
            OptionalInt.of(0),
            OptionalDouble.of(0),
            OptionalDouble.of(0),
            OptionalLong.of(0));

    void copy(StateItem source, StateItem standby) {
        Map<String, StateEntry> wanted = byKey(source);
        Map<String, StateEntry> current = byKey(standby);
        StateEntry wantedAcls = wanted.remove("acls");
        StateEntry currentAcls = current.remove("acls");
        if (wantedAcls != null && currentAcls != null) {
            copyAcls(aclsOf(wantedAcls), aclsOf(currentAcls));
        } else {
            wanted.values().removeIf(entry -> !entry.hasQuota());
            current.values().removeIf(entry -> !entry.hasQuota());
            if (wantedAcls != null) {
                problems.add("cannot copy users and ACLs: security is disabled in the standby; enable it");
            }
        }
        store.put(
                wanted.keySet().stream()
                        .filter(key -> key.startsWith("revocation "))
                        .toList(),
                CopierStore.COPIED);
        wanted.forEach((key, entry) -> {
            StateEntry old = current.remove(key);
            if (!entry.equals(old) && (old == null || !isOwn(key, old))) {
                change(key, () -> put(key, entry));
            }
        });
        current.forEach((key, old) -> {
            if (!isOwn(key, old)) {
                change(key, () -> delete(key, old));
            }
        });
    }

    /**
     * Adds DENY rules before ALLOW rules, and removes them after ALLOW rules. No intermediate state then allows a
     * request that both the old and the new rules forbid.
     */
    private void copyAcls(Set<Acl> wanted, Set<Acl> current) {
        Comparator<Acl> denialsLast = Comparator.comparing(acl -> acl.permission() == Acl.Permission.DENY);
        var added = wanted.stream().filter(acl -> !current.contains(acl)).sorted(denialsLast.reversed());
        var removed = current.stream().filter(acl -> !wanted.contains(acl)).sorted(denialsLast);
        if (!wanted.equals(current)) {
            change("ACLs", () -> {
                Lists.partition(added.toList(), ACLS_PER_REQUEST).forEach(target.security()::createAcls);
                Lists.partition(removed.toList(), ACLS_PER_REQUEST).forEach(target.security()::deleteAcls);
            });
        }
    }

    /** Returns whether the entry is a super user or a revocation that was created in the standby, and not copied. */
    private boolean isOwn(String key, StateEntry entry) {
        return !entry.hasQuota() && store.get(key).isEmpty() && (entry.hasRevocation() || isSuperUser(entry.getUser()));
    }

    /** The brokers' settings can name further super users. */
    private boolean isSuperUser(UserBackup user) {
        var request = CheckAclRequest.newBuilder()
                .setPrincipal(Principal.user(user.getName()).toString())
                .setOperation(AclBinding.Operation.ALTER)
                .setResourceType(AclBinding.ResourceType.CLUSTER)
                .setResourceName(Resource.CLUSTER.name());
        return user.getSuperUser()
                || target.call(SecurityServiceGrpc.getCheckAclMethod(), request.build())
                        .getSuperUser();
    }

    private void put(String key, StateEntry entry) {
        if (entry.hasQuota()) {
            QuotaEntity entity = QuotaConversions.entity(entry.getQuota());
            var all = QuotaConversions.toRequest(entity, REMOVE_LIMITS).toBuilder()
                    .mergeFrom(entry.getQuota());
            target.call(SecurityServiceGrpc.getAlterQuotaMethod(), all.build());
        } else {
            store.put(List.of(key), CopierStore.COPIED);
            if (!new CheckpointClient(target).add(entry)) {
                problems.add("cannot copy " + key + ": it was created in the standby at the same time");
            }
        }
    }

    private void delete(String key, StateEntry entry) {
        SecurityAdmin admin = target.security();
        switch (entry.getTypeCase()) {
            case QUOTA -> admin.alterQuota(QuotaConversions.entity(entry.getQuota()), REMOVE_LIMITS);
            case USER -> admin.deleteUser(entry.getUser().getName());
            default ->
                target.call(
                        SecurityServiceGrpc.getUnrevokeCertificateMethod(),
                        UnrevokeCertificateRequest.newBuilder()
                                .setCertificate(entry.getRevocation().getCertificate())
                                .build());
        }
        store.put(List.of(key), "");
    }

    /**
     * Makes a change after it has checked, with a linearizable read, that the cluster is still a standby. A copier can
     * be paused, and continue after its cluster has become the primary. A broker with old metadata would then accept
     * its requests, which would undo the changes that were made in the new primary.
     */
    private void change(String what, Runnable change) {
        if (new StandbyClient(target).describe().getRole().getKind() != StandbyRole.Kind.STANDBY) {
            throw new MillraceException(ErrorCode.ROLE_CHANGED, "the cluster is no longer a standby", Map.of());
        }
        Tasks.unlessRefused(what, problems, change);
    }

    private static Map<String, StateEntry> byKey(StateItem item) {
        Map<String, StateEntry> entries = new TreeMap<>();
        item.getEntriesList().forEach(entry -> entries.put(keyOf(entry), entry));
        return entries;
    }

    private static String keyOf(StateEntry entry) {
        var certificate = entry.getRevocation().getCertificate();
        return switch (entry.getTypeCase()) {
            case ACLS -> "acls";
            case QUOTA -> "quota " + QuotaConversions.entity(entry.getQuota());
            case USER -> "user " + entry.getUser().getName();
            case REVOCATION -> "revocation " + certificate.getSerialNumber() + " " + certificate.getIssuer();
            default ->
                throw new CopyException("a cluster has state of an unknown kind; use a later version of Millrace");
        };
    }

    private static Set<Acl> aclsOf(StateEntry entry) {
        return entry.getAcls().getAclsList().stream()
                .map(AclConversions::fromProto)
                .collect(Collectors.toSet());
    }
}
