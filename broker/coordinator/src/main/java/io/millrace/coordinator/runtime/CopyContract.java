package io.millrace.coordinator.runtime;

import io.millrace.protocol.standby.ClusterRole;
import java.util.stream.Stream;

/**
 * How a coordinator takes part in checkpoints and in read-only clusters. No method has a default, so that a new
 * coordinator cannot be writable in a standby, or be missing from backups, by accident.
 *
 * @param <C> the commands
 * @param <R> the stored records
 */
public interface CopyContract<C, R> {
    /** Returns whether a client may send this command to a cluster whose role is not {@code PRIMARY}. */
    boolean isAllowedIn(ClusterRole.Kind role, C command);

    /** Returns the names of the items that a checkpoint has. {@code backup.proto} describes them. */
    Stream<String> items();

    /** Returns the items that a record with this key may change. */
    Stream<String> itemsChangedBy(String key, R record);
}
