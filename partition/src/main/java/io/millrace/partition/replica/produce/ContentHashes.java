package io.millrace.partition.replica.produce;

import io.millrace.partition.producer.ContentHash;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.Sha256;
import io.millrace.protocol.record.RecordBatch;
import io.millrace.protocol.record.RecordBatches;
import io.millrace.protocol.record.RecordCursor;
import io.millrace.raft.model.Payload;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Computes and decodes the {@link ContentHash}es that accompany a produce request: 16 bytes per record, in record
 * order. Each is the first half of the SHA-256 of:
 *
 * <pre>
 * key size, 4 bytes, big endian (-1 if null) │ key │ value size, 4 bytes (-1 if null) │ value
 * </pre>
 *
 * <p>If the record is a CloudEvent, the size and the value of its last {@code ce_type} header follow, because events of
 * different types can have the same data. So do those of {@code ce_qualifiedtype}, if present, with which the event bus
 * distinguishes classes that have the same simple name. Followers read hashes from the log, so replicas of all releases
 * agree.
 */
public final class ContentHashes {
    private static final int BYTES = 2 * Long.BYTES;
    private static final Bytes TYPE_HEADER = Bytes.utf8("ce_type");
    private static final Bytes QUALIFIED_TYPE_HEADER = Bytes.utf8("ce_qualifiedtype");

    private ContentHashes() {}

    /**
     * Hashes every record, decompressing batches as needed. Thread-safe.
     *
     * @param batches validated record batches
     * @param decompressedBytesMax the limit on the decompressed size of one batch
     */
    public static Payload of(Payload batches, int decompressedBytesMax) {
        MessageDigest sha256 = Sha256.newDigest();
        ByteArrayOutputStream hashes = new ByteArrayOutputStream();
        for (RecordBatch batch : RecordBatches.iterate(bytesOf(batches))) {
            for (RecordCursor record = batch.cursor(decompressedBytesMax); record.next(); ) {
                update(sha256, record.key());
                update(sha256, record.value());
                Bytes type = record.lastHeader(TYPE_HEADER);
                if (type != null) {
                    update(sha256, type);
                    Bytes qualifiedType = record.lastHeader(QUALIFIED_TYPE_HEADER);
                    if (qualifiedType != null) {
                        update(sha256, qualifiedType);
                    }
                }
                hashes.write(sha256.digest(), 0, BYTES);
            }
        }
        return Payload.wrap(hashes.toByteArray());
    }

    /** Returns the encoded size of the hashes for this many records. */
    public static long sizeBytes(int recordCount) {
        return (long) BYTES * recordCount;
    }

    static boolean matchesRecordCount(Payload hashes, int recordCount) {
        return hashes.sizeBytes() == sizeBytes(recordCount);
    }

    static List<ContentHash> read(Payload hashes) {
        ByteBuffer from = ByteBuffer.wrap(hashes.array(), hashes.arrayOffset(), hashes.sizeBytes());
        List<ContentHash> read = new ArrayList<>(hashes.sizeBytes() / BYTES);
        while (from.hasRemaining()) {
            read.add(new ContentHash(from.getLong(), from.getLong()));
        }
        return read;
    }

    private static void update(MessageDigest digest, @Nullable Bytes part) {
        int size = part == null ? -1 : part.size();
        for (int shift = 24; shift >= 0; shift -= 8) {
            digest.update((byte) (size >> shift));
        }
        if (part != null) {
            digest.update(part.unsafeArray(), part.unsafeOffset(), size);
        }
    }

    private static Bytes bytesOf(Payload payload) {
        return Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }
}
