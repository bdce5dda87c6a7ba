/**
 * Tiered storage (decision 069). {@code docs/reference/remote-format.md} specifies the objects.
 *
 * <p>{@code Archiver} writes and deletes objects, and {@code RemoteReader} reads them. Both are blocking classes over an
 * {@code ObjectStore}, so a simulation or an offline tool can drive them. {@code TieredStorage} gives them a broker's
 * threads, and connects them to the replicas.
 */
@NullMarked
package io.millrace.tiering;

import org.jspecify.annotations.NullMarked;
