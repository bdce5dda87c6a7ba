package io.millrace.benchmarks.cluster;

import java.util.ArrayList;
import java.util.List;
import java.util.Locale;

/** The results as a Markdown table that is also readable as plain text. */
public final class ResultsTable {
    private ResultsTable() {}

    /**
     * Returns a table with one row for each metric of each scenario. The columns are each system's median and range,
     * followed by the ratios of the first system to the others.
     */
    static String of(Results results, List<Scenario> scenarios, List<SystemUnderTest> systems) {
        List<List<String>> rows = new ArrayList<>();
        List<String> header = new ArrayList<>(List.of("work", "measured"));
        systems.forEach(system -> header.add(system.label));
        others(systems).forEach(other -> header.add(systems.get(0) + " / " + other));
        rows.add(header);
        for (Scenario scenario : scenarios) {
            for (Metric metric : scenario.kind.metrics()) {
                rows.add(row(results, scenario, metric, systems));
            }
        }
        return markdown(rows);
    }

    private static List<SystemUnderTest> others(List<SystemUnderTest> systems) {
        return systems.subList(1, systems.size());
    }

    private static List<String> row(Results results, Scenario scenario, Metric metric, List<SystemUnderTest> systems) {
        List<String> row = new ArrayList<>(List.of(scenario.label, metric.label));
        for (SystemUnderTest system : systems) {
            row.add(results.spread(scenario, metric, system)
                    .map(spread -> metric.format(spread.median()) + " (" + metric.format(spread.min()) + "–"
                            + metric.format(spread.max()) + ")")
                    .orElse("–"));
        }
        for (SystemUnderTest other : others(systems)) {
            row.add(results.ratio(scenario, metric, systems.get(0), other)
                    .map(spread ->
                            String.format(Locale.ROOT, "%.2f (%.2f–%.2f)", spread.median(), spread.min(), spread.max()))
                    .orElse("–"));
        }
        return row;
    }

    public static String markdown(List<List<String>> rows) {
        int columns = rows.get(0).size();
        int[] widths = new int[columns];
        for (List<String> row : rows) {
            for (int i = 0; i < columns; i++) {
                widths[i] = Math.max(widths[i], row.get(i).length());
            }
        }
        StringBuilder text = new StringBuilder();
        for (int number = 0; number < rows.size(); number++) {
            text.append('|');
            for (int i = 0; i < columns; i++) {
                text.append(String.format(
                        " %-" + widths[i] + "s |", rows.get(number).get(i)));
            }
            text.append('\n');
            if (number == 0) {
                text.append("|");
                for (int width : widths) {
                    text.append(' ').append("-".repeat(width)).append(" |");
                }
                text.append('\n');
            }
        }
        return text.toString();
    }
}
