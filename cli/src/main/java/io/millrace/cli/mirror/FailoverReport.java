package io.millrace.cli.mirror;

import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.standby.CopierReport;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** The text that says what a failover may have lost. Pure. */
final class FailoverReport {
    private FailoverReport() {}

    /** @param ends the offset at which each copy has ended */
    static String format(Map<TopicPartition, Long> ends, Optional<CopierReport> copier) {
        StringBuilder text = new StringBuilder();
        Map<TopicPartition, CopierReport.PartitionLag> known = new HashMap<>();
        copier.ifPresent(report -> report.partitions().forEach(it -> known.put(it.partition(), it)));
        Set<TopicPartition> all =
                new TreeSet<>(Comparator.comparing(TopicPartition::topic).thenComparing(TopicPartition::partition));
        all.addAll(ends.keySet());
        all.addAll(known.keySet());
        for (TopicPartition partition : all) {
            long end = ends.getOrDefault(partition, 0L);
            var lag = known.getOrDefault(partition, new CopierReport.PartitionLag(partition, end, end, -1));
            text.append(partition + ": the copy ends at offset " + end);
            if (lag.sourceEnd() > end) {
                text.append("; offsets " + end + " to " + (lag.sourceEnd() - 1) + " are missing");
            }
            if (lag.completeEnd() >= 0 && lag.completeEnd() < end) {
                text.append(
                        "; transactions at offsets " + lag.completeEnd() + " to " + (end - 1) + " may be incomplete");
            }
            text.append('\n');
        }
        return text
                + copier.map(FailoverReport::summary)
                        .orElse(
                                "The broker has no report of the copier. Any later record may be missing, and transactions near the ends may be incomplete.\n");
    }

    private static String summary(CopierReport report) {
        List<String> lines = new ArrayList<>();
        lines.add(
                report.caughtUp()
                        ? "Records and transactions of the last " + seconds(report.lagMillis())
                                + " may be missing or incomplete. Older ones were copied."
                        : "The copier had not caught up, so groups, queues, routes and records of any age may be "
                                + "missing, and transactions may be incomplete.");
        lines.add("The old primary last responded " + seconds(report.contactAgeMillis())
                + " ago. The lines above do not include its later writes.");
        lines.add("Positions and other state are at least " + seconds(report.stateAgeMillis())
                + " old, so consumers may repeat work.");
        if (report.partitions().size() == CopierReport.PARTITIONS_MAX) {
            lines.add("Details are known only for the " + CopierReport.PARTITIONS_MAX
                    + " partitions with the largest lag.");
        }
        report.problems().forEach(problem -> lines.add("The copier reported: " + problem));
        return String.join("\n", lines) + "\n";
    }

    private static String seconds(long millis) {
        return (millis + 999) / 1_000 + " s";
    }
}
