package io.millrace.cli.records;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.consumer.PartitionReader;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace topic trim} command. */
@Command(
        name = "trim",
        mixinStandardHelpOptions = true,
        description = "Delete the oldest records of a topic. Offsets do not change. This cannot be undone.")
public final class TrimCommand extends ClientCommand {
    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Parameters(paramLabel = "TOPIC", description = "Topic name.")
    private String topic;

    @Option(
            names = {"-p", "--partition"},
            paramLabel = "N",
            description = "Trim only this partition. Default: all partitions.")
    private @Nullable Integer partition;

    @Option(
            names = "--before-offset",
            paramLabel = "OFFSET",
            description = "Delete the records before this offset. Requires --partition.")
    private @Nullable Long beforeOffset;

    @Option(
            names = "--before-time",
            paramLabel = "TIME",
            description = "Delete the records before the first one at or after a time, such as 2026-11-21T08:30:00Z.")
    private @Nullable String beforeTime;

    @Option(names = "--all", description = "Delete all records.")
    private boolean all;

    @Option(names = "--json", description = "Print the new log start offsets as JSON.")
    private boolean json;

    private long beforeMillis;

    public TrimCommand(Console console) {
        super(console);
    }

    @Override
    protected void validate() {
        if (Stream.of(beforeOffset, beforeTime).filter(Objects::nonNull).count() + (all ? 1 : 0) != 1) {
            throw usageError("use exactly one of --before-offset, --before-time and --all");
        } else if (beforeOffset != null && partition == null) {
            throw usageError("--before-offset applies to a single partition; choose one with --partition");
        } else if (beforeOffset != null && beforeOffset < 0) {
            throw usageError("--before-offset is " + beforeOffset + ", but must not be negative");
        } else if (partition != null && partition < 0) {
            throw usageError("--partition is " + partition + ", but must not be negative");
        }
        try {
            beforeMillis = beforeTime == null
                    ? 0
                    : Math.max(0, Instant.parse(beforeTime).toEpochMilli());
        } catch (DateTimeException | ArithmeticException e) {
            throw usageError(
                    "invalid --before-time '" + beforeTime + "': expected a time such as 2026-11-21T08:30:00Z", e);
        }
    }

    @Override
    protected void run(MillraceClient client) {
        List<Integer> chosen = partition == null
                ? IntStream.range(0, client.partitions(topic)).boxed().toList()
                : List.of(partition);
        Map<Integer, Long> starts = new TreeMap<>();
        for (int number : chosen) {
            long start = client.admin().deleteRecords(topic, number, firstOffsetToKeep(client, number));
            starts.put(number, start);
            if (!json) {
                console.report(topic + "-" + number + " starts at offset " + start + "\n");
            }
        }
        if (json) {
            console.print(toJson(starts));
        }
    }

    private long firstOffsetToKeep(MillraceClient client, int number) {
        if (beforeTime == null) {
            return beforeOffset == null ? Admin.HIGH_WATERMARK : beforeOffset;
        }
        PartitionReader reader = client.reader(topic, number);
        // Read the end first, so that records that arrive after an unsuccessful search are kept.
        long end = ConsumeCommand.await(reader.offsets()).latest();
        return ConsumeCommand.await(reader.offsetForTimestamp(beforeMillis)).orElse(end);
    }

    private String toJson(Map<Integer, Long> starts) {
        return Json.line(out -> {
            out.writeStartObject();
            out.writeStringField("name", topic);
            Json.writeObjects(out, "partitions", starts.entrySet(), start -> {
                out.writeNumberField("partition", start.getKey());
                out.writeNumberField("logStartOffset", start.getValue());
            });
            out.writeEndObject();
        });
    }
}
