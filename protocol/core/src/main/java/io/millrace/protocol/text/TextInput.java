package io.millrace.protocol.text;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.InputStreamReader;
import java.io.SequenceInputStream;
import java.nio.ByteBuffer;
import java.nio.charset.CharacterCodingException;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Optional;
import org.apache.commons.io.ByteOrderMark;
import org.apache.commons.io.input.BOMInputStream;
import org.apache.commons.io.input.ReaderInputStream;

/**
 * The reader of all text that users supply. Text is UTF-8, unless a byte order mark says that it is UTF-16 or UTF-32.
 * The mark is not part of the text, and nothing is guessed from the content. Line ends are left to the caller.
 */
@SuppressWarnings("deprecation") // An application may bring an older Commons IO, which lacks the builders.
public final class TextInput {
    private static final int MARK_BYTES_MAX = 4;

    private TextInput() {}

    /** Opens a file with {@link #asUtf8}. */
    public static InputStream open(Path file) throws IOException {
        InputStream in = Files.newInputStream(file);
        try {
            return asUtf8(in);
        } catch (IOException e) {
            in.close();
            throw e;
        }
    }

    /** Opens a file as characters. A read fails at invalid UTF-8. */
    public static BufferedReader newReader(Path file) throws IOException {
        return new BufferedReader(new InputStreamReader(open(file), UTF_8.newDecoder()));
    }

    /**
     * Returns the text of a stream, or empty if it has more than {@code bytesMax} bytes in UTF-8.
     *
     * @throws IOException also if the text is invalid in its encoding. The message contains none of the text.
     */
    public static Optional<String> read(InputStream in, int bytesMax) throws IOException {
        byte[] bytes = asUtf8(in).readNBytes(bytesMax + 1);
        return bytes.length > bytesMax ? Optional.empty() : Optional.of(decodeUtf8(bytes));
    }

    /** Like {@link #read}, for input that is already in memory. */
    public static String decode(byte[] input) throws IOException {
        return decodeUtf8(asUtf8(new ByteArrayInputStream(input)).readAllBytes());
    }

    private static String decodeUtf8(byte[] bytes) throws IOException {
        try {
            return UTF_8.newDecoder().decode(ByteBuffer.wrap(bytes)).toString();
        } catch (CharacterCodingException e) {
            throw invalid(UTF_8, e);
        }
    }

    /** Returns the encoding that a file's byte order mark names, or else UTF-8. */
    public static Charset encodingOf(Path file) throws IOException {
        try (InputStream in = Files.newInputStream(file)) {
            return encodingOf(withoutMark(in));
        }
    }

    /**
     * Returns the text as UTF-8, without its byte order mark. The bytes of input without a mark are neither changed nor
     * checked. This method blocks for the first bytes, but neither it nor the result waits for input after a complete
     * line. {@code in} is closed at its end, or with the result.
     */
    public static InputStream asUtf8(InputStream in) throws IOException {
        // BOMInputStream reads ahead, which would hold back a short first line. It therefore sees only the first bytes.
        ByteArrayOutputStream first = new ByteArrayOutputStream();
        for (int last = 0; last != '\n' && first.size() < MARK_BYTES_MAX; first.write(last)) {
            last = in.read();
            if (last < 0) {
                in.close(); // A terminal reports the end only once.
                return convert(first.toByteArray(), InputStream.nullInputStream());
            }
        }
        return convert(first.toByteArray(), in);
    }

    private static InputStream convert(byte[] first, InputStream rest) throws IOException {
        BOMInputStream start = withoutMark(new ByteArrayInputStream(first));
        Charset encoding = encodingOf(start);
        InputStream text = new SequenceInputStream(start, rest);
        return encoding.equals(UTF_8) ? text : new Transcoder(text, encoding);
    }

    private static BOMInputStream withoutMark(InputStream in) throws IOException {
        return new BOMInputStream(
                in,
                ByteOrderMark.UTF_8,
                ByteOrderMark.UTF_16LE,
                ByteOrderMark.UTF_16BE,
                ByteOrderMark.UTF_32LE,
                ByteOrderMark.UTF_32BE);
    }

    private static Charset encodingOf(BOMInputStream in) throws IOException {
        return in.hasBOM() ? Charset.forName(in.getBOMCharsetName()) : UTF_8;
    }

    private static IOException invalid(Charset encoding, CharacterCodingException cause) {
        return new IOException("it is not valid " + encoding + "; save it as UTF-8", cause);
    }

    /** A conversion to UTF-8 whose reads return what is available, instead of waiting to fill their buffer. */
    private static final class Transcoder extends ReaderInputStream {
        private final Charset encoding;

        Transcoder(InputStream in, Charset encoding) {
            super(new InputStreamReader(in, encoding.newDecoder()), UTF_8);
            this.encoding = encoding;
        }

        @Override
        public int read(byte[] buffer, int offset, int length) throws IOException {
            try {
                return super.read(buffer, offset, Math.min(length, Math.max(1, available())));
            } catch (CharacterCodingException e) {
                throw invalid(encoding, e);
            }
        }
    }
}
