package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Checkout;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A helper for the tests that keep {@code docs/reference} in step with the code. They are in this module because it has
 * both the broker and the CLI on its class path.
 *
 * <p>With {@code -Dmillrace.docs.update=true}, the tests rewrite the generated pages instead of comparing them. See
 * {@link #UPDATE_COMMAND}.
 */
final class ReferencePage {
    /** The root of the repository. Tests run in the directory of their module. */
    static final Path ROOT = Checkout.ROOT;

    private static final int COLUMNS = 120;
    private static final String UPDATE_COMMAND = "bin/test '*ReferenceTest' -Dmillrace.docs.update=true";

    private ReferencePage() {}

    /** Reads a file, given its path from the root of the repository. */
    static String read(String path) throws IOException {
        return Files.readString(ROOT.resolve(path));
    }

    /**
     * Checks or updates a generated page.
     *
     * @param name the file name in {@code docs/reference}
     * @param source what the page is generated from
     * @param content the expected Markdown
     */
    static void verify(String name, String source, String content) throws IOException {
        String expected = content.strip() + "\n\n---\n\n"
                + wrap("This page is generated from " + source + ". To change it, edit the source and run:")
                + "\n```sh\n" + UPDATE_COMMAND + "\n```\n";
        Path page = ROOT.resolve("docs/reference").resolve(name);
        if (Boolean.getBoolean("millrace.docs.update")) {
            Files.writeString(page, expected);
        }
        assertThat(Files.exists(page) ? Files.readString(page) : "")
                .withFailMessage(
                        "docs/reference/%s does not match %s. Regenerate it:%n%s", name, source, UPDATE_COMMAND)
                .isEqualTo(expected);
    }

    /** Converts comment lines, without their comment markers, to Markdown paragraphs and lists. */
    static String markdown(String comment) {
        String blocks = comment.strip()
                .replaceAll("\n(?= *(-|[0-9]\\.) )", "\n\n") // a list item starts a block
                .replaceAll("(\n {2,}\\S.*\n)(?=\\S)", "$1\n"); // and unindented text ends it
        StringBuilder text = new StringBuilder();
        for (String block : blocks.split("\n\n+", -1)) {
            text.append(wrap(block)).append('\n');
        }
        return text.toString().replaceAll("(?m)^((-|[0-9]\\.) .*\n(  .*\n)*)\n(?=(-|[0-9]\\.) )", "$1");
    }

    /** Wraps one paragraph or list item. */
    private static String wrap(String block) {
        String indent = block.strip().matches("(?s)(-|[0-9]\\.) .*") ? "  " : "";
        StringBuilder text = new StringBuilder();
        int lineStart = 0;
        for (String word : block.strip().split("\\s+", -1)) {
            if (text.length() - lineStart + 1 + word.length() > COLUMNS) {
                lineStart = text.append('\n').length();
                text.append(indent);
            } else if (!text.isEmpty()) {
                text.append(' ');
            }
            text.append(word);
        }
        return text.append('\n').toString();
    }
}
