package io.millrace.protocol.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.Console;
import java.io.PrintStream;
import java.util.HexFormat;
import java.util.Optional;
import java.util.function.IntPredicate;
import org.jspecify.annotations.Nullable;

/**
 * The escaping of characters that a terminal would interpret: the C0 and C1 controls, and the bidirectional controls,
 * which could reverse the rest of a line. Each becomes a Unicode escape as in JSON, so an escaped JSON document has the
 * same value. Escaping twice changes nothing.
 */
public final class TerminalText {
    private static final HexFormat HEX = HexFormat.of().withUpperCase();

    private TerminalText() {}

    /**
     * Returns whether standard output is a terminal. The launcher passes that in, because Java cannot detect it for a
     * single stream. Otherwise, as on Windows, standard output counts as a terminal only if standard input is one too.
     */
    public static boolean isStandardOutputTerminal() {
        return Boolean.getBoolean("millrace.stdout.terminal")
                || Optional.ofNullable(System.console())
                        .filter(Console::isTerminal)
                        .isPresent();
    }

    /** Escapes all control characters except tabs and line ends, which are LF and CRLF. */
    public static String escape(String text) {
        return escapeExcept(
                text, at -> text.charAt(at) == '\t' || text.charAt(at) == '\n' || text.startsWith("\r\n", at));
    }

    /** Escapes all control characters. */
    public static String escapeLine(String text) {
        return escapeExcept(text, _ -> false);
    }

    /** Returns a stream that applies {@link #escape} to the strings that it prints. It writes bytes unchanged. */
    public static PrintStream escaping(PrintStream target) {
        return new PrintStream(target, true, UTF_8) {
            @Override
            public void print(@Nullable String text) {
                target.print(escape(String.valueOf(text)));
            }

            @Override
            public void println(@Nullable String line) {
                target.println(escape(String.valueOf(line)));
            }
        };
    }

    private static String escapeExcept(String text, IntPredicate isKeptAt) {
        StringBuilder escaped = new StringBuilder();
        int copied = 0;
        for (int at = 0; at < text.length(); at++) {
            if (isControl(text.charAt(at)) && !isKeptAt.test(at)) {
                escaped.append(text, copied, at).append("\\u").append(HEX.toHexDigits(text.charAt(at)));
                copied = at + 1;
            }
        }
        return copied == 0 ? text : escaped.append(text, copied, text.length()).toString();
    }

    /** Returns whether a character has Unicode's category Cc or its property Bidi_Control. */
    private static boolean isControl(char c) {
        return Character.isISOControl(c)
                || c == 0x061C
                || c == 0x200E
                || c == 0x200F
                || (c >= 0x202A && c <= 0x202E)
                || (c >= 0x2066 && c <= 0x2069);
    }
}
