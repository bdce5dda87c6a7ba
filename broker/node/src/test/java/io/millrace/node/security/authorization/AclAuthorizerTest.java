package io.millrace.node.security.authorization;

import static io.millrace.protocol.security.Operation.ALL;
import static io.millrace.protocol.security.Operation.ALTER;
import static io.millrace.protocol.security.Operation.ALTER_CONFIGS;
import static io.millrace.protocol.security.Operation.CLUSTER_ACTION;
import static io.millrace.protocol.security.Operation.CREATE;
import static io.millrace.protocol.security.Operation.DELETE;
import static io.millrace.protocol.security.Operation.DESCRIBE;
import static io.millrace.protocol.security.Operation.DESCRIBE_CONFIGS;
import static io.millrace.protocol.security.Operation.IDEMPOTENT_WRITE;
import static io.millrace.protocol.security.Operation.READ;
import static io.millrace.protocol.security.Operation.WRITE;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.controller.metadata.SecurityMetadata;
import io.millrace.controller.metadata.User;
import io.millrace.node.security.AclDecision;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import java.net.InetSocketAddress;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AclAuthorizerTest {
    private static final Principal ALICE = Principal.user("alice");
    private static final Principal ROOT = Principal.user("root");
    private static final Principal OPS = Principal.user("ops");
    private static final InetSocketAddress CLIENT = new InetSocketAddress("10.0.0.1", 1);
    private static final List<String> NAMES = List.of("a", "ab", "abc", "b", "__groups");
    private static final List<Operation> OPERATIONS = List.copyOf(EnumSet.complementOf(EnumSet.of(CLUSTER_ACTION)));

    private SecurityMetadata metadata = SecurityMetadata.EMPTY;
    private final AclAuthorizer authorizer = new AclAuthorizer(Set.of(OPS, Principal.broker(1)), () -> metadata);

    private void setRules(List<Acl> rules) {
        metadata = new SecurityMetadata(
                new TreeMap<>(Map.of("root", User.of("root", true, List.of()))),
                new TreeSet<>(rules),
                new TreeMap<>(),
                true);
    }

    @Test
    void decidesLikeAScanOfAllRules() {
        int allowed = 0;
        for (int seed = 0; seed < 1_000; seed++) {
            Random random = new Random(seed);
            List<Acl> rules = IntStream.range(0, random.nextInt(30))
                    .mapToObj(i -> randomRule(random))
                    .toList();
            setRules(rules);
            for (int i = 0; i < 40; i++) {
                Operation operation = pick(random, OPERATIONS.subList(1, OPERATIONS.size()));
                Resource resource = randomResource(random, NAMES);
                AclDecision decision = authorizer.decide(ALICE, CLIENT, operation, resource);

                assertThat(decision.allowed())
                        .as("seed %d: %s on %s", seed, operation, resource)
                        .isEqualTo(expected(rules, operation, resource));
                assertThat(decision.rule()
                                .filter(rule -> rule.permission() == Acl.Permission.ALLOW)
                                .isPresent())
                        .isEqualTo(decision.allowed());
                allowed += decision.allowed() ? 1 : 0;
            }
        }
        assertThat(allowed).isBetween(4_000, 36_000);
    }

    private static boolean expected(List<Acl> rules, Operation operation, Resource requested) {
        Resource resource =
                requested.type() == Resource.Type.TOPIC && requested.name().equals("__groups")
                        ? Resource.CLUSTER
                        : requested;
        boolean denied = matches(rules, Acl.Permission.DENY, List.of(operation), resource);
        List<Operation> allowing = switch (operation) {
            case DESCRIBE -> List.of(DESCRIBE, READ, WRITE, DELETE, ALTER);
            case DESCRIBE_CONFIGS -> List.of(DESCRIBE_CONFIGS, ALTER_CONFIGS);
            default -> List.of(operation);
        };
        if (!denied && matches(rules, Acl.Permission.ALLOW, allowing, resource)) {
            return true;
        } else if (operation == CREATE && resource.type() == Resource.Type.TOPIC) {
            return !denied && expected(rules, CREATE, Resource.CLUSTER);
        }
        return operation == IDEMPOTENT_WRITE
                && resource.equals(Resource.CLUSTER)
                && List.of("a", "ab", "abc", "b", "az", "abz", "abcz", "bz", "z", "__groupsz").stream()
                        .anyMatch(name -> expected(rules, WRITE, Resource.topic(name)));
    }

    private static boolean matches(
            List<Acl> rules, Acl.Permission permission, List<Operation> operations, Resource resource) {
        return rules.stream()
                .anyMatch(rule -> rule.permission() == permission
                        && List.of("alice", "*").contains(rule.principal().name())
                        && List.of("10.0.0.1", "*").contains(rule.host())
                        && (rule.operation() == ALL || operations.contains(rule.operation()))
                        && rule.appliesTo(resource));
    }

    private static Acl randomRule(Random random) {
        Resource resource = randomResource(random, random.nextInt(5) == 0 ? List.of("*") : NAMES);
        Principal principal = pick(random, List.of(ALICE, Principal.ANY_USER, Principal.user("bob")));
        Operation operation = pick(random, random.nextBoolean() ? OPERATIONS : List.of(ALL, WRITE));
        Acl rule = random.nextInt(3) == 0
                ? Acl.deny(principal, operation, resource)
                : Acl.allow(principal, operation, resource);
        boolean prefixed = NAMES.contains(resource.name()) && random.nextBoolean();
        return (prefixed ? rule.prefixed() : rule).fromHost(pick(random, List.of("*", "*", "10.0.0.1", "10.0.0.2")));
    }

    private static Resource randomResource(Random random, List<String> names) {
        Resource.Type type = pick(
                random, List.of(Resource.Type.TOPIC, Resource.Type.TOPIC, Resource.Type.GROUP, Resource.Type.CLUSTER));
        return type == Resource.Type.CLUSTER ? Resource.CLUSTER : new Resource(type, pick(random, names));
    }

    private static <T> T pick(Random random, List<T> values) {
        return values.get(random.nextInt(values.size()));
    }

    @Test
    void superUsersIgnoreRulesButAreNotBrokers() {
        setRules(List.of(Acl.deny(Principal.ANY_USER, ALL, Resource.CLUSTER)));

        for (Principal user : List.of(ROOT, OPS)) {
            assertThat(authorizer.decide(user, CLIENT, ALTER, Resource.CLUSTER)).isEqualTo(AclDecision.SUPER_USER);
            assertThat(authorizer.allows(user, CLIENT, CLUSTER_ACTION, Resource.CLUSTER))
                    .isFalse();
        }
    }

    @Test
    void anonymousCallerHasItsOwnRulesAndTheDenialsOfAllUsers() {
        setRules(List.of(
                Acl.allow(Principal.ANY_USER, ALL, Resource.topic("a")),
                Acl.allow(Principal.ANONYMOUS, ALL, Resource.topic("*")),
                Acl.deny(Principal.ANY_USER, ALL, Resource.topic("b"))));

        assertThat(authorizer.allows(Principal.ANONYMOUS, CLIENT, ALTER, Resource.topic("a")))
                .isTrue();
        assertThat(authorizer.allows(Principal.ANONYMOUS, CLIENT, ALTER, Resource.topic("b")))
                .isFalse();
    }

    @Test
    void ruleForAllUsersExcludesBrokersAndAnonymousCallers() {
        setRules(List.of(Acl.allow(Principal.ANY_USER, ALL, Resource.CLUSTER)));

        assertThat(authorizer.allows(Principal.ANONYMOUS, CLIENT, ALTER, Resource.CLUSTER))
                .isFalse();
        assertThat(authorizer.allows(Principal.broker(1), CLIENT, ALTER, Resource.CLUSTER))
                .isFalse();
        assertThat(authorizer.allows(Principal.broker(1), CLIENT, CLUSTER_ACTION, Resource.CLUSTER))
                .isTrue();
        assertThat(authorizer.allows(ALICE, CLIENT, CLUSTER_ACTION, Resource.CLUSTER))
                .isFalse();
    }

    /** A scan would need billions of comparisons here. */
    @Test
    void findsEachOfManyRules() {
        List<Acl> rules = new ArrayList<>();
        for (int i = 0; i < 50_000; i++) {
            rules.add(Acl.allow(ALICE, READ, Resource.topic("team-" + i + ".")).prefixed());
        }
        setRules(rules);

        assertThat(rules)
                .allMatch(rule -> authorizer
                        .decide(ALICE, CLIENT, READ, Resource.topic(rule.resourceName() + "orders"))
                        .equals(AclDecision.of(rule)));
    }
}
