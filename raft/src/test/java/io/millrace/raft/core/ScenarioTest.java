package io.millrace.raft.core;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** The runner of the Raft scenarios in {@code src/test/resources/scenarios}. The README there describes the format. */
class ScenarioTest {
    private static final Path DIRECTORY = Path.of("src/test/resources/scenarios");
    private static final String UPDATE = "millrace.scenarios.update";

    static List<Path> files() throws IOException {
        try (Stream<Path> all = Files.list(DIRECTORY)) {
            Stream<Path> scenarios = all.filter(file -> file.toString().endsWith(".txt"));
            List<Path> files = scenarios.sorted().toList();
            assertThat(files).as("scenarios in %s", DIRECTORY.toAbsolutePath()).isNotEmpty();
            return files;
        }
    }

    @ParameterizedTest(name = "{0}")
    @MethodSource("files")
    void coreBehavesAsTheScenarioDescribes(Path file) throws IOException {
        List<String> lines = Files.readAllLines(file);
        List<String> rewritten = new ArrayList<>();
        ScenarioCluster cluster = new ScenarioCluster();
        int next = 0;
        while (next < lines.size()) {
            String line = lines.get(next++);
            String location = file + ":" + next;
            rewritten.add(line);
            if (line.equals("----")) {
                Stream<String> rest = lines.stream().skip(next);
                List<String> expected = rest.takeWhile(text -> !text.isBlank()).toList();
                List<String> actual = cluster.takeOutput();
                if (!actual.equals(expected) && !Boolean.getBoolean(UPDATE)) {
                    throw new AssertionError(difference(location, expected, actual));
                }
                rewritten.addAll(actual);
                next += expected.size();
            } else if (!line.isBlank() && !line.startsWith("#")) {
                try {
                    cluster.run(List.of(line.strip().split(" +", -1)));
                } catch (RuntimeException e) {
                    throw new AssertionError(location + ": '" + line + "' failed: " + e, e);
                }
            }
        }
        assertThat(cluster.takeOutput()).as("unchecked output of %s", file).isEmpty();
        if (Boolean.getBoolean(UPDATE)) {
            Files.writeString(file, String.join("\n", rewritten) + "\n");
        }
    }

    private static String difference(String location, List<String> expected, List<String> actual) {
        StringBuilder text = new StringBuilder(location + ": the output differs (- expected, + actual)\n");
        for (int i = 0; i < Math.max(expected.size(), actual.size()); i++) {
            boolean both = i < expected.size() && i < actual.size();
            boolean same = both && expected.get(i).equals(actual.get(i));
            text.append(i < expected.size() ? (same ? "  " : "- ") + expected.get(i) + "\n" : "");
            text.append(i < actual.size() && !same ? "+ " + actual.get(i) + "\n" : "");
        }
        return text + "If the change is intended, run with -D" + UPDATE + "=true and review the comments.";
    }
}
