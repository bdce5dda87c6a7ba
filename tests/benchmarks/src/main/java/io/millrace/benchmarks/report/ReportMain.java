package io.millrace.benchmarks.report;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/** The last step of {@code bin/bench all}. Its arguments are the template, the run's directory and the suites. */
final class ReportMain {
    private ReportMain() {}

    public static void main(String[] arguments) throws IOException {
        Path directory = Path.of(arguments[1]);
        List<Report.Suite> suites = new ArrayList<>();
        for (String name : List.of(arguments).subList(2, arguments.length)) {
            SampleLog log = new SampleLog(directory.resolve(name));
            List<String> outcome = log.read("outcome.txt");
            suites.add(new Report.Suite(
                    name, outcome.isEmpty() ? List.of("not run") : outcome, log.read("notes.txt"), log.results()));
        }
        Report report = Report.of(Files.readString(Path.of(arguments[0])), suites);
        Files.writeString(directory.resolve("benchmark-results.md"), report.page());
        Results delivery = new SampleLog(directory.resolve("delivery")).results();
        Files.writeString(directory.resolve("delivery.svg"), LoadChart.svg(delivery));
        Files.writeString(directory.resolve("benchmarks.svg"), report.chart());
    }
}
