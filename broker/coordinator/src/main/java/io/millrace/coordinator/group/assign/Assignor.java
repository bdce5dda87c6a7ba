package io.millrace.coordinator.group.assign;

import io.millrace.protocol.PartitionKey;
import java.util.Map;
import java.util.Set;

/**
 * A strategy that assigns partitions to the members of a group. The built-in ones are in {@link AssignorRegistry}. Custom ones
 * are loaded with {@link java.util.ServiceLoader} and must be installed on every broker.
 *
 * <p>Implementations must be stateless and deterministic. They must also be stable: if the members already have a
 * result as their current assignment, the same result must be returned. Assignments may be recomputed at any time, and
 * must not change without a reason.
 */
public interface Assignor {
    /** Returns the name by which members select this assignor. */
    String name();

    /**
     * Returns the target assignment by member id. Each subscribed partition must go to exactly one member, which must
     * subscribe to its topic. Any other result is discarded.
     */
    Map<String, Set<PartitionKey>> assign(AssignmentSpec spec);
}
