package io.millrace.benchmarks.report;

import static java.util.stream.Collectors.groupingBy;
import static java.util.stream.Collectors.toList;

import io.millrace.benchmarks.report.Sample.Figure;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.function.DoubleFunction;
import java.util.function.UnaryOperator;

/** Markdown tables of medians and ranges. A column is a system, or a ratio such as {@code millrace / kafka}. */
final class ResultsTable {
    private ResultsTable() {}

    /** Returns an aligned table for each scenario, with the ratios of its first system to the others. */
    static String all(Results results) {
        StringBuilder text = new StringBuilder();
        Map<String, List<Sample>> scenarios = results.samples().stream()
                .collect(groupingBy(sample -> sample.figure().scenario(), LinkedHashMap::new, toList()));
        scenarios.forEach((scenario, samples) -> {
            List<String> systems =
                    samples.stream().map(Sample::system).distinct().toList();
            List<String> columns = new ArrayList<>(systems);
            systems.stream().skip(1).forEach(other -> columns.add(systems.get(0) + " / " + other));
            List<List<String>> rows = new ArrayList<>(header(scenario, columns));
            for (Figure figure : samples.stream().map(Sample::figure).distinct().toList()) {
                rows.add(row(figure.metric(), columns, results, figure));
            }
            for (int i = 0; i <= columns.size(); i++) {
                int column = i;
                int width =
                        rows.stream().mapToInt(row -> row.get(column).length()).reduce(1, Math::max);
                rows.forEach(row -> row.set(column, String.format("%-" + width + "s", row.get(column))));
            }
            text.append('\n');
            rows.forEach(row -> text.append(line(row)));
        });
        return text.toString();
    }

    static List<List<String>> header(String title, List<String> columns) {
        return List.of(row(title, columns, column -> column), row("---", columns, column -> "---:"));
    }

    static List<String> row(String label, List<String> columns, Results results, Figure figure) {
        return row(label, columns, column -> cell(results, figure, column));
    }

    private static List<String> row(String label, List<String> columns, UnaryOperator<String> cell) {
        List<String> row = new ArrayList<>(List.of(label));
        columns.stream().map(cell).forEach(row::add);
        return row;
    }

    static String line(List<String> row) {
        return "| " + String.join(" | ", row) + " |\n";
    }

    static String cell(Results results, Figure figure, String column) {
        String[] systems = column.split(" / ", -1);
        return systems.length == 1
                ? cell(results.spread(figure, column), value -> results.format(figure, column, value))
                : cell(
                        results.ratio(figure, systems[0], systems[1]),
                        value -> String.format(Locale.ROOT, "%.2f", value));
    }

    private static String cell(Optional<Spread> values, DoubleFunction<String> format) {
        if (values.isEmpty()) {
            return "–";
        }
        Spread spread = values.get();
        String range = format.apply(spread.min()) + "–" + format.apply(spread.max());
        String detail = spread.count() == 1 ? "1 run" : spread.count() == 2 ? range + ", 2 runs" : range;
        return format.apply(spread.median()) + " (" + detail + ")";
    }
}
