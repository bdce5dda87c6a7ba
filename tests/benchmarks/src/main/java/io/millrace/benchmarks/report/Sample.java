package io.millrace.benchmarks.report;

/**
 * One measured value. It is stored as a line with five tab-separated fields: scenario, metric, system, run and value.
 *
 * @param lowerBound whether the measurement ended at its time limit; the stored value then begins with {@code >}
 */
record Sample(Figure figure, String system, int run, double value, boolean lowerBound) {
    /** What was measured. The name of a metric includes its unit. */
    record Figure(String scenario, String metric) {}

    static Sample parse(String line) {
        String[] fields = line.split("\t", -1);
        double value = Double.parseDouble(fields[4].replace(">", ""));
        Figure figure = new Figure(fields[0], fields[1]);
        return new Sample(figure, fields[2], Integer.parseInt(fields[3]), value, fields[4].startsWith(">"));
    }

    String line() {
        return String.join("\t", figure.scenario, figure.metric, system, "" + run, (lowerBound ? ">" : "") + value);
    }
}
