/**
 * Tiered storage (decision 069). {@code docs/reference/remote-format.md} specifies the objects.
 *
 * <p>{@code Archiver} writes and deletes objects, and {@code RemoteReader} reads them. Both make blocking calls to an
 * {@code ObjectStore} and have no threads of their own, so a simulation or an offline tool can use them directly.
 * {@code TieredStorage} runs them on a broker's threads, and connects them to the replicas.
 */
@NullMarked
package io.millrace.tiering;

import org.jspecify.annotations.NullMarked;
