package io.millrace.common.net;

import java.util.HexFormat;
import org.jspecify.annotations.Nullable;

/** Makes text from a remote party safe to repeat in a log line or an error message. */
public final class ClientText {
    /** Long enough for every valid topic name. */
    private static final int DEFAULT_CHARS_MAX = 256;

    private ClientText() {}

    /** Calls {@link #escape(String, int)} with a limit of 256 characters. */
    public static String escape(@Nullable String text) {
        return escape(text, DEFAULT_CHARS_MAX);
    }

    /**
     * Replaces control characters, line separators, invisible formatting characters and unpaired surrogates with Java
     * Unicode escapes. Output beyond about {@code charsMax} characters is replaced by a note with the original length.
     */
    public static String escape(@Nullable String text, int charsMax) {
        if (text == null) {
            return "null";
        }
        if (text.length() <= charsMax && isPrintableAscii(text)) {
            return text;
        }
        StringBuilder escaped = new StringBuilder(Math.min(text.length(), charsMax));
        int index = 0;
        while (index < text.length() && escaped.length() < charsMax) {
            int codePoint = text.codePointAt(index);
            index += Character.charCount(codePoint);
            if (isPrintable(codePoint)) {
                escaped.appendCodePoint(codePoint);
            } else {
                for (char unit : Character.toChars(codePoint)) {
                    HexFormat.of().toHexDigits(escaped.append("\\u"), (byte) (unit >> Byte.SIZE));
                    HexFormat.of().toHexDigits(escaped, (byte) unit);
                }
            }
        }
        if (index < text.length()) {
            escaped.append("... (").append(text.length()).append(" characters)");
        }
        return escaped.toString();
    }

    private static boolean isPrintableAscii(String text) {
        for (int i = 0; i < text.length(); i++) {
            if (text.charAt(i) < ' ' || text.charAt(i) > '~') {
                return false;
            }
        }
        return true;
    }

    private static boolean isPrintable(int codePoint) {
        return switch (Character.getType(codePoint)) {
            case Character.CONTROL,
                    Character.FORMAT,
                    Character.SURROGATE,
                    Character.LINE_SEPARATOR,
                    Character.PARAGRAPH_SEPARATOR -> false;
            default -> true;
        };
    }
}
