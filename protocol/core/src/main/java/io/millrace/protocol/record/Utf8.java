package io.millrace.protocol.record;

/** A UTF-8 encoder that computes sizes and writes directly into a batch without allocating intermediate arrays. */
final class Utf8 {
    private Utf8() {}

    /** Returns whether the text has no unpaired surrogates, which UTF-8 cannot encode. */
    static boolean canEncode(String text) {
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (Character.isSurrogate(c)) {
                if (Character.isLowSurrogate(c)
                        || i + 1 == text.length()
                        || !Character.isLowSurrogate(text.charAt(i + 1))) {
                    return false;
                }
                i++;
            }
        }
        return true;
    }

    /** Returns whether the bytes are well-formed UTF-8 (RFC 3629, section 4). */
    static boolean isValid(byte[] array, int from, int size) {
        int end = from + size;
        for (int at = from; at < end; ) {
            int lead = array[at++] & 0xff;
            if (lead < 0x80) {
                continue;
            }
            int following = lead < 0xe0 ? 1 : lead < 0xf0 ? 2 : 3;
            if (lead < 0xc2 || lead > 0xf4 || following > end - at) {
                return false;
            }
            int secondMin = lead == 0xe0 ? 0xa0 : lead == 0xf0 ? 0x90 : 0x80;
            int secondMax = lead == 0xed ? 0x9f : lead == 0xf4 ? 0x8f : 0xbf;
            for (int i = 0; i < following; i++) {
                int next = array[at++] & 0xff;
                if (i == 0 ? next < secondMin || next > secondMax : (next & 0xc0) != 0x80) {
                    return false;
                }
            }
        }
        return true;
    }

    /** Returns the encoded size of a text that {@link #canEncode} accepts. The result may exceed {@code 2^31}. */
    static long sizeOf(String text) {
        long size = text.length();
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c >= 0x80) {
                // A surrogate pair takes four bytes, so each half counts as two.
                size += c < 0x800 || Character.isSurrogate(c) ? 1 : 2;
            }
        }
        return size;
    }

    /** Writes a text that {@link #canEncode} accepts at index {@code at} and returns the end index. */
    static int write(byte[] target, int at, String text) {
        int end = at;
        for (int i = 0; i < text.length(); i++) {
            char c = text.charAt(i);
            if (c < 0x80) {
                target[end++] = (byte) c;
            } else if (c < 0x800) {
                target[end++] = (byte) (0xc0 | c >> 6);
                target[end++] = continuation(c);
            } else if (!Character.isSurrogate(c)) {
                target[end++] = (byte) (0xe0 | c >> 12);
                target[end++] = continuation(c >> 6);
                target[end++] = continuation(c);
            } else {
                i++;
                int codePoint = Character.toCodePoint(c, text.charAt(i));
                target[end++] = (byte) (0xf0 | codePoint >> 18);
                target[end++] = continuation(codePoint >> 12);
                target[end++] = continuation(codePoint >> 6);
                target[end++] = continuation(codePoint);
            }
        }
        return end;
    }

    private static byte continuation(int bits) {
        return (byte) (0x80 | (bits & 0x3f));
    }
}
