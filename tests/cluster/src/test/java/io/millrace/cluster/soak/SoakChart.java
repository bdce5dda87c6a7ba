package io.millrace.cluster.soak;

import com.google.errorprone.annotations.FormatMethod;
import io.millrace.cluster.Percentiles;
import java.math.BigDecimal;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * An SVG image of a run, with one panel for each quantity. Each scale runs from 0 to the highest sample after the
 * warm-up. The warm-up is shaded, and its samples are cut off at the top of the scale.
 */
final class SoakChart {
    private static final int COLUMNS = 3;
    private static final int PANEL_WIDTH = 330;
    private static final int PANEL_HEIGHT = 205;
    private static final int PLOT_WIDTH = 250;
    private static final int PLOT_HEIGHT = 125;
    private static final List<String> COLORS = List.of("#0072b2", "#d55e00", "#009e73");

    private final StringBuilder body = new StringBuilder();
    private final long minutes;

    private SoakChart(long minutes) {
        this.minutes = minutes;
    }

    static String svg(Measurements measurements, long minutes) {
        SoakChart chart = new SoakChart(minutes);
        int panels = 0;
        for (Quantity quantity : Quantity.values()) {
            chart.add(
                    "<g transform='translate(%d %d)'>",
                    45 + panels % COLUMNS * PANEL_WIDTH, 50 + panels / COLUMNS * PANEL_HEIGHT);
            chart.addPanel(quantity.title, measurements.samplesOf(quantity));
            chart.add("</g>");
            panels++;
        }
        return """
                <svg xmlns='http://www.w3.org/2000/svg' width='%d' height='%d' font-family='sans-serif' font-size='11'>
                <rect width='100%%' height='100%%' fill='white'/>
                %s</svg>
                """.formatted(COLUMNS * PANEL_WIDTH, Math.ceilDiv(panels, COLUMNS) * PANEL_HEIGHT + 5, chart.body);
    }

    private void addPanel(String title, Map<String, List<Series.Sample>> sources) {
        List<Double> values = sources.values().stream()
                .flatMap(List::stream)
                .filter(sample -> Series.quarterOf(sample.progress()) > 1)
                .map(Series.Sample::value)
                .toList();
        BigDecimal step = gridStep(values.isEmpty() ? 1 : Percentiles.of(values, 1));
        add("<text y='-26' font-size='12' font-weight='bold'>%s</text>", title);
        add("<rect width='%d' height='%d' fill='#eee'/>", PLOT_WIDTH / Series.QUARTERS, PLOT_HEIGHT);
        for (int line = 0; line <= 4; line++) {
            double y = PLOT_HEIGHT * (1 - line / 4.0);
            add("<path d='M0 %.1f h%d' stroke='#ccc'/>", y, PLOT_WIDTH);
            add(
                    "<text x='-5' y='%.1f' text-anchor='end'>%s</text>",
                    y + 4,
                    step.multiply(BigDecimal.valueOf(line)).stripTrailingZeros().toPlainString());
            add(
                    "<text x='%.1f' y='%d' text-anchor='middle'>%.0f%s</text>",
                    PLOT_WIDTH * line / 4.0, PLOT_HEIGHT + 15, minutes * line / 4.0, line == 4 ? " min" : "");
        }
        int index = 0;
        for (Map.Entry<String, List<Series.Sample>> source : sources.entrySet()) {
            String color = COLORS.get(index % COLORS.size());
            String points = source.getValue().stream()
                    .map(sample -> String.format(
                            Locale.ROOT,
                            "%.1f,%.1f",
                            PLOT_WIDTH * Math.min(1, sample.progress()),
                            PLOT_HEIGHT * Math.max(0, 1 - sample.value() / (4 * step.doubleValue()))))
                    .collect(Collectors.joining(" "));
            add("<text x='%d' y='-10' fill='%s'>%s</text>", 65 * index++, color, source.getKey());
            add("<polyline points='%s' fill='none' stroke='%s'/>", points, color);
        }
    }

    /** Returns the smallest round distance at which four grid lines reach the maximum. */
    private static BigDecimal gridStep(double maximum) {
        for (int exponent = -1; ; exponent++) {
            for (int digits : List.of(10, 15, 20, 25, 50, 75)) {
                BigDecimal step = BigDecimal.valueOf(digits).scaleByPowerOfTen(exponent - 1);
                if (4 * step.doubleValue() >= maximum) {
                    return step;
                }
            }
        }
    }

    @FormatMethod
    private void add(String format, Object... arguments) {
        body.append(String.format(Locale.ROOT, format, arguments)).append('\n');
    }
}
