package io.millrace.client.producer;

import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * The application code that a producer calls. Immutable.
 *
 * @param partitioner the custom partitioner, or null for the default. The default hashes the key as Kafka does, and
 *     sends records without a key to one partition at a time
 * @param interceptors the interceptors, in call order
 */
public record ProducerHooks(@Nullable Partitioner partitioner, List<ProducerInterceptor> interceptors) {
    /** The default partitioner and no interceptors. */
    public static final ProducerHooks NONE = new ProducerHooks(null, List.of());

    /**
     * Creates hooks with a copy of the list of interceptors.
     *
     * @param partitioner the custom partitioner, or null for the default
     * @param interceptors the interceptors, in call order
     */
    public ProducerHooks {
        interceptors = List.copyOf(interceptors);
    }

    /**
     * Returns a copy with a different value of {@link #partitioner}.
     *
     * @param newPartitioner the custom partitioner
     * @return the modified copy
     */
    public ProducerHooks withPartitioner(Partitioner newPartitioner) {
        return new ProducerHooks(newPartitioner, interceptors);
    }

    /**
     * Returns a copy with an additional interceptor, which is called last.
     *
     * @param interceptor the interceptor to add
     * @return the modified copy
     */
    public ProducerHooks withInterceptor(ProducerInterceptor interceptor) {
        List<ProducerInterceptor> extended = new ArrayList<>(interceptors);
        extended.add(interceptor);
        return new ProducerHooks(partitioner, extended);
    }
}
