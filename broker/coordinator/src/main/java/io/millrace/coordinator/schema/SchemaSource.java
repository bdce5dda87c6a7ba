package io.millrace.coordinator.schema;

import io.millrace.protocol.v1.ResolvedSchema;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletionStage;

/**
 * The registry, as {@link SchemaResolver} sees it. A result includes every change that was acknowledged before the
 * call. Each call has a deadline, and fails only with COORDINATOR_UNAVAILABLE.
 */
public interface SchemaSource {
    /**
     * A schema, or its registration under a subject.
     *
     * @param subject empty for the schema itself, which exists until it is deleted permanently
     */
    record SchemaKey(int id, String subject) {
        boolean isSchema() {
            return subject.isEmpty();
        }
    }

    /** Returns the keys that exist, each with the size in bytes of its schema and the dependencies. */
    CompletionStage<Map<SchemaKey, Integer>> sizes(List<SchemaKey> keys);

    /** Returns the schemas with these ids. Unknown ids are absent. */
    CompletionStage<Map<Integer, ResolvedSchema>> resolve(Set<Integer> ids);
}
