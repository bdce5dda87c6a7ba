package io.millrace.benchmarks.report;

import com.google.errorprone.annotations.FormatMethod;
import io.millrace.benchmarks.report.Sample.Figure;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;

/** An SVG image with one panel of bars for each figure. Each panel has its own linear scale, which starts at zero. */
final class BarChart {
    private static final int COLUMNS = 3;
    private static final int PANEL_WIDTH = 300;
    private static final int BAR_WIDTH_MAX = 105;
    private static final int LINE_HEIGHT = 18;

    private static final String TITLE = """
            <g transform="translate(%d %d)"><text font-size="14" font-weight="bold">%s</text>
            <text y="16" fill="#59636e">%s</text>
            """;
    private static final String BAR = """
            <g transform="translate(117 %d)"><text x="-117">%s</text><rect y="-11" width="%.1f" height="14" fill="%s"/>
            <path d="M%.1f -4H%.1f" stroke="#1f2328"/><text x="%6$.1f" dx="5">%s</text></g>
            """;

    private final StringBuilder body = new StringBuilder();
    private int panels;
    private int rowTop;
    private int height = 40;

    /** Adds a panel without the omitted systems. The texts must be valid XML. */
    void add(String title, String unit, Results results, Figure figure, List<String> omitted) {
        Map<Series, Spread> bars = new LinkedHashMap<>();
        Series.ALL.forEach(
                series -> results.spread(figure, series.system()).ifPresent(spread -> bars.put(series, spread)));
        bars.keySet().removeIf(series -> omitted.contains(series.system()));
        double scale = BAR_WIDTH_MAX / bars.values().stream().map(Spread::max).reduce(1e-9, Math::max);
        int column = panels++ % COLUMNS;
        if (column == 0) {
            rowTop = height + LINE_HEIGHT;
        }
        append(TITLE, 14 + column * PANEL_WIDTH, rowTop, title, bars.isEmpty() ? "not measured" : unit);
        int y = 2 * LINE_HEIGHT;
        for (var bar : bars.entrySet()) {
            Series series = bar.getKey();
            Spread spread = bar.getValue();
            String value = results.format(figure, series.system(), spread.median());
            double width = spread.median() * scale;
            append(BAR, y, series.label(), width, series.color(), spread.min() * scale, spread.max() * scale, value);
            y += LINE_HEIGHT;
        }
        body.append("</g>\n");
        height = Math.max(height, rowTop + y);
    }

    String svg() {
        return String.format(Locale.ROOT, """
            <svg xmlns="http://www.w3.org/2000/svg" width="910" viewBox="0 0 910 %d"
             font-family="Helvetica, Arial, sans-serif" font-size="12" fill="#1f2328">
            <rect width="100%%" height="100%%" fill="white"/>
            <text x="14" y="24">Medians and ranges, with servers and client on one machine.
            Millrace fsyncs before it acknowledges. Kafka and NATS do so only where marked.</text>
            %s</svg>
            """, height, body);
    }

    @FormatMethod
    private void append(String element, Object... arguments) {
        body.append(String.format(Locale.ROOT, element, arguments));
    }
}
