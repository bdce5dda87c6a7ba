package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import com.typesafe.config.ConfigValueFactory;
import java.util.Map;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ConfiguredValueTest {
    @ParameterizedTest
    @CsvSource({
        "https://user:hunter2@example.com/traces, true",
        "https://hunter2@example.com/traces, true",
        "https://example.com/traces?api_key=hunter2, true",
        "https://example.com/traces?region=eu&AccessToken=hunter2, true",
        "s3://bucket/tokens?region=eu-west-1&kms-key=id, false"
    })
    void urlIsHiddenIfItHasASecret(String url, boolean isHidden) {
        var setting = Map.entry("millrace.tracing.endpoint", ConfigValueFactory.fromAnyRef(url));

        assertThat(ConfiguredValue.of(setting).value()).isEqualTo(isHidden ? ConfiguredValue.HIDDEN : url);
    }
}
