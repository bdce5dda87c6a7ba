package io.millrace.benchmarks.report;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.file.Path;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ResultsTest {
    private static final Sample.Figure RATE = new Sample.Figure("writes", "records/s");

    /** Each sample is a system, a run and a value. */
    static Results results(String... samples) {
        return new Results(Stream.of(samples)
                .map(sample -> Sample.parse("writes\trecords/s\t" + sample.replace(' ', '\t')))
                .toList());
    }

    @Test
    void ratiosAreComputedPerRun() {
        Results results = results("a 1 100", "b 1 50", "b 2 5", "a 2 10", "a 3 90", "b 3 30");

        assertThat(ResultsTable.cell(results, RATE, "a / b")).isEqualTo("2.00 (2.00–3.00)");
        assertThat(ResultsTable.cell(results, RATE, "a")).isEqualTo("90 (10–100)");
    }

    @Test
    void missingRunsAreVisible() {
        Results results = results("a 1 100", "a 2 200", "b 2 50");

        assertThat(ResultsTable.row("rate", List.of("a", "a / b", "c"), results, RATE))
                .containsExactly("rate", "150 (100–200, 2 runs)", "4.00 (1 run)", "–");
    }

    @Test
    void lowerBoundsAreMarkedAndHaveNoRatio() {
        Results results = results("a 1 2", "b 1 11", "b 2 >20", "b 3 12");

        assertThat(ResultsTable.row("wait", List.of("b", "a / b"), results, RATE))
                .containsExactly("wait", "12 (11–≥20)", "–");
    }

    @Test
    void tableOfAllFiguresIsAlignedAndRounded() {
        assertThat(ResultsTable.all(results("a 1 123456", "b 1 1000")).strip().lines())
                .containsExactly(
                        "| writes    | a               | b             | a / b          |",
                        "| ---       | ---:            | ---:          | ---:           |",
                        "| records/s | 123,000 (1 run) | 1,000 (1 run) | 123.46 (1 run) |");
    }

    @Test
    void logKeepsFiniteSamples(@TempDir Path directory) {
        SampleLog log = new SampleLog(directory.resolve("new"));
        log.add("writes", "records/s", "a", 1, 1e9);
        log.add("writes", "records/s", "a", 2, Double.NaN);
        log.add("writes", "records/s", "a", 3, 20, true);

        assertThat(log.results()).isEqualTo(results("a 1 1000000000", "a 3 >20"));
    }
}
