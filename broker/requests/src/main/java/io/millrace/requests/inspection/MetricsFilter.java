package io.millrace.requests.inspection;

import io.millrace.protocol.security.Resource;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The removal of the series about certain topics and groups from metrics in the Prometheus text format. */
final class MetricsFilter {
    private static final Pattern LABEL = Pattern.compile("(\\w+)=\"((?:[^\"\\\\]++|\\\\.)*+)\"");
    private static final Pattern ESCAPED = Pattern.compile("\\\\(.)");

    private MetricsFilter() {}

    /** Returns the metrics without the series whose {@code topic} or {@code group} label is not visible. */
    static String apply(String metrics, Predicate<Resource> visible) {
        return metrics.lines()
                .filter(line -> line.startsWith("#") || isVisible(line, visible))
                .collect(Collectors.joining("\n", "", "\n"));
    }

    private static boolean isVisible(String series, Predicate<Resource> visible) {
        Matcher label = LABEL.matcher(series).region(series.indexOf('{') + 1, series.length());
        while (label.find()) {
            String value = ESCAPED.matcher(label.group(2)).replaceAll("$1");
            if ((label.group(1).equals("topic") && !visible.test(Resource.topic(value)))
                    || (label.group(1).equals("group") && !visible.test(Resource.group(value)))) {
                return false;
            }
        }
        return true;
    }
}
