package io.millrace.requests.admin;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import org.junit.jupiter.api.Test;

class AuditDetailsTest {
    @Test
    void onlyDynamicBrokerSettingsShowTheirValues() {
        var request = AlterBrokerConfigRequest.newBuilder()
                .putSettings("retention-time", "7d")
                .putSettings("millrace.security.password", "secret")
                .build();

        assertThat(AuditDetails.of(request).toString())
                .contains("retention-time=7d")
                .doesNotContain("secret");
    }
}
