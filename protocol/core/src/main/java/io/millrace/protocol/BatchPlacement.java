package io.millrace.protocol;

import java.util.List;
import java.util.OptionalInt;

/**
 * The partition for records that are written as a unit: a produce request, or an atomic batch of the Java client.
 *
 * <p>If two records need different partitions, for example because of their keys, the whole batch is refused. A record
 * that may go to any partition goes where the others go.
 */
public sealed interface BatchPlacement {
    /** No record needs a particular partition, so the caller chooses one. */
    record Anywhere() implements BatchPlacement {}

    /** All records go to this partition. */
    record Fixed(int partition) implements BatchPlacement {}

    /** The records must be refused, because the one at {@code index} needs another partition than earlier ones. */
    record Conflict(int index, int partition, int earlierPartition) implements BatchPlacement {}

    /**
     * Places a list of records.
     *
     * @param partitions for each record, the partition that it needs, or empty if it may go to any
     */
    static BatchPlacement of(List<OptionalInt> partitions) {
        OptionalInt common = OptionalInt.empty();
        for (int i = 0; i < partitions.size(); i++) {
            OptionalInt needed = partitions.get(i);
            if (common.isEmpty()) {
                common = needed;
            } else if (needed.isPresent() && !needed.equals(common)) {
                return new Conflict(i, needed.getAsInt(), common.getAsInt());
            }
        }
        return common.isPresent() ? new Fixed(common.getAsInt()) : new Anywhere();
    }
}
