package io.millrace.copy.kafka;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.security.Acl;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class AclTranslatorTest {
    private final List<String> warnings = new ArrayList<>();

    /** A rule is {@code PERMISSION PRINCIPAL HOST OPERATION TYPE PATTERN NAME}. */
    private Set<Acl> translate(String... rules) {
        List<AclBinding> bindings = Stream.of(rules)
                .map(rule -> rule.split(" ", -1))
                .map(it -> new AclBinding(
                        new ResourcePattern(ResourceType.valueOf(it[4]), it[6], PatternType.valueOf(it[5])),
                        new AccessControlEntry(
                                it[1], it[2], AclOperation.valueOf(it[3]), AclPermissionType.valueOf(it[0]))))
                .toList();
        return AclTranslator.translate(bindings, Set.of("orders", "payments"), warnings::add);
    }

    @Test
    void topicRulesCoverOnlyTheCopiesAndAllowNoChangeBeforeTheCutover() {
        Set<Acl> rules = translate(
                "ALLOW User:a 10.0.0.1 ALL TOPIC LITERAL *",
                "ALLOW User:a * READ TOPIC LITERAL excluded",
                "ALLOW User:b * DELETE TOPIC LITERAL orders",
                "DENY User:a * ALL TOPIC PREFIXED pay",
                "ALLOW User:a * WRITE TRANSACTIONAL_ID PREFIXED app-");

        assertThat(rules).hasSize(5);
        assertThat(AclTranslator.readOnly(rules))
                .map(Acl::toString)
                .containsExactlyInAnyOrder(
                        "ALLOW User:a READ on TOPIC 'orders' from 10.0.0.1",
                        "ALLOW User:a READ on TOPIC 'payments' from 10.0.0.1",
                        "DENY User:a ALL on TOPIC 'payments'",
                        "ALLOW User:a WRITE on TRANSACTIONAL_ID prefix 'app-'");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "ALLOW User:a 10.0.0.0/8 READ TOPIC LITERAL orders",
                "ALLOW User:a ::1 READ TOPIC LITERAL orders",
                "ALLOW User:a  READ TOPIC LITERAL orders",
                "ALLOW Group:staff * READ TOPIC LITERAL orders",
                "ALLOW User:a * READ GROUP PREFIXED *",
                "ALLOW User:a * ALTER CLUSTER LITERAL kafka-cluster"
            })
    void ruleWithoutAnEquivalentIsReported(String rule) {
        assertThat(translate(rule)).isEmpty();
        assertThat(warnings).singleElement().asString().contains("is not copied");
    }

    @ParameterizedTest
    @CsvSource({
        "User:a,  GROUP LITERAL app,  User:a, GROUP LITERAL app,   0",
        "User:*,  GROUP LITERAL *,    User:a, GROUP PREFIXED app,  0",
        "User:a,  GROUP PREFIXED app, User:*, GROUP LITERAL *,     0",
        "Group:g, GROUP PREFIXED app, User:a, GROUP PREFIXED a,    0",
        "User:a,  GROUP PREFIXED a,   User:a, GROUP PREFIXED app,  0",
        "User:a,  GROUP LITERAL a,    User:a, GROUP PREFIXED app,  1",
        "User:b,  GROUP LITERAL app,  User:a, GROUP LITERAL app,   1",
        "User:a,  TOPIC LITERAL app,  User:a, GROUP LITERAL app,   1",
        "User:a,  TOPIC PREFIXED pay, User:a, TOPIC LITERAL *,     1"
    })
    void skippedDenialRemovesTheGrantsThatItOverlaps(String denied, String deniedOn, String user, String on, int kept) {
        assertThat(translate("ALLOW " + user + " * READ " + on, "DENY " + denied + " 10.0.0.0/8 READ " + deniedOn))
                .hasSize(kept);
    }

    @Test
    void skippedDenialKeepsOtherDenials() {
        assertThat(translate("DENY Group:g * ALL GROUP LITERAL *", "DENY User:a * ALL GROUP LITERAL *"))
                .hasSize(1);
    }
}
