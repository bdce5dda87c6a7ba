package io.millrace.requests.request;

/**
 * A partition as a request names it, before any validation.
 *
 * <p>Like every key that a client chooses, it is comparable, so that a {@code HashMap} stays fast if the hash codes
 * collide. The number is compared first, because the name may be very long.
 */
public record NamedPartition(String topic, int partition) implements Comparable<NamedPartition> {
    @Override
    public int compareTo(NamedPartition other) {
        int order = Integer.compare(partition, other.partition);
        return order != 0 ? order : topic.compareTo(other.topic);
    }
}
