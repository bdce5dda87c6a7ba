package io.millrace.copy.standby;

import com.google.common.collect.Maps;
import io.millrace.copy.standby.Lineage.PartitionEnd;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The lines that say what a failover may have lost. Pure. */
final class FailoverReport {
    private FailoverReport() {}

    /** @param isAtomic whether the failover returns to a checkpoint with whole transactions */
    static List<String> format(
            Map<TopicPartition, PartitionEnd> ends, DescribeStandbyResponse standby, boolean isAtomic) {
        CopierProgress copier = standby.getProgress();
        Map<TopicPartition, Long> sourceEnds = new TreeMap<>(Maps.transformValues(ends, PartitionEnd::end));
        copier.getPartitionsList()
                .forEach(it -> sourceEnds.put(new TopicPartition(it.getTopic(), it.getPartition()), it.getSourceEnd()));
        List<String> lines = new ArrayList<>();
        sourceEnds.forEach((partition, sourceEnd) -> {
            long end = ends.getOrDefault(partition, PartitionEnd.at(0)).end();
            lines.add(partition + ": the copy ends at offset " + end
                    + (sourceEnd > end ? "; offsets " + end + " to " + (sourceEnd - 1) + " are missing" : ""));
        });
        lines.add(
                copier.getCaughtUp()
                        ? "Changes of the last " + seconds(copier.getStateAgeMillis())
                                + " may be missing. Older ones were copied."
                        : "This broker does not know the age of the last checkpoint. Any later change may be missing.");
        if (standby.hasProgress()) {
            lines.add("The old primary last responded " + seconds(copier.getContactAgeMillis())
                    + " ago. The offsets above do not include its later writes.");
            copier.getProblemsList().forEach(problem -> lines.add("The copier reported: " + problem));
        }
        lines.add(
                isAtomic
                        ? "Each transaction is whole or absent, together with its consumer offsets."
                        : "Transactions may be incomplete, and exactly-once applications may repeat or lose work.");
        lines.add("Delete the local state of Kafka Streams applications before you start them here.");
        lines.add("A group that is newer than the checkpoint has no offsets, and follows its auto.offset.reset.");
        return lines;
    }

    private static String seconds(long millis) {
        return (millis + 999) / 1_000 + " s";
    }
}
