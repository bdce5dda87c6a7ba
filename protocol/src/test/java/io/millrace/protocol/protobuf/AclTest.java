package io.millrace.protocol.protobuf;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AclBinding;
import java.util.List;
import java.util.function.UnaryOperator;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class AclTest {
    private static final Acl RULE = Acl.allow(Principal.user("alice"), Operation.READ, Resource.topic("orders"));

    @Test
    void hostsAreNormalized() {
        assertThat(RULE.fromHost("")).isEqualTo(RULE);
        assertThat(RULE.fromHost("::1").host()).isEqualTo("0:0:0:0:0:0:0:1");
        assertThat(RULE.fromHost("::FFFF:10.0.0.7")).isEqualTo(RULE.fromHost("10.0.0.7"));
    }

    @ParameterizedTest
    @ValueSource(
            strings = {"localhost", "10.0.0.0/8", "10.1", "010.0.0.1", "256.0.0.1", "a:b", "fe80::1%eth0", "[::1]"})
    void hostMustBeAnAddress(String host) {
        assertThatIllegalArgumentException()
                .isThrownBy(() -> RULE.fromHost(host))
                .withMessageContaining("IPv4 or IPv6");
    }

    @Test
    void everyRuleRoundTripsThroughProtobuf() {
        for (Operation operation : Operation.values()) {
            for (Resource.Type type : Resource.Type.values()) {
                Acl acl = type == Resource.Type.CLUSTER
                        ? Acl.allow(Principal.ANY_USER, operation, Resource.CLUSTER)
                        : Acl.deny(Principal.user("a:b"), operation, new Resource(type, "x"))
                                .prefixed()
                                .fromHost("::1");
                assertThat(AclConversions.fromProto(AclConversions.toProto(acl)))
                        .isEqualTo(acl);
            }
        }
    }

    @Test
    void invalidBindingsAreRejected() {
        List<UnaryOperator<AclBinding.Builder>> faults = List.of(
                rule -> rule.setPrincipal("alice"),
                rule -> rule.setPrincipal("User:"),
                rule -> rule.setPrincipal("Broker:1"),
                rule -> rule.setPrincipal("User:a\nb"),
                AclBinding.Builder::clearOperation,
                AclBinding.Builder::clearResourceType,
                AclBinding.Builder::clearResourceName,
                rule -> rule.setPermissionValue(7),
                rule -> rule.setResourceName("x".repeat(257)),
                rule -> rule.setResourceName("\ud83d"),
                rule -> rule.setResourceType(AclBinding.ResourceType.CLUSTER),
                rule -> rule.setResourceName("orders*").setPatternType(AclBinding.PatternType.PREFIXED));

        assertThat(faults).allSatisfy(fault -> {
            AclBinding binding =
                    fault.apply(AclConversions.toProto(RULE).toBuilder()).build();
            assertThatIllegalArgumentException().isThrownBy(() -> AclConversions.fromProto(binding));
        });
    }

    @Test
    void ruleIsReadable() {
        assertThat(RULE.prefixed().fromHost("10.0.0.7"))
                .hasToString("ALLOW User:alice READ on TOPIC prefix 'orders' from 10.0.0.7");
    }
}
