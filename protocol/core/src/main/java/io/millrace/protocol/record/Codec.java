package io.millrace.protocol.record;

import com.github.luben.zstd.RecyclingBufferPool;
import com.github.luben.zstd.ZstdInputStreamNoFinalizer;
import com.github.luben.zstd.ZstdOutputStreamNoFinalizer;
import io.millrace.protocol.Bytes;
import java.io.ByteArrayInputStream;
import java.io.ByteArrayOutputStream;
import java.io.EOFException;
import java.io.IOException;
import java.io.InputStream;
import java.io.OutputStream;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.zip.Deflater;
import java.util.zip.GZIPInputStream;
import java.util.zip.GZIPOutputStream;
import net.jpountz.lz4.LZ4FrameInputStream;
import net.jpountz.lz4.LZ4FrameOutputStream;
import net.jpountz.lz4.LZ4FrameOutputStream.BLOCKSIZE;
import net.jpountz.lz4.LZ4FrameOutputStream.FLG;
import org.xerial.snappy.SnappyError;

/**
 * Compression and memory-bounded decompression of the records in a batch. The formats are those of Kafka's clients:
 * gzip (RFC 1952), block-framed snappy ({@link SnappyBlocks}), the LZ4 frame format with independent blocks, and zstd
 * (RFC 8878).
 */
final class Codec {
    /** The compression ratio assumed for the initial allocation. Text typically shrinks to about a quarter. */
    private static final int ESTIMATED_RATIO = 4;

    private static final int CAPACITY_INITIAL_MIN = 1024;
    private static final int GZIP_BUFFER_BYTES = 16 * 1024;
    /**
     * Limits the zstd window to 8 MiB, which every decoder should support (RFC 8878, 3.1.1.1.2) and which is enough for
     * our batches. Without a limit, a frame of a few bytes could request 128 MiB of off-heap memory.
     */
    private static final int ZSTD_WINDOW_LOG_MAX = 23;

    private static final int ZSTD_LEVEL = 3;
    private static final int LZ4_MAGIC = 0x184d2204;

    private Codec() {}

    /** Thrown when the decompressed data exceeds the size limit. */
    static final class TooLargeException extends IOException {
        private static final long serialVersionUID = 1;

        TooLargeException(int sizeMax) {
            super("decompressed size exceeds the limit of " + sizeMax + " bytes");
        }
    }

    /**
     * Compresses the data.
     *
     * @param compression any codec except {@code NONE}
     */
    static Bytes compress(Compression compression, Bytes uncompressed) {
        return compress(compression, uncompressed, Deflater.DEFAULT_COMPRESSION);
    }

    static Bytes compress(Compression compression, Bytes uncompressed, int gzipLevel) {
        try {
            if (compression == Compression.SNAPPY) {
                return SnappyBlocks.compress(uncompressed);
            }
            ByteArrayOutputStream compressed =
                    new ByteArrayOutputStream(uncompressed.size() / 2 + CAPACITY_INITIAL_MIN);
            try (OutputStream out = compressingStream(compression, compressed, gzipLevel)) {
                out.write(uncompressed.unsafeArray(), uncompressed.unsafeOffset(), uncompressed.size());
            }
            return Bytes.wrap(compressed.toByteArray());
        } catch (IOException e) {
            throw new UncheckedIOException(e); // unreachable: all streams are in memory
        } catch (LinkageError | SnappyError e) {
            throw new CompressionUnavailableException(compression, e);
        }
    }

    private static OutputStream compressingStream(Compression compression, OutputStream out, int gzipLevel)
            throws IOException {
        return switch (compression) {
            case GZIP -> new LeveledGzip(out, gzipLevel);
            case LZ4 -> new LZ4FrameOutputStream(out, BLOCKSIZE.SIZE_64KB, FLG.Bits.BLOCK_INDEPENDENCE);
            case ZSTD -> new ZstdOutputStreamNoFinalizer(out, RecyclingBufferPool.INSTANCE, ZSTD_LEVEL);
            case NONE, SNAPPY -> throw new IllegalArgumentException("no stream for " + compression);
        };
    }

