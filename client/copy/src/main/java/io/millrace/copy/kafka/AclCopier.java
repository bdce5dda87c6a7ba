package io.millrace.copy.kafka;

import io.millrace.client.admin.SecurityAdmin;
import io.millrace.copy.log.CopierStore;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Resource;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;

/**
 * The writer of the translated ACLs. It records each rule before it creates it, and removes only recorded rules. A
 * revocation therefore arrives even after a restart, and the target's own rules stay. Not thread-safe.
 */
final class AclCopier {
    private static final int REQUEST_RULES_MAX = 1_000;

    private final SecurityAdmin target;
    private final CopierStore store;
    private final String clusterId;

    AclCopier(SecurityAdmin target, CopierStore store, String clusterId) {
        this.target = target;
        this.store = store;
        this.clusterId = clusterId;
    }

    /** Applies and reports the differences. The rules of other topics do not change. */
    void copy(Set<Acl> wanted, Set<String> topics, Consumer<String> report) {
        Set<Acl> existing = new TreeSet<>(target.listAcls());
        List<Acl> added =
                wanted.stream().filter(rule -> !existing.contains(rule)).toList();
        List<Acl> removed = existing.stream()
                .filter(rule -> rule.resourceType() != Resource.Type.TOPIC || topics.contains(rule.resourceName()))
                .filter(rule -> !wanted.contains(rule) && clusterId.equals(store.get(keyOf(rule))))
                .toList();
        if (added.isEmpty() && removed.isEmpty()) {
            return;
        }
        // In this order, an interruption leaves no ALLOW rule without its DENY rules.
        inBatches(removed, Acl.Permission.ALLOW, this::delete);
        inBatches(added, Acl.Permission.DENY, this::create);
        inBatches(added, Acl.Permission.ALLOW, this::create);
        inBatches(removed, Acl.Permission.DENY, this::delete);
        report.accept("ACL rules added " + added.size() + ", removed " + removed.size());
    }

    private void create(List<Acl> rules) {
        store.put(rules.stream().map(AclCopier::keyOf).toList(), clusterId);
        target.createAcls(rules);
    }

    private void delete(List<Acl> rules) {
        target.deleteAcls(rules);
        store.put(rules.stream().map(AclCopier::keyOf).toList(), "");
    }

    private static void inBatches(List<Acl> rules, Acl.Permission permission, Consumer<List<Acl>> change) {
        List<Acl> all =
                rules.stream().filter(rule -> rule.permission() == permission).toList();
        for (int from = 0; from < all.size(); from += REQUEST_RULES_MAX) {
            change.accept(all.subList(from, Math.min(all.size(), from + REQUEST_RULES_MAX)));
        }
    }

    /** The key is stored, so it must not change. No field can contain a tab. */
    private static String keyOf(Acl rule) {
        return rule.permission() + "\t" + rule.principal() + "\t" + rule.host() + "\t" + rule.operation() + "\t"
                + rule.resourceType() + "\t" + rule.patternType() + "\t" + rule.resourceName();
    }
}
