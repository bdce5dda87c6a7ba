package io.millrace.copy.kafka;

import io.millrace.copy.CopyException;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourceType;

/**
 * The translation of the source's ACLs into rules that allow nothing that the source denies. It performs no I/O.
 *
 * <p>A pattern for topics becomes a literal rule for each copy, so that it covers no other topic of the target.
 */
final class AclTranslator {
    /** The target's limit. */
    private static final int RULES_MAX = 10_000;

    private static final Set<ResourceType> COPIED_TYPES =
            Set.of(ResourceType.TOPIC, ResourceType.GROUP, ResourceType.TRANSACTIONAL_ID);
    private static final Set<Operation> READ_ONLY =
            Set.of(Operation.READ, Operation.DESCRIBE, Operation.DESCRIBE_CONFIGS);

    private AclTranslator() {}

    /** Returns the rules for these topics, and for all groups and transactional ids. Reports what it omits. */
    static Set<Acl> translate(Collection<AclBinding> source, Set<String> topics, Consumer<String> warn) {
        Set<Acl> rules = new TreeSet<>();
        List<AclBinding> skippedDenials = new ArrayList<>();
        for (AclBinding binding : source) {
            try {
                Acl rule = convert(binding);
                rules.addAll(rule.resourceType() == Resource.Type.TOPIC ? narrow(rule, topics, warn) : List.of(rule));
            } catch (IllegalArgumentException e) {
                warn.accept("ACL " + describe(binding) + " is not copied: " + e.getMessage());
                if (binding.entry().permissionType() != AclPermissionType.ALLOW) {
                    skippedDenials.add(binding);
                }
            }
            if (rules.size() > RULES_MAX) {
                throw new CopyException("the source's ACLs need more than the limit of " + RULES_MAX
                        + " rules. Omit --acls, and add rules with 'millrace acl add --prefixed'");
            }
        }
        for (AclBinding denial : skippedDenials) {
            for (Acl rule : rules.stream().filter(it -> mayRestrict(denial, it)).toList()) {
                warn.accept("ACL " + rule + " is not copied, because " + describe(denial) + " may restrict it");
                rules.remove(rule);
            }
        }
        return rules;
    }

    /** Removes the rights to change a topic, which only the mirror may do before the cutover. */
    static Set<Acl> readOnly(Set<Acl> rules) {
        Set<Acl> kept = new TreeSet<>();
        for (Acl rule : rules) {
            if (rule.resourceType() != Resource.Type.TOPIC
                    || rule.permission() == Acl.Permission.DENY
                    || READ_ONLY.contains(rule.operation())) {
                kept.add(rule);
            } else if (rule.operation() == Operation.ALL) {
                kept.add(forTopic(rule, Operation.READ, rule.resourceName()));
            }
        }
        return kept;
    }

    private static Acl convert(AclBinding binding) {
        var entry = binding.entry();
        var pattern = binding.pattern();
        if (!COPIED_TYPES.contains(pattern.resourceType()) || binding.isUnknown()) {
            throw new IllegalArgumentException("only known rules for topics, groups and transactional ids are");
        }
        Acl rule = new Acl(
                Principal.parse(entry.principal()),
                entry.host(),
                Operation.valueOf(entry.operation().name()),
                Acl.Permission.valueOf(entry.permissionType().name()),
                Resource.Type.valueOf(pattern.resourceType().name()),
                pattern.name(),
                Acl.PatternType.valueOf(pattern.patternType().name()));
        if (rule.permission() == Acl.Permission.ALLOW && !rule.host().equals(entry.host())) {
            throw new IllegalArgumentException("Kafka matches no client with this spelling of the host");
        }
        return rule;
    }

    private static List<Acl> narrow(Acl rule, Set<String> topics, Consumer<String> warn) {
        if (rule.patternType() == Acl.PatternType.LITERAL
                && !rule.resourceName().equals(Acl.ANY)) {
            return topics.contains(rule.resourceName()) ? List.of(rule) : List.of();
        }
        warn.accept("ACL " + rule + " is copied only for the mirrored topics that it matches");
        return topics.stream()
                .filter(topic -> rule.appliesTo(Resource.topic(topic)))
                .map(topic -> forTopic(rule, rule.operation(), topic))
                .toList();
    }

    private static Acl forTopic(Acl rule, Operation operation, String topic) {
        return new Acl(
                rule.principal(),
                rule.host(),
                operation,
                rule.permission(),
                Resource.Type.TOPIC,
                topic,
                Acl.PatternType.LITERAL);
    }

    /**
     * Returns whether a DENY rule that cannot be copied may apply to the same requests as an ALLOW rule. In doubt it
     * returns true: it ignores hosts and operations, and assumes that a group includes every user.
     */
    private static boolean mayRestrict(AclBinding denial, Acl rule) {
        String principal = denial.entry().principal();
        String name = denial.pattern().name();
        boolean sharesUser = !principal.startsWith(Principal.USER + ":")
                || principal.equals(Principal.ANY_USER.toString())
                || principal.equals(rule.principal().toString())
                || rule.principal().equals(Principal.ANY_USER);
        boolean sharesName = name.equals(Acl.ANY)
                || rule.appliesTo(new Resource(rule.resourceType(), name))
                || (denial.pattern().patternType() != PatternType.LITERAL
                        && rule.resourceName().startsWith(name));
        boolean sharesType = denial.pattern()
                .resourceType()
                .name()
                .equals(rule.resourceType().name());
        return rule.permission() == Acl.Permission.ALLOW && sharesType && sharesUser && sharesName;
    }

    private static String describe(AclBinding binding) {
        var entry = binding.entry();
        var pattern = binding.pattern();
        String text = entry.permissionType() + " " + entry.principal() + " " + entry.operation() + " on "
                + pattern.resourceType() + (pattern.patternType() == PatternType.PREFIXED ? " prefix '" : " '")
                + pattern.name() + "' from " + entry.host();
        return text.replaceAll("\\p{Cc}", "?");
    }
}
