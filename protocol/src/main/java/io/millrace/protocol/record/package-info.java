/**
 * Record batches, the unit in which messages are produced, replicated, stored and fetched.
 *
 * <p>The format is Kafka's record batch v2 (<a
 * href="https://kafka.apache.org/documentation/#recordbatch">kafka.apache.org/documentation/#recordbatch</a>). All
 * integers are big-endian. <table> <caption>Batch layout</caption>
 * <tr><th>position</th><th>field</th><th>type</th><th>description</th></tr>
 * <tr><td>0</td><td>baseOffset</td><td>int64</td><td>offset of the first record; set by the leader, not covered by the
 * CRC</td></tr> <tr><td>8</td><td>batchLength</td><td>int32</td><td>number of bytes after this field (the batch size
 * minus 12)</td></tr> <tr><td>12</td><td>partitionLeaderEpoch</td><td>int32</td><td>-1 until the leader sets it; not
 * covered by the CRC</td></tr> <tr><td>16</td><td>magic</td><td>int8</td><td>2</td></tr>
 * <tr><td>17</td><td>crc</td><td>uint32</td><td>CRC32C of all bytes from attributes to the end</td></tr>
 * <tr><td>21</td><td>attributes</td><td>int16</td><td>bits 0–2 compression, 3 timestamp type (1: log append time), 4
 * transactional, 5 control; the others must be 0</td></tr>
 * <tr><td>23</td><td>lastOffsetDelta</td><td>int32</td><td>recordCount - 1, or more after compaction</td></tr>
 * <tr><td>27</td><td>baseTimestamp</td><td>int64</td><td>timestamp of the first record in ms since the epoch, or
 * -1</td></tr> <tr><td>35</td><td>maxTimestamp</td><td>int64</td><td>the largest timestamp, or the log append time of
 * all records</td></tr> <tr><td>43</td><td>producerId</td><td>int64</td><td>-1 if the producer is not
 * idempotent</td></tr> <tr><td>51</td><td>producerEpoch</td><td>int16</td><td>-1 without a producer id</td></tr>
 * <tr><td>53</td><td>baseSequence</td><td>int32</td><td>sequence number of the first record, or -1 without a producer
 * id; wraps from 2<sup>31</sup>-1 to 0</td></tr> <tr><td>57</td><td>recordCount</td><td>int32</td><td>at least
 * 1</td></tr> <tr><td>61</td><td>records</td><td></td><td>the records, compressed as a whole if the attributes specify
 * a codec</td></tr> </table> <table> <caption>Record layout; a varint is zigzag-encoded in base 128 and has at most 5
 * bytes (a varlong at most 10)</caption> <tr><th>field</th><th>type</th><th>description</th></tr>
 * <tr><td>length</td><td>varint</td><td>number of bytes after this field</td></tr>
 * <tr><td>attributes</td><td>int8</td><td>must be 0</td></tr> <tr><td>timestampDelta</td><td>varlong</td><td>relative
 * to baseTimestamp; may be negative</td></tr> <tr><td>offsetDelta</td><td>varint</td><td>relative to baseOffset: 0, 1,
 * 2 …</td></tr> <tr><td>keyLength, key</td><td>varint, bytes</td><td>a length of -1 means null</td></tr>
 * <tr><td>valueLength, value</td><td>varint, bytes</td><td>a length of -1 means null</td></tr>
 * <tr><td>headersCount</td><td>varint</td><td>number of headers that follow</td></tr> <tr><td>headerKeyLength,
 * headerKey</td><td>varint, UTF-8</td><td>never null</td></tr> <tr><td>headerValueLength, headerValue</td><td>varint,
 * bytes</td><td>a length of -1 means null</td></tr> </table>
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
