package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

/**
 * Checks the names and descriptions in the handwritten {@code metrics.md} against the sources that register the
 * metrics. The broker's {@code MetricsTest} also checks types and labels, against a running broker.
 */
class MetricsReferenceTest {
    private static final String PAGE = "docs/reference/metrics.md";
    private static final String SOURCES = "broker/requests/src/main/java/io/millrace/requests/metrics";
    private static final Pattern ROW = Pattern.compile("(?m)^\\| `(millrace_\\w+)` \\|.*\\| (.*) \\|$");
    private static final Pattern METER_NAME = Pattern.compile("\"(millrace\\.[a-z.]+)\"");

    @Test
    void pageListsEveryMetricWithItsDescription() throws IOException {
        String sources = sources();
        List<MatchResult> rows = ROW.matcher(ReferencePage.read(PAGE)).results().toList();

        assertThat(rows.stream().map(row -> withoutSuffix(row.group(1))))
                .as("the table in %s, which is edited by hand", PAGE)
                .hasSameElementsAs(METER_NAME
                        .matcher(sources)
                        .results()
                        .map(name -> withoutSuffix(name.group(1).replace('.', '_')))
                        .toList());
        assertThat(rows.stream().map(row -> row.group(2)).filter(text -> !sources.contains('"' + text + '"')))
                .as("descriptions in %s that differ from the code", PAGE)
                .isEmpty();
    }

    /** Removes the suffixes that Micrometer adds for Prometheus. */
    private static String withoutSuffix(String name) {
        return name.replaceFirst("(_seconds)?(_total|_max)?$", "");
    }

    /** Returns the source code, with concatenated string literals joined. */
    private static String sources() throws IOException {
        StringBuilder text = new StringBuilder();
        try (Stream<Path> files = Files.list(ReferencePage.ROOT.resolve(SOURCES))) {
            for (Path file : files.toList()) {
                text.append(Files.readString(file));
            }
        }
        return text.toString().replaceAll("\"\\s*\\+\\s*\"", "");
    }
}
