package io.millrace.protocol.record;

import static io.millrace.protocol.record.BatchLayout.getInt;
import static io.millrace.protocol.record.BatchLayout.putInt;

import io.millrace.protocol.Bytes;
import java.io.IOException;
import java.util.Arrays;
import org.xerial.snappy.Snappy;

/**
 * The snappy framing of Kafka's clients, which comes from the snappy-java library. A 16-byte header (0x82 "SNAPPY" 0,
 * then the version and the compatible version as int32) is followed by blocks. Each block is an int32 length and that
 * many bytes of raw snappy data. Some clients omit the header and write a single raw block.
 *
 * <p>The library's own stream allocates whatever uncompressed size a block declares. This class checks that size
 * against the limit first.
 */
final class SnappyBlocks {
    private static final byte[] MAGIC = {(byte) 0x82, 'S', 'N', 'A', 'P', 'P', 'Y', 0};
    private static final int VERSION = 1;
    private static final int HEADER_SIZE = MAGIC.length + 2 * Integer.BYTES;
    private static final int BLOCK_SIZE = 32 * 1024;

    private SnappyBlocks() {}

    static Bytes compress(Bytes uncompressed) throws IOException {
        int blocks = (uncompressed.size() + BLOCK_SIZE - 1) / BLOCK_SIZE;
        byte[] out = new byte[HEADER_SIZE + blocks * (Integer.BYTES + Snappy.maxCompressedLength(BLOCK_SIZE))];
        System.arraycopy(MAGIC, 0, out, 0, MAGIC.length);
        putInt(out, MAGIC.length, VERSION);
        putInt(out, MAGIC.length + Integer.BYTES, VERSION);
        int at = HEADER_SIZE;
        for (int from = 0; from < uncompressed.size(); from += BLOCK_SIZE) {
            int size = Math.min(BLOCK_SIZE, uncompressed.size() - from);
            int length = Snappy.compress(
                    uncompressed.unsafeArray(), uncompressed.unsafeOffset() + from, size, out, at + Integer.BYTES);
            putInt(out, at, length);
            at += Integer.BYTES + length;
        }
        return Bytes.wrap(out, 0, at);
    }

    static Bytes decompress(Bytes compressed, int sizeMax) throws IOException {
        byte[] in = compressed.unsafeArray();
        int start = compressed.unsafeOffset();
        int end = start + compressed.size();
        Output out = new Output(Codec.initialCapacity(compressed, sizeMax), sizeMax);
        if (!startsWithHeader(in, start, end)) {
            out.decompressBlock(in, start, compressed.size());
            return out.bytes();
        }
        int at = start + HEADER_SIZE;
        while (at < end) {
            int length = end - at < Integer.BYTES ? -1 : getInt(in, at);
            at += Integer.BYTES;
            if (length < 0 || length > end - at) {
                throw new IOException("invalid block length " + length + " with " + (end - at) + " bytes remaining");
            }
            out.decompressBlock(in, at, length);
            at += length;
        }
        return out.bytes();
    }

    private static boolean startsWithHeader(byte[] in, int start, int end) {
        return end - start >= HEADER_SIZE && Arrays.equals(in, start, start + MAGIC.length, MAGIC, 0, MAGIC.length);
    }

    private static final class Output {
        private final int sizeMax;
        private byte[] array;
        private int size;

        Output(int capacity, int sizeMax) {
            this.array = new byte[capacity];
            this.sizeMax = sizeMax;
        }

        void decompressBlock(byte[] in, int from, int length) throws IOException {
            int uncompressedSize = Snappy.uncompressedLength(in, from, length);
            if (uncompressedSize < 0 || uncompressedSize > sizeMax - size) {
                throw new Codec.TooLargeException(sizeMax);
            }
            if (uncompressedSize > array.length - size) {
                long doubled = Math.min(2L * array.length, sizeMax);
                array = Arrays.copyOf(array, (int) Math.max(doubled, size + uncompressedSize));
            }
            size += Snappy.uncompress(in, from, length, array, size);
        }

        Bytes bytes() {
            return Bytes.wrap(array, 0, size);
        }
    }
}
