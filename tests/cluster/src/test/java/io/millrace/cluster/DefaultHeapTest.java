package io.millrace.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The heap, the collector and the intrinsics that a real JVM chooses with the options of {@code bin/lib/jvm.sh}. */
@Tag("slow")
class DefaultHeapTest {
    @ParameterizedTest
    @CsvSource({
        "scaled, 2, 64g, 1024",
        "scaled, 4, 64g, 2048",
        "scaled, 16, 10g, 2560",
        "scaled, 64, 256g, 8192",
        "scaled, 16, 2g, 1024",
        "scaled, 16, 1g, 512",
        "scaled, 16, 64g -Xmx3g, 3072",
        "scaled, 2, 8g -XX:MinHeapSize=2g, 2048",
        "scaled, 2, 8g -XX:InitialHeapSize=2g, 2048",
        "scaled, 2, 8g -Xmx96m, 96",
        "shared, 16, 64g, 1024"
    })
    void heapGrowsWithTheCoresUpToAQuarterOfTheMemory(String kind, int cores, String memory, long heapMib)
            throws Exception {
        assertThat(flagsOf(kind, "-XX:ActiveProcessorCount=" + cores + " -XX:MaxRAM=" + memory))
                .filteredOn(line -> line.contains(" MaxHeapSize "))
                .singleElement()
                .asString()
                .contains("= " + (heapMib << 20) + " ");
    }

    @ParameterizedTest
    @CsvSource({"scaled, -Xmx4g, 128", "scaled, -XX:InitialHeapSize=64m, 64", "fixed, -Xmx256m, 256"})
    void heapStartsSmallUnlessItIsFixed(String kind, String options, long initialMib) throws Exception {
        assertThat(flagsOf(kind, options))
                .anyMatch(line -> line.matches(".* InitialHeapSize += " + (initialMib << 20) + " .*"));
    }

    @ParameterizedTest
    @CsvSource({"-XX:ActiveProcessorCount=1 -XX:MaxRAM=1g, UseG1GC", "-XX:+UseParallelGC, UseParallelGC"})
    void collectorIsG1UnlessTheUserSelectsAnother(String options, String collector) throws Exception {
        assertThat(flagsOf("scaled", options)).anyMatch(line -> line.matches(".* " + collector + " += true .*"));
    }

    @Test
    void flawedBase64IntrinsicIsOff() throws Exception {
        assertThat(flagsOf("scaled", ""))
                .anyMatch(line -> line.matches(".* UseBASE64Intrinsics += false .*command line.*"));
    }

    private static List<String> flagsOf(String kind, String options) throws IOException {
        String script = """
                . bin/lib/jvm.sh
                server_flags "$0"
                "$JAVA" "${SERVER_FLAGS[@]}" $(broker_java_options) -XX:+PrintFlagsFinal -version
                """;
        ProcessBuilder builder = new ProcessBuilder("bash", "-euc", script, kind)
                .directory(Checkout.ROOT.toFile())
                .redirectErrorStream(true);
        builder.environment()
                .put(
                        "JAVA",
                        Path.of(System.getProperty("java.home"), "bin", "java").toString());
        builder.environment().remove("MILLRACE_JAVA_OPTS");
        builder.environment().put("MILLRACE_BROKER_JAVA_OPTS", options);

        try (var output = builder.start().getInputStream()) {
            return new String(output.readAllBytes(), StandardCharsets.UTF_8)
                    .lines()
                    .toList();
        }
    }
}
