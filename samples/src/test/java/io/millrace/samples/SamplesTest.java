package io.millrace.samples;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.samples.operations.SecuritySample;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import java.io.File;
import java.io.IOException;
import java.lang.reflect.Method;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Runs every sample. Each sample checks its own results and throws if they are wrong. */
@Timeout(300)
@Tag("slow")
class SamplesTest {
    @RegisterExtension
    static final MillraceExtension CLUSTER = new MillraceExtension(
            1,
            Map.of(
                    "millrace.remote-storage.url",
                    Path.of("target/sample-store").toUri().toString()));

    static List<String> samples() throws IOException {
        Path root = Path.of("src/main/java/io/millrace/samples");
        try (Stream<Path> sources = Files.walk(root)) {
            return sources.map(source -> root.relativize(source).toString())
                    .map(file -> file.replace(".java", "").replace(File.separatorChar, '.'))
                    .filter(name -> name.matches(".+Sample") && !name.endsWith("SecuritySample"))
                    .sorted()
                    .toList();
        }
    }

    @ParameterizedTest
    @MethodSource("samples")
    void sampleRunsSuccessfullyTwice(String sample, EmbeddedCluster cluster) throws ReflectiveOperationException {
        Method main = Class.forName("io.millrace.samples." + sample).getMethod("main", String[].class);
        Object arguments = sample.contains("Benchmark")
                ? new String[] {cluster.bootstrap(), "0"} // a single round
                : new String[] {cluster.bootstrap()};
        main.invoke(null, arguments);
        main.invoke(null, arguments); // the second run finds the data of the first
    }

    /** A sample that found the topic or group of another one would depend on which of them ran first. */
    @Test
    void samplesShareNoTopicOrGroup() throws IOException {
        Pattern name = Pattern.compile("\"sample-[a-z-]+\"");
        List<String> names = new ArrayList<>();
        for (String sample : samples()) {
            String source =
                    Files.readString(Path.of("src/main/java/io/millrace/samples", sample.replace('.', '/') + ".java"));
            name.matcher(source).results().map(MatchResult::group).distinct().forEach(names::add);
        }
        assertThat(names).isNotEmpty().doesNotHaveDuplicates();
    }

    @Test
    void securitySampleRunsSuccessfullyTwice() throws IOException {
        try (EmbeddedCluster secure = EmbeddedCluster.startSecure(1, Map.of())) {
            String[] arguments = {
                secure.bootstrap(),
                secure.securityFiles().caFile().toString(),
                secure.securityFiles().adminPasswordFile().toString()
            };
            SecuritySample.main(arguments);
            SecuritySample.main(arguments);
        }
    }
}
