package io.millrace.raft.log.storage;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.testing.Scale;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ChannelFileTest {
    private static final int BLOCK = ChannelFile.BLOCK_BYTES;

    /** Mixes buffered small writes and direct large writes at arbitrary positions, overwriting preallocated space. */
    @Test
    @Tag("seeds")
    void readsBackWritesOfAnySize(@TempDir Path directory) throws IOException {
        for (int seed : Scale.CURRENT.seeds(200)) {
            Random random = new Random(seed);
            FileStorage storage = FileStorage.in(directory);
            ByteBuffer expected = ByteBuffer.allocate(8 << 20);
            try (StorageFile file = storage.create("file" + seed);
                    StorageFile reader = storage.open("file" + seed)) {
                file.write(ByteBuffer.allocate(random.nextInt(StorageFile.LARGE_BYTES)), 0);
                while (expected.remaining() > BufferPool.BUFFER_BYTES) {
                    int inBlock = expected.position() % BLOCK;
                    int bytes = random.nextInt(random.nextBoolean() ? 2 * BLOCK : BufferPool.BUFFER_BYTES - inBlock);
                    byte[] piece = new byte[bytes];
                    random.nextBytes(piece);
                    int from = expected.position();
                    expected.put(piece);
                    ByteBuffer buffer = BufferPool.SHARED.acquire();
                    file.write(buffer.position(inBlock).put(piece).flip().position(inBlock), from);
                    BufferPool.SHARED.release(buffer);

                    int back = random.nextInt(from + 1); // this read caches pages that a later write may overwrite
                    byte[] read = new byte[from + bytes - back];
                    assertThat(reader.read(ByteBuffer.wrap(read), back)).isEqualTo(read.length);
                    assertThat(Arrays.mismatch(read, Arrays.copyOfRange(expected.array(), back, from + bytes)))
                            .as("seed %d, %d bytes at %d", seed, bytes, from)
                            .isEqualTo(-1);
                }
                file.flush();
            }
            byte[] whole = Files.readAllBytes(directory.resolve("file" + seed));
            assertThat(Arrays.mismatch(whole, Arrays.copyOf(expected.array(), expected.position())))
                    .isEqualTo(-1);
        }
    }

    @Test
    void pooledBuffersAreBlockAlignedAndDoNotOverlap() {
        BufferPool pool = new BufferPool();
        ByteBuffer[] buffers = new ByteBuffer[20]; // spans several slabs
        for (int i = 0; i < buffers.length; i++) {
            buffers[i] = pool.acquire().putInt(i).putInt(BufferPool.BUFFER_BYTES - Integer.BYTES, i);
        }
        for (int i = 0; i < buffers.length; i++) {
            assertThat(buffers[i].capacity()).isEqualTo(BufferPool.BUFFER_BYTES);
            assertThat(buffers[i].alignmentOffset(0, BLOCK)).isZero();
            assertThat(buffers[i].getInt(0)).isEqualTo(i);
            assertThat(buffers[i].getInt(BufferPool.BUFFER_BYTES - Integer.BYTES))
                    .isEqualTo(i);
        }
        pool.release(buffers[3]);
        assertThat(pool.acquire()).isSameAs(buffers[3]);
        assertThat(buffers[3].position()).isZero();
    }
}
