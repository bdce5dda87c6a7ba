package io.millrace.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import javax.xml.parsers.DocumentBuilderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ReportTest {
    private static final String TEMPLATE = """
            !conditions
            !table | first | millrace | millrace / kafka
            !row | Rate | writes | records/s
            !chart | Writes | records/s
            Text
            !table | second | millrace
            !row | Rate | writes | records/s
            !chart | Other writes | records/s
            !suites
            """;

    private final Report report = Report.of(
            TEMPLATE,
            List.of(
                    new Report.Suite(
                            "first",
                            List.of("ok", "abc"),
                            List.of("Kafka 4"),
                            ResultsTest.results("millrace 1 10", "kafka 1 50")),
                    new Report.Suite("second", List.of("failed", "def"), List.of("Kafka 4"), ResultsTest.results())));

    @Test
    void pageNamesFailedSuitesAndKeepsTheirRows() {
        assertThat(report.page()).isEqualTo("""
            - **`second` is incomplete: failed.**
            - Kafka 4
            | Case | millrace | millrace / kafka |
            | --- | ---: | ---: |
            | Rate | 10 (1 run) | 0.20 (1 run) |
            Text
            | Case | millrace |
            | --- | ---: |
            | Rate | – |
            | first | ok | abc |
            | second | failed | def |
            """);
    }

    @Test
    void barsAreProportionalAndMissingFiguresAreShown() {
        assertThat(report.chart())
                .containsSubsequence(
                        ">Millrace<", "width=\"21.0\"", ">10<", ">Kafka<", "width=\"105.0\"", ">50<", "not measured");
    }

    @Test
    void chartLeavesOutTheNamedSystems() {
        var results = ResultsTest.results("millrace 1 10", "nats 1 50");
        var suites = List.of(new Report.Suite("first", List.of("ok"), List.of(), results));
        String template = "!table | first | millrace\n!row | Rate | writes | records/s\n!chart | Writes | rate | nats";

        assertThat(Report.of(template, suites).chart()).contains(">Millrace<").doesNotContain(">NATS<");
    }

    @Test
    void loadChartHasLogarithmicScalesAndEndsAtSaturation() {
        List<Sample> samples = Stream.of(
                        "queue-10\thandled messages/s\tmillrace\t1\t10",
                        "queue-10\tend-to-end latency, p50, ms\tmillrace\t1\t1",
                        "queue-100\thandled messages/s\tmillrace\t1\t100",
                        "queue-100\tend-to-end latency, p50, ms\tmillrace\t1\t10",
                        "queue-max\thandled messages/s\tmillrace\t1\t1000",
                        "queue-max\tend-to-end latency, p50, ms\tmillrace\t1\t100")
                .map(Sample::parse)
                .toList();

        assertThat(LoadChart.svg(new Results(samples)))
                .containsSubsequence(
                        "consumer: p50", "not measured", "queue: p50", ">1k<", "0.0,160.0 85.0,80.0 170.0,0.0")
                .doesNotContain("NATS");
    }

    @Test
    void publishedTemplateRendersWithTheSuitesOfTheScript(@TempDir Path directory) throws Exception {
        List<String> arguments = new ArrayList<>(List.of("results-template.txt", directory.toString()));
        Pattern.compile("(?m)^suite (\\S+)")
                .matcher(Files.readString(Path.of("../../bin/lib/bench-all.sh")))
                .results()
                .forEach(suite -> arguments.add(suite.group(1)));

        ReportMain.main(arguments.toArray(String[]::new));

        assertThat(Files.readString(directory.resolve("benchmark-results.md")))
                .contains("`launch` is incomplete: not run")
                .doesNotContainPattern("(?m)^!\\w");
        var chart = DocumentBuilderFactory.newInstance()
                .newDocumentBuilder()
                .parse(directory.resolve("benchmarks.svg").toFile());
        assertThat(chart.getDocumentElement().getTextContent()).contains("Transactions");
    }
}
