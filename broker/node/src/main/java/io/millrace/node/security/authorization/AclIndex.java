package io.millrace.node.security.authorization;

import io.millrace.node.security.AclDecision;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * An immutable hash index of ACL rules. The cost of a decision depends on the length of the resource name, not on the
 * number of rules.
 */
final class AclIndex {
    private record Key(Principal principal, String host, Resource.Type type) {}

    /** The rules of one key. */
    private static final class Patterns {
        final List<Acl> all = new ArrayList<>();
        final Map<String, List<Acl>> literals = new HashMap<>();
        final Map<String, List<Acl>> prefixes = new HashMap<>();
        final BitSet prefixLengths = new BitSet();

        void add(Acl rule) {
            boolean prefixed = rule.patternType() == Acl.PatternType.PREFIXED;
            all.add(rule);
            (prefixed ? prefixes : literals)
                    .computeIfAbsent(rule.resourceName(), name -> new ArrayList<>(1))
                    .add(rule);
            if (prefixed) {
                prefixLengths.set(rule.resourceName().length());
            }
        }
    }

    private final Map<Key, Patterns> byKey = new HashMap<>();

    AclIndex(Collection<Acl> rules) {
        for (Acl rule : rules) {
            byKey.computeIfAbsent(new Key(rule.principal(), rule.host(), rule.resourceType()), key -> new Patterns())
                    .add(rule);
        }
    }

    /** Returns the decision of a matching DENY rule, or else of a matching ALLOW rule. */
    AclDecision decide(Principal principal, String host, Operation operation, Resource resource) {
        String name = resource.name();
        Acl found = null;
        for (Patterns patterns : patternsOf(principal, host, resource.type())) {
            found = strongest(found, patterns.literals.get(name), operation);
            found = strongest(found, patterns.literals.get(Acl.ANY), operation);
            for (int length = patterns.prefixLengths.previousSetBit(name.length());
                    length >= 0;
                    length = patterns.prefixLengths.previousSetBit(length - 1)) {
                found = strongest(found, patterns.prefixes.get(name.substring(0, length)), operation);
            }
        }
        // A principal's own rules come first, so an ALLOW rule for all users is found only if none of them matches.
        if (found != null
                && principal.equals(Principal.ANONYMOUS)
                && found.permission() == Acl.Permission.ALLOW
                && found.principal().equals(Principal.ANY_USER)) {
            return AclDecision.NO_RULE;
        }
        return found == null ? AclDecision.NO_RULE : AclDecision.of(found);
    }

    /** Returns an ALLOW decision if the operation is allowed on at least one topic, which need not exist. */
    AclDecision decideForAnyTopic(Principal principal, String host, Operation operation) {
        for (Patterns patterns : patternsOf(principal, host, Resource.Type.TOPIC)) {
            for (Acl rule : patterns.all) {
                if (rule.permission() == Acl.Permission.ALLOW && covers(rule, operation)) {
                    // A rule cannot contain NUL, so only a DENY rule that covers the whole prefix matches this name.
                    Resource sample = Resource.topic(
                            rule.resourceName() + (rule.patternType() == Acl.PatternType.PREFIXED ? "\0" : ""));
                    if (sample.type() == Resource.Type.TOPIC
                            && decide(principal, host, operation, sample).allowed()) {
                        return AclDecision.of(rule);
                    }
                }
            }
        }
        return AclDecision.NO_RULE;
    }

    private List<Patterns> patternsOf(Principal principal, String host, Resource.Type type) {
        List<Patterns> found = new ArrayList<>(4);
        addIfPresent(found, new Key(principal, host, type));
        addIfPresent(found, new Key(principal, Acl.ANY, type));
        addIfPresent(found, new Key(Principal.ANY_USER, host, type));
        addIfPresent(found, new Key(Principal.ANY_USER, Acl.ANY, type));
        return found;
    }

    private void addIfPresent(List<Patterns> found, Key key) {
        Patterns patterns = byKey.get(key);
        if (patterns != null) {
            found.add(patterns);
        }
    }

    private static @Nullable Acl strongest(@Nullable Acl found, @Nullable List<Acl> rules, Operation operation) {
        if (rules == null || (found != null && found.permission() == Acl.Permission.DENY)) {
            return found;
        }
        Acl allow = found;
        for (Acl rule : rules) {
            if (covers(rule, operation)) {
                if (rule.permission() == Acl.Permission.DENY) {
                    return rule;
                }
                allow = allow == null ? rule : allow;
            }
        }
        return allow;
    }

    /** As in Kafka, only an ALLOW rule implies another operation. */
    private static boolean covers(Acl rule, Operation operation) {
        if (rule.operation() == operation || rule.operation() == Operation.ALL) {
            return true;
        }
        return rule.permission() == Acl.Permission.ALLOW
                && switch (rule.operation()) {
                    case READ, WRITE, DELETE, ALTER -> operation == Operation.DESCRIBE;
                    case ALTER_CONFIGS -> operation == Operation.DESCRIBE_CONFIGS;
                    default -> false;
                };
    }
}
