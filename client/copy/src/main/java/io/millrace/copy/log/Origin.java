package io.millrace.copy.log;

import java.util.Map;
import java.util.Optional;

/**
 * The source of a copied topic. The {@link CopierStore} has it under the UUID of the copy.
 *
 * @param cluster the id of the source cluster. For a standby, a slash and the epoch follow.
 */
public record Origin(String cluster, String topicId) {
    /** Marks a topic whose migration has ended. */
    public static final Origin CUT_OVER = new Origin("cut", "over");

    public static Optional<Origin> of(String copyUuid, Map<String, String> store) {
        return CopierStore.decode(store.getOrDefault(copyUuid, ""), Origin.class);
    }
}
