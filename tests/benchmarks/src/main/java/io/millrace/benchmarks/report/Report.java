package io.millrace.benchmarks.report;

import io.millrace.benchmarks.report.Sample.Figure;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The published page and chart. The template is Markdown with these directives, whose fields are separated by " | ":
 *
 * <ul>
 *   <li>{@code !table | suite | column...} starts a table;
 *   <li>{@code !row | label | scenario | metric} adds a row;
 *   <li>{@code !chart | title | unit | system...} adds the preceding row to the chart, without these systems;
 *   <li>{@code !conditions} lists the failed suites and the notes, and {@code !suites} how each suite was run.
 * </ul>
 */
record Report(String page, String chart) {
    /**
     * One invocation of a benchmark by {@code bin/bench all}.
     *
     * @param outcome the status, which is "ok" after a success, then the commit, date, minutes and command
     */
    record Suite(String name, List<String> outcome, List<String> notes, Results results) {
        String row() {
            return ResultsTable.line(List.of(name, String.join(" | ", outcome)));
        }
    }

    static Report of(String template, List<Suite> suites) {
        Map<String, Results> bySuite = suites.stream().collect(Collectors.toMap(Suite::name, Suite::results));
        StringBuilder page = new StringBuilder();
        BarChart chart = new BarChart();
        Results results = new Results(List.of());
        List<String> columns = List.of();
        Figure figure = new Figure("", "");
        for (String line : template.lines().toList()) {
            List<String> fields = List.of(line.split(" \\| ", -1));
            switch (fields.get(0)) {
                case "!table" -> {
                    results = Objects.requireNonNull(bySuite.get(fields.get(1)), "unknown suite in " + line);
                    columns = fields.subList(2, fields.size());
                    ResultsTable.header("Case", columns).forEach(row -> page.append(ResultsTable.line(row)));
                }
                case "!row" -> {
                    figure = new Figure(fields.get(2), fields.get(3));
                    page.append(ResultsTable.line(ResultsTable.row(fields.get(1), columns, results, figure)));
                }
                case "!chart" ->
                    chart.add(fields.get(1), fields.get(2), results, figure, fields.subList(3, fields.size()));
                case "!conditions" -> conditions(suites).forEach(note -> page.append("- " + note + "\n"));
                case "!suites" -> suites.forEach(suite -> page.append(suite.row()));
                default -> page.append(line).append('\n');
            }
        }
        return new Report(page.toString(), chart.svg());
    }

    private static Set<String> conditions(List<Suite> suites) {
        Set<String> lines = new LinkedHashSet<>();
        suites.stream()
                .filter(suite -> !suite.outcome.get(0).equals("ok"))
                .forEach(suite -> lines.add("**`" + suite.name + "` is incomplete: " + suite.outcome.get(0) + ".**"));
        suites.forEach(suite -> lines.addAll(suite.notes));
        return lines;
    }
}
