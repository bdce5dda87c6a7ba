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
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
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
 *
 * <p>If the topic names a header that identifies a record, the hash covers only the last header with that name:
 *
 * <pre>
 * -2, 4 bytes, which is no key size │ name size, 4 bytes │ name │ value size, 4 bytes │ value
 * </pre>
 *
 * <p>A record without that header, or with a null or empty value, has {@link ContentHash#NONE}. The hashes are then
 * followed by the hash of the name with a null value. Brokers see a change of the setting at different times, and this
 * trailer shows the leader whether the hashes follow its own setting.
 */
public final class ContentHashes {
    private static final int BYTES = 2 * Long.BYTES;
    private static final Bytes TYPE_HEADER = Bytes.utf8("ce_type");
    private static final Bytes QUALIFIED_TYPE_HEADER = Bytes.utf8("ce_qualifiedtype");

    private static final int ID_MARKER = -2;
    private static final byte[] NO_HASH = ByteBuffer.allocate(BYTES)
            .putLong(ContentHash.NONE.high())
            .putLong(ContentHash.NONE.low())
            .array();

    private ContentHashes() {}

    /**
     * Hashes every record by its id if a header is named, and otherwise by its content. Thread-safe.
     *
     * @param batches validated record batches
     * @param header the topic's deduplication.header
     * @param decompressedBytesMax the limit on the decompressed size of one batch
     */
    public static Payload of(Payload batches, Optional<String> header, int decompressedBytesMax) {
        if (header.isEmpty()) {
            return of(batches, decompressedBytesMax);
        }
        Bytes name = Bytes.utf8(header.get());
        MessageDigest sha256 = Sha256.newDigest();
        ByteArrayOutputStream hashes = new ByteArrayOutputStream();
        for (RecordBatch batch : RecordBatches.iterate(bytesOf(batches))) {
            for (RecordCursor record = batch.cursor(decompressedBytesMax); record.next(); ) {
                Bytes id = record.lastHeader(name);
                hashes.write(id == null || id.size() == 0 ? NO_HASH : hashOfId(sha256, name, id), 0, BYTES);
            }
        }
        hashes.write(hashOfId(sha256, name, null), 0, BYTES);
        return Payload.wrap(hashes.toByteArray());
    }

    private static byte[] hashOfId(MessageDigest sha256, Bytes name, @Nullable Bytes id) {
        update(sha256, ID_MARKER);
        update(sha256, name);
        update(sha256, id);
        return sha256.digest();
    }

    /**
     * Hashes the content of every record, decompressing batches as needed. Thread-safe.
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

    /** Returns the encoded size of the hashes for this many records, without a trailer. */
    public static long sizeBytes(int recordCount) {
        return (long) BYTES * recordCount;
    }

    /**
     * Returns one hash for each record of a request, according to the leader's setting. It computes them again if the
     * broker that received the request has sent none, or has used another setting.
     */
    static List<ContentHash> readOrCompute(Payload sent, Payload batches, int recordCount, Optional<String> header) {
        Payload hashes = follows(sent, recordCount, header) ? sent : of(batches, header, Integer.MAX_VALUE);
        return read(hashes).subList(0, recordCount);
    }

    private static boolean follows(Payload hashes, int recordCount, Optional<String> header) {
        if (header.isEmpty()) {
            return hashes.sizeBytes() == sizeBytes(recordCount);
        }
        byte[] trailer = hashOfId(Sha256.newDigest(), Bytes.utf8(header.get()), null);
        int end = hashes.arrayOffset() + hashes.sizeBytes();
        return hashes.sizeBytes() == sizeBytes(recordCount) + BYTES
                && Arrays.equals(hashes.array(), end - BYTES, end, trailer, 0, BYTES);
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
        update(digest, size);
        if (part != null) {
            digest.update(part.unsafeArray(), part.unsafeOffset(), size);
        }
    }

    private static void update(MessageDigest digest, int number) {
        for (int shift = 24; shift >= 0; shift -= 8) {
            digest.update((byte) (number >> shift));
        }
    }

    private static Bytes bytesOf(Payload payload) {
        return Bytes.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes());
    }
}
