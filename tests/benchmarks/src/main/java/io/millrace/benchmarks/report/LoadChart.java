package io.millrace.benchmarks.report;

import com.google.errorprone.annotations.FormatMethod;
import io.millrace.benchmarks.report.Sample.Figure;
import java.math.BigDecimal;
import java.util.ArrayList;
import java.util.DoubleSummaryStatistics;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.function.ToDoubleFunction;

/**
 * An SVG image of what {@code bin/bench delivery} measures, against the load. It has one row of panels for a plain
 * consumer, and one for a queue. All scales are logarithmic. The last point of a line is the system's saturation.
 */
final class LoadChart {
    private static final String LOAD = "handled messages/s";
    private static final List<String> RATES = List.of("10", "100", "1000", "10000", "max");
    private static final List<String> CONSUMERS = List.of("consumer", "queue");

    private record Panel(String title, String metric) {}

    private static final List<Panel> PANELS = List.of(
            new Panel("p50, ms", "end-to-end latency, p50, ms"),
            new Panel("p99, ms", "end-to-end latency, p99, ms"),
            new Panel("CPU, cores", "server CPU, cores"),
            new Panel("RSS, MiB", "RSS of the three servers, MiB"));

    private static final int PLOT_WIDTH = 170;
    private static final int PLOT_HEIGHT = 160;
    private static final int PANEL_WIDTH = 222;
    private static final int PANEL_HEIGHT = 230;

    private record Point(double load, double value) {}

    /** A logarithmic scale between two powers of ten. */
    private record Axis(int lowExponent, int highExponent) {
        static Axis covering(List<Point> points, ToDoubleFunction<Point> coordinate) {
            DoubleSummaryStatistics range =
                    points.stream().mapToDouble(coordinate).map(Math::log10).summaryStatistics();
            int low = (int) Math.floor(range.getMin() + 0.05); // A rate of 10/s can be measured as 9.8.
            return new Axis(low, Math.max(low + 1, (int) Math.ceil(range.getMax())));
        }

        /** Returns 0 for the lower end, and 1 for the upper one. */
        double positionOf(double value) {
            return (Math.log10(value) - lowExponent) / (highExponent - lowExponent);
        }
    }

    private final StringBuilder body = new StringBuilder();

    private LoadChart() {}

    static String svg(Results results) {
        LoadChart chart = new LoadChart();
        chart.addLegend(results);
        for (int row = 0; row < CONSUMERS.size(); row++) {
            for (int column = 0; column < PANELS.size(); column++) {
                chart.append(
                        "<g transform=\"translate(%d %d)\">%n", 52 + column * PANEL_WIDTH, 90 + row * PANEL_HEIGHT);
                chart.addPanel(results, CONSUMERS.get(row), PANELS.get(column));
                chart.append("</g>%n");
            }
        }
        return """
            <svg xmlns="http://www.w3.org/2000/svg" width="910" viewBox="0 0 910 520"
             font-family="Helvetica, Arial, sans-serif" font-size="11" fill="#1f2328">
            <rect width="100%%" height="100%%" fill="white"/>
            <text x="14" y="22" font-size="12">From publisher to handler, against the load in messages/s. CPU and RSS
            are those of all three servers. The last point of a line is saturation.</text>
            %s</svg>
            """.formatted(chart.body);
    }

    private void addLegend(Results results) {
        int x = 14;
        for (Series series : Series.ALL) {
            if (results.samples().stream().noneMatch(sample -> sample.system().equals(series.system()))) {
                continue;
            }
            append("<path d=\"M%d 42h18\" stroke=\"%s\" stroke-width=\"3\"/>", x, series.color());
            append("<text x=\"%d\" y=\"46\">%s</text>%n", x + 22, series.label());
            x += 145;
        }
    }

    private void addPanel(Results results, String consumer, Panel panel) {
        append("<text y=\"-12\" font-size=\"13\" font-weight=\"bold\">%s: %s</text>%n", consumer, panel.title);
        Map<Series, List<Point>> lines = new LinkedHashMap<>();
        Series.ALL.forEach(series -> lines.put(series, pointsOf(results, consumer, panel, series)));
        lines.values().removeIf(List::isEmpty);
        List<Point> all = lines.values().stream().flatMap(List::stream).toList();
        if (all.isEmpty()) {
            append("<text y=\"12\">not measured</text>%n");
            return;
        }

        Axis loads = Axis.covering(all, Point::load);
        Axis values = Axis.covering(all, Point::value);
        addGrid(loads, values);
        lines.forEach((series, points) -> {
            append("<polyline fill=\"none\" stroke=\"%s\" stroke-width=\"2\" points=\"", series.color());
            points.forEach(point -> append("%.1f,%.1f ", xOf(loads, point.load), yOf(values, point.value)));
            append("\"/>%n");
        });
    }

    private static List<Point> pointsOf(Results results, String consumer, Panel panel, Series series) {
        List<Point> points = new ArrayList<>();
        for (String rate : RATES) {
            String scenario = consumer + "-" + rate;
            results.spread(new Figure(scenario, LOAD), series.system())
                    .flatMap(load -> results.spread(new Figure(scenario, panel.metric), series.system())
                            .map(value -> new Point(load.median(), value.median())))
                    .filter(point -> point.load > 0 && point.value > 0)
                    .ifPresent(points::add);
        }
        return points;
    }

    private void addGrid(Axis loads, Axis values) {
        for (int exponent = loads.lowExponent; exponent <= loads.highExponent; exponent++) {
            double x = xOf(loads, Math.pow(10, exponent));
            append("<path d=\"M%.1f 0v%d\" stroke=\"#d1d9e0\"/>", x, PLOT_HEIGHT);
            append(
                    "<text x=\"%.1f\" y=\"%d\" text-anchor=\"middle\">%s</text>%n",
                    x, PLOT_HEIGHT + 15, label(exponent));
        }
        for (int exponent = values.lowExponent; exponent <= values.highExponent; exponent++) {
            double y = yOf(values, Math.pow(10, exponent));
            append("<path d=\"M0 %.1fh%d\" stroke=\"#d1d9e0\"/>", y, PLOT_WIDTH);
            append("<text x=\"-5\" y=\"%.1f\" text-anchor=\"end\">%s</text>%n", y + 4, label(exponent));
        }
    }

    private static double xOf(Axis axis, double load) {
        return PLOT_WIDTH * axis.positionOf(load);
    }

    private static double yOf(Axis axis, double value) {
        return PLOT_HEIGHT * (1 - axis.positionOf(value));
    }

    private static String label(int exponent) {
        int thousands = Math.max(0, exponent / 3);
        return BigDecimal.ONE.scaleByPowerOfTen(exponent - 3 * thousands).toPlainString()
                + List.of("", "k", "M").get(thousands);
    }

    @FormatMethod
    private void append(String element, Object... arguments) {
        body.append(String.format(Locale.ROOT, element, arguments));
    }
}
