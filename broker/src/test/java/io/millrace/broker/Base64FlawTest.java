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
    private static final String UNPATCHED = "17.0.15+6-Debian-1deb12u1";

    private final Map<String, String> options =
            new HashMap<>(Map.of("UseBASE64Intrinsics", "true", "TieredStopAtLevel", "4", "UseAVX", "3"));

    private Optional<String> warning(String java, boolean hasVbmi) {
        return Base64Flaw.warning(Version.parse(java), name -> options.getOrDefault(name, ""), () -> hasVbmi);
    }

    @ParameterizedTest
    @CsvSource({
        "17.0.6+10, Java 17.0.21.1",
        "17.0.21+9, Java 17.0.21.1",
        "17.0.21.0.3+1, Java 17.0.21.1",
        "21.0.13+9-LTS, Java 21.0.13.1",
        "24.0.2+12, SECURITY.md",
        "25+36, Java 25.0.5.1",
        "27.0.1+8, Java 27.0.1.1"
    })
    void warningNamesTheOptionAndTheFix(String java, String fix) {
        assertThat(warning(java, true).orElseThrow()).contains("-XX:-UseBASE64Intrinsics", fix);
    }

    @ParameterizedTest
    @ValueSource(strings = {"17.0.5+8", "17.0.21.1+2", "17.0.22+7", "21.0.13.1", "25.0.5.1+2-LTS", "27.0.1.1", "28+30"})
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
