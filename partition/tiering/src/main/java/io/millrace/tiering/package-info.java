/**
 * Tiered storage (docs/dev/partitions.md#tiered-storage). {@code docs/reference/remote-format.md} specifies the
 * objects.
 *
 * <p>{@code Archiver} writes and deletes objects, and {@code RemoteReader} reads them. Both make blocking calls to an
 * {@code ObjectStore} and have no threads of their own, so a simulation or an offline tool can use them directly.
 * {@code TieredStorage} runs them on a broker's threads, and connects them to the replicas.
 *
 * <p>Terms: a <i>data object</i> holds record batches. A <i>manifest</i> lists the data objects of a partition,
 * directly or through <i>pages</i>. In one <i>round</i>, the leader writes objects and a new manifest, and commits a
 * pointer to it through Raft. A round's <i>generation</i> is the leader's term and a sequence number. A <i>sweep</i>
 * lists the store to delete leftover objects. The <i>source</i> of a restored topic is the topic of another cluster
 * whose objects it reads until it has copied them.
 */
@NullMarked
package io.millrace.tiering;

import org.jspecify.annotations.NullMarked;
