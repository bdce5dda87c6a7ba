package io.millrace.cluster.combined.model;

import java.util.Comparator;

/** An offset in a partition. */
public record Position(String topic, int partition, long offset) implements Comparable<Position> {
    private static final Comparator<Position> ORDER = Comparator.comparing(Position::topic)
            .thenComparingInt(Position::partition)
            .thenComparingLong(Position::offset);

    public Position withOffset(long other) {
        return new Position(topic, partition, other);
    }

    /** Returns offset 0, which also stands for the whole partition. */
    Position start() {
        return withOffset(0);
    }

    @Override
    public int compareTo(Position other) {
        return ORDER.compare(this, other);
    }

    @Override
    public String toString() {
        return topic + "-" + partition + "@" + offset;
    }
}
