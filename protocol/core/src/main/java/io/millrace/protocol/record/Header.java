package io.millrace.protocol.record;

import io.millrace.protocol.Bytes;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * A key-value pair attached to a record. A record may have several headers with the same key, and their order is
 * preserved.
 *
 * @param key any string, possibly empty
 * @param value the value; null is distinct from empty
 */
public record Header(String key, @Nullable Bytes value) {
    /**
     * Validates the key.
     *
     * @throws IllegalArgumentException if the key contains an unpaired surrogate, which UTF-8 cannot encode
     */
    public Header {
        if (!Utf8.canEncode(key)) {
            throw new IllegalArgumentException("header key contains an unpaired surrogate, which UTF-8 cannot encode");
        }
    }

    /** Returns the last value of a key as UTF-8 text, or null if it is absent, null or longer than {@code bytesMax}. */
    public static @Nullable String lastText(List<Header> headers, String key, int bytesMax) {
        Bytes last = null;
        for (Header header : headers) {
            if (header.key.equals(key)) {
                last = header.value;
            }
        }
        return last == null || last.size() > bytesMax ? null : last.toUtf8();
    }
}
