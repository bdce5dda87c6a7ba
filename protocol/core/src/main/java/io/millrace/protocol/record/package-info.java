/**
 * Record batches, the unit in which messages are produced, replicated, stored and fetched.
 *
 * <p>The format is Kafka's record batch v2 (<a
 * href="https://kafka.apache.org/documentation/#recordbatch">kafka.apache.org/documentation/#recordbatch</a>). All
 * integers are big-endian. A batch has this layout:
 *
 * <pre>
 * position  field                 type    description
 *        0  baseOffset            int64   offset of the first record; set by the leader, not covered by the CRC
 *        8  batchLength           int32   number of bytes after this field (the batch size minus 12)
 *       12  partitionLeaderEpoch  int32   -1 until the leader sets it; not covered by the CRC
 *       16  magic                 int8    2
 *       17  crc                   uint32  CRC32C of all bytes from attributes to the end
 *       21  attributes            int16   bits 0 to 2: compression (0 none, 1 gzip, 2 snappy, 3 lz4, 4 zstd)
 *                                         bit 3: timestamp type (0 create time, 1 log append time)
 *                                         bit 4: transactional
 *                                         bit 5: control
 *                                         all other bits must be 0
 *       23  lastOffsetDelta       int32   recordCount - 1, or more after compaction
 *       27  baseTimestamp         int64   timestamp of the first record in ms since the epoch, or -1
 *       35  maxTimestamp          int64   the largest timestamp, or the log append time of all records
 *       43  producerId            int64   -1 if the producer is not idempotent
 *       51  producerEpoch         int16   -1 without a producer id
 *       53  baseSequence          int32   sequence number of the first record; wraps from 2^31 - 1 to 0
 *                                         -1 without a producer id, in a control batch, and in a transactional
 *                                         batch that a broker has built
 *       57  recordCount           int32   at least 1, except after compaction
 *       61  records                       the records, compressed as a whole if the attributes specify a codec
 * </pre>
 *
 * <p>A record has the following layout. A varint is zigzag-encoded in base 128 and has at most 5 bytes. A varlong has
 * the same encoding and at most 10 bytes.
 *
 * <pre>
 * field                type     description
 * length               varint   number of bytes after this field
 * attributes           int8     must be 0
 * timestampDelta       varlong  relative to baseTimestamp; may be negative
 * offsetDelta          varint   relative to baseOffset: 0, 1, 2 and so on, with gaps only after compaction
 * keyLength            varint   -1 for a null key
 * key                  bytes
 * valueLength          varint   -1 for a null value
 * value                bytes
 * headersCount         varint   number of headers that follow
 * for each header:
 *   headerKeyLength    varint   at least 0, because a header key is never null
 *   headerKey          UTF-8
 *   headerValueLength  varint   -1 for a null value
 *   headerValue        bytes
 * </pre>
 *
 * <p>Validation is stricter than Kafka's where that is free, so that stored data is unambiguous. Unknown attribute
 * bits, lengths below -1, offset gaps and empty batches are rejected. Only batches that are read from a compacted
 * partition may have gaps or be empty.
 *
 * <p>Compressed records use the same framing as Kafka's clients. {@code Codec} decompresses them with bounded memory.
 *
 * <p>{@link io.millrace.protocol.record.RecordBatchBuilder} writes batches.
 * {@link io.millrace.protocol.record.RecordBatch} reads and validates the header in place, which is all that a broker
 * needs. {@link io.millrace.protocol.record.RecordCursor} iterates over records without allocating.
 * {@link io.millrace.protocol.record.RecordBatches} handles sequences of batches.
 *
 * <p>All input is untrusted. Malformed input always causes a
 * {@link io.millrace.protocol.record.CorruptRecordBatchException}, and every length and count is checked against the
 * available bytes before it is used.
 */
@NullMarked
package io.millrace.protocol.record;

import org.jspecify.annotations.NullMarked;