    /**
     * Decompresses the data.
     *
     * @param compression any codec except {@code NONE}
     * @param sizeMax the size limit for the result, which also bounds allocation regardless of the sizes declared in
     *     the input
     * @param strict whether to refuse framing that Kafka's clients, and therefore the mirror, may be unable to read
     * @throws TooLargeException if the result would exceed the limit
     * @throws IOException if the input is malformed
     * @throws CompressionUnavailableException if the codec's library cannot be loaded
     */
    static Bytes decompress(Compression compression, Bytes compressed, int sizeMax, boolean strict) throws IOException {
        try {
            if (compression == Compression.SNAPPY) {
                return SnappyBlocks.decompress(compressed, sizeMax);
            }
            InputStream source =
                    new ByteArrayInputStream(compressed.unsafeArray(), compressed.unsafeOffset(), compressed.size());
            try (InputStream in = decompressingStream(compression, source, strict)) {
                Bytes result = readAll(in, initialCapacity(compressed, sizeMax), sizeMax);
                if (strict && compression == Compression.LZ4) {
                    requireOneLz4Frame(compressed.asByteBuffer().slice().order(ByteOrder.LITTLE_ENDIAN));
                }
                return result;
            }
        } catch (EOFException e) {
            throw new IOException("unexpected end of input", e);
        } catch (RuntimeException e) {
            // some libraries throw unchecked exceptions on malformed input
            throw new IOException("malformed input: " + e, e);
        } catch (LinkageError | SnappyError e) {
            throw new CompressionUnavailableException(compression, e);
        }
    }

    private static InputStream decompressingStream(Compression compression, InputStream in, boolean strict)
            throws IOException {
        return switch (compression) {
            case GZIP -> new GzipMembers(in, strict);
            case LZ4 -> new LZ4FrameInputStream(in);
            case ZSTD ->
                new ZstdInputStreamNoFinalizer(in, RecyclingBufferPool.INSTANCE).setLongMax(ZSTD_WINDOW_LOG_MAX);
            case NONE, SNAPPY -> throw new IllegalArgumentException("no stream for " + compression);
        };
    }

    /** Walks the blocks of data that the library has accepted. */
    private static void requireOneLz4Frame(ByteBuffer data) throws IOException {
        int at = 0;
        if (data.getInt(0) == LZ4_MAGIC) {
            FLG flags = FLG.fromByte(data.get(4));
            at = flags.isEnabled(FLG.Bits.CONTENT_SIZE) ? 15 : 7;
            // The highest bit marks an uncompressed block. A compressed block of one byte is empty.
            for (int size = data.getInt(at); (size & Integer.MAX_VALUE) != 0; size = data.getInt(at)) {
                if (size == 1) {
                    throw new IOException("a block is empty");
                }
                at += (size & Integer.MAX_VALUE) + (flags.isEnabled(FLG.Bits.BLOCK_CHECKSUM) ? 8 : 4);
            }
            at += flags.isEnabled(FLG.Bits.CONTENT_CHECKSUM) ? 8 : 4;
        }
        if (at != data.limit()) {
            throw new IOException("there is more than one frame");
        }
    }

    private static final class LeveledGzip extends GZIPOutputStream {
        LeveledGzip(OutputStream out, int level) throws IOException {
            super(out, GZIP_BUFFER_BYTES);
            def.setLevel(level);
        }
    }

    /** A gzip stream that loops over members. The JDK calls itself for each one, so empty ones overflow the stack. */
    private static final class GzipMembers extends GZIPInputStream {
        private final boolean strict;
        private boolean reading;

        GzipMembers(InputStream in, boolean strict) throws IOException {
            super(in, Math.min(GZIP_BUFFER_BYTES, in.available() + 1));
            this.strict = strict;
        }

        @Override
        public int read(byte[] target, int offset, int length) throws IOException {
            int count = 0;
            for (int members = 0; !reading && count == 0 && length > 0; members++) {
                if (strict && members > 2) { // the end of one member, an empty one, and the start of the next
                    throw new IOException("there is more than one empty member in a row");
                }
                reading = true;
                count = super.read(target, offset, length);
                reading = false;
            }
            return count;
        }
    }

    static int initialCapacity(Bytes compressed, int sizeMax) {
        long guess = Math.max((long) compressed.size() * ESTIMATED_RATIO, CAPACITY_INITIAL_MIN);
        return (int) Math.min(guess, sizeMax);
    }

    private static Bytes readAll(InputStream in, int capacity, int sizeMax) throws IOException {
        byte[] array = new byte[capacity];
        int size = 0;
        while (true) {
            if (size == array.length) {
                int next = in.read();
                if (next < 0) {
                    return Bytes.wrap(array, 0, size);
                }
                if (size == sizeMax) {
                    throw new TooLargeException(sizeMax);
                }
                array = Arrays.copyOf(array, (int) Math.min(Math.max(2L * size, CAPACITY_INITIAL_MIN), sizeMax));
                array[size++] = (byte) next;
                continue;
            }
            int read = in.read(array, size, array.length - size);
            if (read < 0) {
                return Bytes.wrap(array, 0, size);
            }
            size += read;
        }
    }
}
