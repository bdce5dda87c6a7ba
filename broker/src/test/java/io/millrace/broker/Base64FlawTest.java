package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import java.lang.Runtime.Version;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class Base64FlawTest {
    private static final String UNPATCHED = "25.0.3+9-LTS";

    private final Map<String, String> options =
            new HashMap<>(Map.of("UseBASE64Intrinsics", "true", "TieredStopAtLevel", "4", "UseAVX", "3"));

    private Optional<String> warning(String java, boolean hasVbmi) {
        return Base64Flaw.warning(Version.parse(java), name -> options.getOrDefault(name, ""), () -> hasVbmi);
    }

    @ParameterizedTest
    @CsvSource({
        "25+36, Java 25.0.5.1",
        "25.0.5+9, Java 25.0.5.1",
        "25.0.5.0.3+1, Java 25.0.5.1",
        "26.0.2+12, SECURITY.md",
        "27.0.1+8, Java 27.0.1.1"
    })
    void warningNamesTheOptionAndTheFix(String java, String fix) {
        assertThat(warning(java, true).orElseThrow()).contains("-XX:-UseBASE64Intrinsics", fix);
    }

    @ParameterizedTest
    @ValueSource(strings = {"25.0.5.1+2-LTS", "25.0.6+7", "27.0.1.1", "28+30"})
    void versionWithoutTheFlawGetsNoWarning(String java) {
        assertThat(warning(java, true)).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"UseBASE64Intrinsics, false", "TieredStopAtLevel, 1", "UseAVX, 2", "UseAVX, ''"})
    void jvmThatDoesNotRunTheFlawedCodeGetsNoWarning(String option, String value) {
        options.put(option, value);
        assertThat(warning(UNPATCHED, true)).isEmpty();
    }

    @Test
    void onlyCpusWithVbmiGetTheWarning() {
        assertThat(warning(UNPATCHED, true)).isPresent();
        assertThat(warning(UNPATCHED, false)).isEmpty();
    }
}
