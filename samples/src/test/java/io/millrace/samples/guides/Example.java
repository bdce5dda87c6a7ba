package io.millrace.samples.guides;

import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * A block of Java code in a Markdown file.
 *
 * @param page the file's path in the repository
 * @param line the line of the opening fence
 */
record Example(String page, int line, String code) {
    private static final Pattern BLOCK = Pattern.compile("(?ms)^( *)```java\\b[^\\n]*\\n(.*?)^ *```");

    /** Generated directories, and the page whose only example is an incomplete outline of an internal test. */
    private static final Set<String> IGNORED = Set.of("target", "data", "node_modules", "CONTRIBUTING.md");

    static List<Example> findAll(Path directory) throws IOException {
        List<Example> examples = new ArrayList<>();
        try (Stream<Path> entries = Files.list(directory)) {
            for (Path entry : entries.sorted().toList()) {
                String name = directory.relativize(entry).toString();
                if (name.startsWith(".") || IGNORED.contains(name)) {
                    continue;
                }
                if (name.endsWith(".md")) {
                    examples.addAll(read(entry));
                } else if (Files.isDirectory(entry)) {
                    examples.addAll(findAll(entry));
                }
            }
        }
        return examples;
    }

    private static List<Example> read(Path file) throws IOException {
        String page = Checkout.ROOT.relativize(file).toString().replace('\\', '/');
        String text = Files.readString(file);
        List<Example> examples = new ArrayList<>();
        Matcher block = BLOCK.matcher(text);
        while (block.find()) {
            if (block.group(2).contains("new KafkaContainer(")) {
                continue; // It needs Testcontainers and Docker. TestcontainersCheck makes the same calls.
            }
            int line = (int) text.substring(0, block.start(2)).lines().count();
            examples.add(new Example(
                    page, line, block.group(2).indent(-block.group(1).length())));
        }
        return examples;
    }

    /** Names the page and the line, so that compiler errors and stack traces lead to the block. */
    String className() {
        return toString().replaceAll("\\W", "_");
    }

    @Override
    public String toString() {
        return page + ":" + line;
    }
}
