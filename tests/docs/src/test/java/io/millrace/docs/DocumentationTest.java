package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.config.BrokerCatalog;
import io.millrace.testing.Checkout;
import java.io.IOException;
import java.net.URLDecoder;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Checks the links and the settings in the repository's Markdown files, and the README's Java example. */
class DocumentationTest {
    private static final Path ROOT = Checkout.ROOT;
    /** Build output and the quickstart's data. */
    private static final Set<String> IGNORED_DIRECTORIES = Set.of("target", "data", "node_modules");

    private static final Pattern CODE_BLOCK = Pattern.compile("(?ms)^ *```.*?^ *```");
    private static final Pattern CODE_SPAN = Pattern.compile("`[^`\\n]*`");
    private static final Pattern HEADING = Pattern.compile("(?m)^#+ +(.+)$");
    /** The target of an inline link, an image or a link reference definition. */
    private static final Pattern LINK = Pattern.compile("(?m)(?:\\]\\(|^\\[[^\\]^\\n]+\\]: +)([^)\\s]+)");

    private static final Pattern DESIGN_REFERENCE = Pattern.compile("docs/dev/[a-z-]+[.]md(#[a-z-]+)?");
    private static final Pattern ABSOLUTE_URL = Pattern.compile("[a-z]+:.*");

    @Test
    void allRelativeLinksResolve() throws IOException {
        List<Path> files = filesIn(ROOT, ".md");
        assertThat(files).contains(ROOT.resolve("README.md"), ROOT.resolve("docs/guides/install.md"));

        List<String> broken = new ArrayList<>();
        for (Path file : files) {
            brokenLinks(file).forEach(link -> broken.add(ROOT.relativize(file) + ": " + link));
        }
        assertThat(broken).isEmpty();
    }

    @Test
    void designChaptersThatCommentsNameExist() throws IOException {
        List<String> references = new ArrayList<>();
        for (Path file : filesIn(ROOT, ".java")) {
            DESIGN_REFERENCE.matcher(read(file)).results().forEach(match -> references.add(match.group()));
        }
        assertThat(references).isNotEmpty();
        for (String reference : Set.copyOf(references)) {
            assertThat(resolves(ROOT.resolve("README.md"), reference))
                    .as(reference)
                    .isTrue();
        }
    }

    /** Only the pages for contributors and the changelog may name an internal setting. */
    @Test
    void userDocumentsAndSampleFilesNameNoInternalSetting() throws IOException {
        List<Path> files = filesIn(ROOT, ".md");
        Stream.of("docs/dev", "raft/src/test", "CONTRIBUTING.md", "CHANGELOG.md")
                .forEach(exempt -> files.removeIf(file -> file.startsWith(ROOT.resolve(exempt))));
        files.addAll(filesIn(ROOT.resolve("protocol"), ".proto"));
        files.addAll(filesIn(ROOT.resolve("deploy"), ".conf"));
        files.addAll(filesIn(ROOT.resolve("deploy"), ".yaml"));
        files.addAll(filesIn(ROOT.resolve("samples"), ".conf"));

        List<String> found = new ArrayList<>();
        for (Path file : files) {
            String text = read(file);
            for (String name : BrokerCatalog.INTERNAL_NAMES) {
                String variable = "MILLRACE_" + name.toUpperCase(Locale.ROOT).replaceAll("[.-]", "_");
                if (text.contains(name) || text.contains(variable)) {
                    found.add(ROOT.relativize(file) + ": " + name);
                }
            }
        }
        assertThat(found).isEmpty();
    }

    @Test
    void missingFilesAndHeadingsAreReported(@TempDir Path directory) throws IOException {
        Path page = Files.writeString(directory.resolve("page.md"), """
                # The `first` heading
                [a](page.md) [b](#the-first-heading) [c](https://example.org/x.md) `[d](code.md)`
                [e](missing.md) [f](page.md#comment)
                ```
                # comment
                [g](code.md)
                ```
                [h]: undefined.md
                """);

        assertThat(brokenLinks(page)).containsExactly("missing.md", "page.md#comment", "undefined.md");
    }

    @Test
    void readmeExampleIsIdenticalToTheSample() throws IOException {
        String sample = read(ROOT.resolve("samples/src/main/java/io/millrace/samples/ReadmeSample.java"));
        String region = between(sample, "// README begin\n", "// README end");

        assertThat(between(read(ROOT.resolve("README.md")), "```java\n", "```")).isEqualTo(region.stripIndent());
    }

    @Test
    void sqsGuideShowsTheCelerySample() throws IOException {
        assertThat(read(ROOT.resolve("docs/guides/coming-from-sqs.md")))
                .contains("```python\n" + read(ROOT.resolve("samples/celery/tasks.py")) + "```");
    }

    private static List<Path> filesIn(Path directory, String suffix) throws IOException {
        List<Path> files = new ArrayList<>();
        try (Stream<Path> entries = Files.list(directory)) {
            for (Path entry : entries.sorted().toList()) {
                String name = directory.relativize(entry).toString();
                if (name.endsWith(suffix)) {
                    files.add(entry);
                } else if (Files.isDirectory(entry) && !name.startsWith(".") && !IGNORED_DIRECTORIES.contains(name)) {
                    files.addAll(filesIn(entry, suffix));
                }
            }
        }
        return files;
    }

    private static List<String> brokenLinks(Path file) throws IOException {
        List<String> broken = new ArrayList<>();
        Matcher links = LINK.matcher(CODE_SPAN.matcher(prose(file)).replaceAll("code"));
        while (links.find()) {
            String link = links.group(1);
            if (!ABSOLUTE_URL.matcher(link).matches() && !resolves(file, link)) {
                broken.add(link);
            }
        }
        return broken;
    }

    private static boolean resolves(Path file, String link) throws IOException {
        String[] parts = URLDecoder.decode(link, StandardCharsets.UTF_8).split("#", 2);
        Path target = parts[0].isEmpty() ? file : file.resolveSibling(parts[0]);
        if (!Files.exists(target)) {
            return false;
        }
        boolean linksToHeading = parts.length == 2 && target.toString().endsWith(".md");
        return !linksToHeading || anchors(target).contains(parts[1]);
    }

    /** Returns the anchors that GitHub generates for a file's headings. Repeated headings are numbered. */
    private static Set<String> anchors(Path file) throws IOException {
        Set<String> anchors = new HashSet<>();
        Map<String, Integer> occurrences = new HashMap<>();
        Matcher headings = HEADING.matcher(prose(file));
        while (headings.find()) {
            String heading = headings.group(1).strip().toLowerCase(Locale.ROOT);
            String anchor = heading.replaceAll("[^\\p{L}\\p{N}_ -]", "").replace(' ', '-');
            int earlier = occurrences.merge(anchor, 1, Integer::sum) - 1;
            anchors.add(earlier == 0 ? anchor : anchor + "-" + earlier);
        }
        return anchors;
    }

    /** Returns a Markdown file without its fenced code blocks. */
    private static String prose(Path file) throws IOException {
        return CODE_BLOCK.matcher(read(file)).replaceAll("");
    }

    private static String read(Path file) throws IOException {
        return Files.readString(file).replace("\r\n", "\n");
    }

    private static String between(String text, String start, String end) {
        assertThat(text).containsSubsequence(start, end);
        int from = text.indexOf(start) + start.length();
        return text.substring(from, text.indexOf(end, from));
    }
}
