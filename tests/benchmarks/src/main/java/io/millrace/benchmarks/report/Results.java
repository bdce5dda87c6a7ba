package io.millrace.benchmarks.report;

import io.millrace.benchmarks.report.Sample.Figure;
import java.math.BigDecimal;
import java.math.MathContext;
import java.text.NumberFormat;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.stream.Stream;

/** The samples of one benchmark, and the statistics derived from them. */
record Results(List<Sample> samples) {
    Optional<Spread> spread(Figure figure, String system) {
        return Spread.of(select(figure, system).map(Sample::value).toList());
    }

    /**
     * Returns the ratio of one system to another. It is computed per run, so that slow drift of the machine cancels
     * out. There is none if a value is only a lower bound.
     */
    Optional<Spread> ratio(Figure figure, String system, String baseline) {
        if (Stream.concat(select(figure, system), select(figure, baseline)).anyMatch(Sample::lowerBound)) {
            return Optional.empty();
        }
        return Spread.of(select(figure, system)
                .flatMap(own -> select(figure, baseline)
                        .filter(other -> other.run() == own.run() && other.value() != 0)
                        .map(other -> own.value() / other.value()))
                .toList());
    }

    /** Formats a statistic with three significant digits, and marks it if its true value may be higher. */
    String format(Figure figure, String system, double value) {
        boolean lowerBound = select(figure, system).anyMatch(each -> each.lowerBound() && each.value() <= value);
        BigDecimal rounded = BigDecimal.valueOf(value).round(new MathContext(3));
        return (lowerBound ? "≥" : "") + NumberFormat.getInstance(Locale.ROOT).format(rounded);
    }

    private Stream<Sample> select(Figure figure, String system) {
        return samples.stream()
                .filter(each -> each.figure().equals(figure) && each.system().equals(system));
    }
}
