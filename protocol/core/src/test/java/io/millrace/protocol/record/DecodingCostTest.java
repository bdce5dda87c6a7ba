package io.millrace.protocol.record;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.management.ThreadMXBean;
import io.millrace.protocol.Bytes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import net.jpountz.lz4.LZ4FrameOutputStream;
import net.jpountz.lz4.LZ4FrameOutputStream.BLOCKSIZE;
import net.jpountz.lz4.LZ4FrameOutputStream.FLG;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.EnumSource;

/** Tests that the framing of compressed data cannot buy heap or stack, and that every client can read what is valid. */
class DecodingCostTest {
    private static final int LIMIT = 16 << 20;
    private static final Bytes PLAIN = Samples.smallBatch();
    private static final Bytes RECORDS = PLAIN.slice(RecordBatch.HEADER_SIZE, PLAIN.size());

    @ParameterizedTest
    @EnumSource(names = {"GZIP", "LZ4", "ZSTD"})
    void manyEmptyFramesCostLittle(Compression codec) {
        byte[] empty = Codec.compress(codec, Bytes.EMPTY).toByteArray();
        ByteArrayOutputStream frames = new ByteArrayOutputStream();
        for (int i = 0; i < 50_000; i++) {
            frames.writeBytes(empty);
        }
        frames.writeBytes(Codec.compress(codec, RECORDS).toByteArray());
        RecordBatch batch = batch(codec, frames.toByteArray());

        assertThat(allocatedBy(() -> assertThat(batch.records()).containsExactlyElementsOf(Samples.decode(PLAIN))))
                .isLessThan(50L * frames.size());
        if (codec == Compression.LZ4) {
            assertThatThrownBy(() -> KafkaOracle.decode(batch.bytes())).isInstanceOf(RuntimeException.class);
        }
        if (codec != Compression.ZSTD) {
            assertThatThrownBy(batch::validateRecords).hasMessageContaining("more than one");
        }
    }

    @Test
    void declaredSizesAreNotAllocated() throws IOException {
        ByteArrayOutputStream frame = new ByteArrayOutputStream();
        try (var out = new LZ4FrameOutputStream(frame, BLOCKSIZE.SIZE_4MB)) {
            out.write(new byte[1_000]);
        }
        RecordBatch lz4 = batch(Compression.LZ4, frame.toByteArray());
        RecordBatch snappy = batch(Compression.SNAPPY, HexFormat.of().parseHex("ffffff070000"));

        assertThat(allocatedBy(lz4::cursor)).isLessThan(100_000);
        assertThat(allocatedBy(() ->
                        assertThatThrownBy(snappy::validateRecords).isInstanceOf(CorruptRecordBatchException.class)))
                .isLessThan(100_000);
    }

    @ParameterizedTest
    @EnumSource
    void readsLz4WithAllOptionalFields(BLOCKSIZE blockSize) throws IOException {
        byte[] noise = new byte[100_000];
        new Random(1).nextBytes(noise);
        byte[] plain = Arrays.copyOf(noise, 9 << 20);
        byte[] frame = lz4(plain, blockSize);

        assertThat(Codec.decompress(Compression.LZ4, Bytes.wrap(frame), LIMIT, true))
                .isEqualTo(Bytes.wrap(plain));
    }

    @Test
    void headerKeyIsValidExactlyIfItSurvivesDecodingAndNeverGrows() {
        byte[] edges = HexFormat.of().parseHex("417f808f909fa0bdbfc1c2e0edeff0f4f5");
        byte[] bytes = Samples.batchOf(List.of(new StoredRecord(0, 1, null, null, List.of(new Header("abcd", null)))))
                .toByteArray();
        Bytes key = Bytes.wrap(bytes, BatchLayout.RECORDS + 8, 4);
        for (int all = 0; all < Math.pow(edges.length, 4); all++) {
            for (int i = 0, rest = all; i < 4; i++, rest /= edges.length) {
                bytes[key.unsafeOffset() + i] = edges[rest % edges.length];
            }
            String read = Samples.decode(Bytes.wrap(Samples.withValidCrc(bytes)))
                    .get(0)
                    .headers()
                    .get(0)
                    .key();
            assertThat(Bytes.utf8(read).size()).isLessThanOrEqualTo(4);
            assertThat(Utf8.isValid(bytes, key.unsafeOffset(), 4))
                    .isEqualTo(Bytes.utf8(key.toUtf8()).equals(key));
        }
    }

    private static byte[] lz4(byte[] plain, BLOCKSIZE blockSize) throws IOException {
        ByteArrayOutputStream frame = new ByteArrayOutputStream();
        try (var out = new LZ4FrameOutputStream(
                frame,
                blockSize,
                plain.length,
                FLG.Bits.BLOCK_INDEPENDENCE,
                FLG.Bits.BLOCK_CHECKSUM,
                FLG.Bits.CONTENT_CHECKSUM,
                FLG.Bits.CONTENT_SIZE)) {
            out.write(plain);
        }
        return frame.toByteArray();
    }

    private static RecordBatch batch(Compression codec, byte[] section) {
        byte[] bytes = Arrays.copyOf(PLAIN.toByteArray(), RecordBatch.HEADER_SIZE + section.length);
        System.arraycopy(section, 0, bytes, RecordBatch.HEADER_SIZE, section.length);
        BatchLayout.putInt(bytes, BatchLayout.BATCH_LENGTH, bytes.length - BatchLayout.LENGTH_OVERHEAD);
        BatchLayout.putShort(bytes, BatchLayout.ATTRIBUTES, (short) codec.id());
        return RecordBatch.at(Bytes.wrap(Samples.withValidCrc(bytes)), 0);
    }

    /** Measures the second run, because the first one loads classes. */
    private static long allocatedBy(Runnable work) {
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        work.run();
        long before = threads.getCurrentThreadAllocatedBytes();
        work.run();
        return threads.getCurrentThreadAllocatedBytes() - before;
    }
}
