package io.millrace.protocol;

import java.util.Comparator;

/**
 * A partition of a topic, written as {@code orders-0}. Ordered by topic name, then by partition number.
 *
 * @param topic a valid name (see {@link TopicName}), which may be internal
 * @param partition the partition number, 0 or greater
 */
public record TopicPartition(String topic, int partition) implements Comparable<TopicPartition> {
    private static final Comparator<TopicPartition> ORDER =
            Comparator.comparing(TopicPartition::topic).thenComparingInt(TopicPartition::partition);

    /**
     * Validates the topic name and the partition number.
     *
     * @throws IllegalArgumentException if the name is invalid or the number is negative
     */
    public TopicPartition {
        TopicName.validationError(topic).ifPresent(problem -> {
            throw new IllegalArgumentException(problem);
        });
        if (partition < 0) {
            throw new IllegalArgumentException("partition number must not be negative, but is " + partition);
        }
    }

    /**
     * Parses the output of {@link #toString()}. The topic name ends at the last hyphen, because names may contain
     * hyphens.
     *
     * @throws IllegalArgumentException if the text is not in canonical form, for example {@code orders-00}
     */
    public static TopicPartition parse(String text) {
        int hyphen = text.lastIndexOf('-');
        String number = text.substring(hyphen + 1);
        if (hyphen < 0 || !number.matches("0|[1-9][0-9]{0,9}") || Long.parseLong(number) > Integer.MAX_VALUE) {
            throw new IllegalArgumentException("invalid partition '" + text + "'; expected <topic>-<number>");
        }
        return new TopicPartition(text.substring(0, hyphen), Integer.parseInt(number));
    }

    @Override
    public int compareTo(TopicPartition other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return topic + "-" + partition;
    }
}
