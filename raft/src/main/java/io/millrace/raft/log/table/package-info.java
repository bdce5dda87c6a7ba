/**
 * The replica table, which records how much of each replica's state is durable
 * (docs/dev/storage.md#the-replica-table).
 *
 * <p>A file cannot prove its own length: a log that has lost its end looks like a shorter log. {@link ReplicaTable}
 * keeps that evidence in a second place. See also "Protocol-Aware Recovery for Consensus-Based Storage" (FAST 2018).
 *
 * <p>The table cannot prove its own age either. {@link DirectoryAge} keeps that evidence on the other brokers.
 *
 * <p>The file {@code replica-table} is a header that is followed by changes of rows. The last change of a row is its
 * value. The changes are appended, so that one write covers all replicas that have shared an fsync. When the file has
 * grown large, it is replaced by one that has only the current values. All numbers are big-endian.
 *
 * <pre>
 * header   int32 magic "MRT1", int32 CRC-32C of the next field, int64 length of the file at its last fsync
 * change   int32 CRC-32C of the rest, int8 kind, int64 epoch, int64 position, int16 name length, name in UTF-8
 * </pre>
 *
 * <p>In the row of a passive replica's log, the name is followed by a zero byte and the replica's summary. The length
 * includes both.
 *
 * <p>An invalid change at or after the length in the header is an unfinished write, and ends the file. One before that
 * length means that the table itself is damaged.
 */
@NullMarked
package io.millrace.raft.log.table;

import org.jspecify.annotations.NullMarked;
