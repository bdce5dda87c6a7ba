package io.millrace.cli.records;

import io.millrace.cli.support.CliException;
import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.io.InputStream;
import java.util.Arrays;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;

/**
 * A reader that splits a byte stream at line feeds and leaves all other bytes unchanged. Any bytes after the last line
 * feed form a final line.
 */
final class LineReader {
    private static final int CAPACITY_INITIAL = 256 * 1024;

    private final InputStream in;
    private final int lineBytesMax;
    private byte[] buffer = new byte[CAPACITY_INITIAL];
    private int start;
    private int end;
    private boolean atEnd;
    private long lineNumber;

    LineReader(InputStream in, int lineBytesMax) {
        this.in = in;
        this.lineBytesMax = lineBytesMax;
    }

    /** Returns the number of the line that {@link #next()} returned last, starting at 1. */
    long lineNumber() {
        return lineNumber;
    }

    /**
     * Returns the next line without its line feed, or null at the end of the input.
     *
     * @throws CliException if the line is too long
     */
    @Nullable Bytes next() throws IOException {
        int scanned = start;
        while (true) {
            for (int at = scanned; at < end; at++) {
                if (buffer[at] == '\n') {
                    Bytes line = cut(at);
                    start = at + 1;
                    return line;
                }
            }
            if (end - start > lineBytesMax) {
                throw new CliException("line " + (lineNumber + 1) + " was not sent: it exceeds the limit of "
                        + lineBytesMax + " bytes");
            }
            scanned = end - start;
            if (atEnd || !fill()) {
                atEnd = true;
                Bytes last = start == end ? null : cut(end);
                start = end;
                return last;
            }
            scanned += start;
        }
    }

    /** Returns whether a complete line is buffered, so that {@link #next()} will not block. */
    boolean hasBufferedLine() {
        return IntStream.range(start, end).anyMatch(at -> buffer[at] == '\n');
    }

    private Bytes cut(int lineEnd) {
        lineNumber++;
        return Bytes.wrap(Arrays.copyOfRange(buffer, start, lineEnd));
    }

    /** Reads only the bytes that are available, so that a line from a terminal or a slow pipe is sent immediately. */
    private boolean fill() throws IOException {
        if (start > 0) {
            System.arraycopy(buffer, start, buffer, 0, end - start);
            end -= start;
            start = 0;
        }
        if (end == buffer.length) {
            buffer = Arrays.copyOf(buffer, buffer.length * 2);
        }
        int count = in.read(buffer, end, buffer.length - end);
        if (count < 0) {
            return false;
        }
        end += count;
        return true;
    }
}
