package io.millrace.benchmarks.report;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;

/** The files with one benchmark's results. Each line is written at once, so it survives a later failure. */
public record SampleLog(Path directory) {
    /** Records a value. Ratios are computed between the systems' values of the same run. */
    public void add(String scenario, String metric, String system, int run, double value) {
        add(scenario, metric, system, run, value, false);
    }

    public void add(String scenario, String metric, String system, int run, double value, boolean lowerBound) {
        if (Double.isFinite(value)) { // A cost per record is undefined in a run without records.
            append(
                    "samples.tsv",
                    new Sample(new Sample.Figure(scenario, metric), system, run, value, lowerBound).line());
        }
    }

    /** Records and prints a condition of the measurements, such as a version. It is published with the results. */
    public void note(String text) {
        System.err.println(text);
        append("notes.txt", text);
    }

    /** Prints all figures. */
    public void print() {
        System.out.println(ResultsTable.all(results()) + "\nThe samples and logs are in " + directory);
    }

    Results results() {
        return new Results(read("samples.tsv").stream().map(Sample::parse).toList());
    }

    List<String> read(String name) {
        try {
            return Files.exists(directory.resolve(name)) ? Files.readAllLines(directory.resolve(name)) : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void append(String name, String line) {
        try {
            Path file = Files.createDirectories(directory).resolve(name);
            Files.writeString(file, line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
