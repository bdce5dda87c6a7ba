/**
 * The segmented log: the entries of one replica on disk.
 *
 * <p>Start reading at {@code SegmentedLog}. It uses no actors, and knows about payloads only what an
 * {@code OffsetReader} reports. The subpackages hold the file abstraction ({@code storage}), the file formats
 * ({@code segment}) and the non-blocking read path ({@code cache}). All logs of a broker share the redo log
 * ({@code redo}), which combines their small writes into one fsync, and the replica table ({@code table}).
 *
 * <h2>Files</h2>
 *
 * <p>{@code <first index, 20 digits>.log} is a segment: a 64-byte header followed by frames. In the newest segment,
 * preallocated zeros follow the last frame.
 *
 * <p>The {@code .index} file beside a segment describes it up to some byte: the term starts, the last entry, and the
 * index, offset, timestamp and position of one entry per {@code index-interval-bytes}. It is written when the segment
 * is full or the log is closed, covers only durable frames, and is never modified. It is rebuilt from the frames if it
 * is missing, fails its checksum, or has the salt of another segment.
 *
 * <p>{@code reset.intent} exists while the log is being reset or deleted, and {@code truncate.intent} while durable
 * entries are being removed. After a crash, recovery repeats the operation.
 *
 * <p>{@code <index, 20 digits>.snapshot} replaces the entries up to that index after a prefix truncation or a reset;
 * see {@code SnapshotCodec}. Exactly one is valid, the one at the position before the first segment. Any others are
 * left over from interrupted operations.
 *
 * <p>The log ignores other files in its directory, such as producer snapshots, but deletes them when it is deleted.
 *
 * <p>All numbers are big-endian.
 *
 * <table>
 *   <caption>Segment header</caption>
 *   <tr><th>byte</th><th>field</th></tr>
 *   <tr><td>0</td><td>magic, int32 {@code MLOG}</td></tr>
 *   <tr><td>4</td><td>format version, int16: 1; then 2 bytes of zero</td></tr>
 *   <tr><td>8</td><td>index before the first entry, int64</td></tr>
 *   <tr><td>16</td><td>term at that index, int64</td></tr>
 *   <tr><td>24</td><td>next offset at that index, int64</td></tr>
 *   <tr><td>32</td><td>salt, int64, random</td></tr>
 *   <tr><td>40</td><td>CRC32C of the preceding bytes</td></tr>
 *   <tr><td>44</td><td>the {@code LogIdentity}, four times int32: cluster, topic id, partition and broker</td></tr>
 *   <tr><td>60</td><td>CRC32C of the identity. If it is wrong, the segment has none</td></tr>
 * </table>
 *
 * <table>
 *   <caption>Frame</caption>
 *   <tr><th>byte</th><th>field</th></tr>
 *   <tr><td>0</td><td>CRC32C of all that follows, combined with the salt and the frame's position</td></tr>
 *   <tr><td>4</td><td>length of the payload, int32</td></tr>
 *   <tr><td>8</td><td>index, int64</td></tr>
 *   <tr><td>16</td><td>term, int64</td></tr>
 *   <tr><td>24</td><td>durable: the last entry known to be on disk when this frame was written, int64</td></tr>
 *   <tr><td>32</td><td>next offset after this entry, int64</td></tr>
 *   <tr><td>40</td><td>type, int8: 1 no-op, 2 data, 3 configuration, 4 prefix truncation, 5 digest,
 *       6 time, 7 manifest, 8 seal, 9 eviction, 0 mark; see {@code EntryType}</td></tr>
 *   <tr><td>41</td><td>payload</td></tr>
 * </table>
 *
 * <p>A <em>mark</em> is a frame that is not an entry. It is written, without an fsync, after the last frame once that
 * frame is on disk and the log has been idle for a while. It has the index of the next entry, and {@code durable} is
 * one less. The next frame overwrites it.
 *
 * <h2>Torn write or corruption?</h2>
 *
 * <p>Many frames are written between two fsyncs, and any subset of their sectors may survive a crash. A valid frame
 * after an invalid one therefore proves nothing, unless it records that the invalid one was already durable:
 *
 * <pre>
 *   1 2 3 | 4 5 6     fsynced up to 3; frames 4, 5 and 6 were written with durable = 3
 *   1 2 3   x 5 6     a torn write: 4 was never acknowledged, so truncate at 4
 *   1 x 3   4 5 6     corruption: 4 records that 3, and so 2, was durable; refuse to open
 * </pre>
 *
 * <p>Opening scans the newest segment from the end of its index. It scans an older segment only if that segment's
 * index is unusable. Every read verifies the frames that it returns.
 *
 * <h2>The replica table</h2>
 *
 * <p>A log that has lost its last frames or its newest segment looks like a valid shorter log. The broker's file
 * {@code replica-table} therefore records the term and index of each log's last durable entry. If a log ends before
 * that entry when it opens, {@code LogBound} puts a {@code LossMark}, an empty file, in its directory. The member then
 * normally has no vote until it has caught up from a leader.
 *
 * <h2>Guarantees</h2>
 *
 * <ul>
 *   <li>An fsynced entry survives any crash unchanged until it is truncated. Otherwise, opening the log or reading the
 *       entry throws {@code LogCorruptedException}.
 *   <li>The exception is a lost end of the log. This includes corruption of the last fsync before a crash if no mark
 *       follows it, which looks like a torn write. The log opens without those entries, and only the replica table
 *       reveals the loss. The table is fsynced once per second, so it can miss damage to the last second of writes
 *       before a power failure.
 *   <li>A truncated entry never reappears: the file is truncated and fsynced before {@code truncateFrom} returns. The
 *       same holds for truncation during recovery.
 *   <li>After opening, the whole log is durable. Frames that are not proven durable are rewritten and fsynced.
 *   <li>A segment exists durably before it has frames, and its predecessor is complete and fsynced before it exists.
 *   <li>Prefix truncation makes the snapshot durable first, and then deletes segments from the oldest on, so a crash
 *       never leaves a gap.
 *   <li>After a crash during a prefix truncation or reset, the log has the snapshot of either its old or its new
 *       start. Otherwise, opening throws {@code LogCorruptedException}.
 * </ul>
 *
 * <p>The log assumes that an interrupted write leaves each byte of a 512-byte sector either old or new, and does not
 * destroy the sector. The last durable frame shares its sector with the next frame.
 */
@NullMarked
package io.millrace.raft.log;

import org.jspecify.annotations.NullMarked;
