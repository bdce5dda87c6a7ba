package io.millrace.requests.security;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.controller.metadata.FeatureRange;
import io.millrace.node.error.ApiException;
import io.millrace.protocol.security.Quota;
import java.util.OptionalLong;
import org.junit.jupiter.api.Test;

class SecurityConversionsTest {
    @Test
    void storageLimitIsNotStoredBelowItsFeatureLevel() {
        int level = FeatureRange.OWNERSHIP_LEVEL;
        Quota limit = Quota.NONE.withStorageBytes(OptionalLong.of(1));
        Quota removal = Quota.NONE.withStorageBytes(OptionalLong.of(0));

        assertThat(SecurityConversions.supported(limit, level)).isEqualTo(limit);
        assertThatThrownBy(() -> SecurityConversions.supported(limit, level - 1))
                .isInstanceOf(ApiException.class);
        assertThat(SecurityConversions.supported(removal, level - 1)).isEqualTo(Quota.NONE);
    }
}
