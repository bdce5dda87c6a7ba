package io.millrace.broker.listener.sqs;

import com.google.common.base.Utf8;
import com.google.common.hash.Hashing;
import java.nio.charset.StandardCharsets;
import java.util.Optional;
import java.util.regex.Pattern;

/** The text of message bodies and attributes, and its checksums. */
final class MessageText {
    static final int TRACE_HEADER_BYTES_MAX = 1_024;

    private static final Pattern TOKEN = Pattern.compile("\\p{Graph}{1,128}");

    private MessageText() {}

    /** Returns whether a text can be a {@code MessageGroupId}, a {@code MessageDeduplicationId} or a message id. */
    static boolean isToken(String text) {
        return TOKEN.matcher(text).matches();
    }

    /** Returns whether a text can be an {@code AWSTraceHeader}. */
    static boolean isTraceHeader(String text) {
        return !text.isEmpty() && isValid(text) && Utf8.encodedLength(text) <= TRACE_HEADER_BYTES_MAX;
    }

    /** Returns whether SQS allows all characters. They are those of XML 1.0. */
    static boolean isValid(String text) {
        for (int i = 0; i < text.length(); ) {
            int c = text.codePointAt(i);
            boolean isAllowed = c < 0x20
                    ? c == '\t' || c == '\n' || c == '\r'
                    : c < 0xD800 || (c >= 0xE000 && c != 0xFFFE && c != 0xFFFF);
            if (!isAllowed) {
                return false;
            }
            i += Character.charCount(c);
        }
        return true;
    }

    /** Returns the text, or empty if the bytes are not UTF-8 or have a character that SQS does not allow. */
    static Optional<String> decode(byte[] bytes) {
        return Utf8.isWellFormed(bytes)
                ? Optional.of(new String(bytes, StandardCharsets.UTF_8)).filter(MessageText::isValid)
                : Optional.empty();
    }

    static String md5(String text) {
        return md5(text.getBytes(StandardCharsets.UTF_8));
    }

    @SuppressWarnings("deprecation") // The protocol prescribes MD5, as a checksum.
    static String md5(byte[] bytes) {
        return Hashing.md5().hashBytes(bytes).toString();
    }
}
