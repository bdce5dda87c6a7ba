package io.millrace.cli.records;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ConnectionOptions;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.TopicArgument;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.OffsetRange;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import java.io.BufferedOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The {@code millrace consume} command, which prints records to stdout. */
@Command(
        name = "consume",
        mixinStandardHelpOptions = true,
        description = {
            "Print the records of a topic, and keep waiting for new ones until interrupted.",
            "",
            "By default, only new records are printed. With --until-end, reading starts at the earliest offset." + " The records of each partition are printed in offset order."
        },
        footer = {
            "",
            "Formats: value, key-value (tab-separated), json (one document per line), or a",
            "kcat-style template, which adds no newline unless it contains \\n:",
            "  %%v, %%s  value      %%t  topic        %%T  timestamp in milliseconds",
            "  %%k      key        %%p  partition    %%S  value size (-1 if null)",
            "  %%h      headers    %%o  offset       %%K  key size (-1 if null)",
            "  %%%%      percent sign                Escapes: \\n \\t \\r \\0 \\\\ \\xNN",
            "",
            "Examples:",
            "  millrace consume orders --until-end > orders.txt",
            "  millrace consume orders --from-timestamp 2026-11-21T12:00:00Z --until-end",
            "  millrace consume orders --group billing",
            "  millrace consume orders --group billing --until-end",
            "  millrace consume orders --offset -10 --partition 0 --format '%%o %%k=%%v\\n'"
        })
public final class ConsumeCommand implements Runnable {
    private static final int OUT_BUFFER_BYTES = 256 * 1024;
    private static final FetchOptions FETCH =
            FetchOptions.DEFAULT.withBytesMax(4 * 1024 * 1024).withWaitMax(Duration.ofSeconds(5));

    private final Console console;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    @Mixin
    private final ConnectionOptions connection = new ConnectionOptions();

    @Mixin
    private final TopicArgument topic = new TopicArgument();

    @Option(
            names = {"-p", "--partition"},
            paramLabel = "N",
            split = ",",
            description = "Read only these partitions. Separate them with commas or repeat the option. Default: all.")
    private List<Integer> partitions = List.of();

    @Option(names = "--from-beginning", description = "Start at the earliest offset.")
    private boolean fromBeginning;

    @Nullable @Option(
            names = {"-o", "--offset"},
            paramLabel = "OFFSET",
            description = "Start at this offset: a number, 'earliest', 'latest', or -N for the last N records of each partition.")
    private String offset;

    @Nullable @Option(
            names = {"-t", "--from-timestamp"},
            paramLabel = "TIME",
            description = "Start at the first record at or after this time. Use epoch milliseconds or ISO 8601, for example" + " 2026-11-21T12:00:00Z.")
    private String fromTimestamp;

    @Nullable @Option(
            names = {"-g", "--group"},
            paramLabel = "NAME",
            description = "Join this consumer group, resume at its committed offsets, and commit the printed records." + " A new group starts at the earliest offset.")
    private String group;

    @Nullable @Option(
            names = {"-n", "--max-messages"},
            paramLabel = "N",
            description = "Exit after this many records.")
    private Long maxMessages;

    @Option(
            names = {"-e", "--until-end"},
            description = "Exit at the end offsets that the topic has when the command starts. With --group, exit at the end of" + " the partitions assigned to this member, after committing.")
    private boolean untilEnd;

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Option(
            names = "--format",
            paramLabel = "FORMAT",
            defaultValue = "value",
            description = "Output format: value, key-value, json, or a template (see below). Default: value.")
    private String format;

    public ConsumeCommand(Console console) {
        this.console = console;
    }

    @Override
    public void run() {
        StartOffset start = checkArguments();
        RecordFormat recordFormat = parseFormat();
        try (MillraceClient client = connection.client(console)) {
            if (group != null) {
                new GroupPrinter(console, recordFormat, topic.name(), remaining())
                        .run(client, group, untilEnd ? offsetRanges(client) : null);
            } else {
                new Printer(recordFormat, open(client, start)).run();
            }
        }
    }

    private long remaining() {
        return maxMessages == null ? Long.MAX_VALUE : maxMessages;
    }

    private StartOffset checkArguments() {
        partitions.stream().filter(number -> number < 0).findFirst().ifPresent(number -> {
            throw usage("--partition is " + number + ", but must not be negative");
        });
        if (maxMessages != null && maxMessages < 0) {
            throw usage("--max-messages is " + maxMessages + ", but must not be negative");
        }
        if (fromBeginning && offset != null) {
            throw usage("--from-beginning cannot be combined with --offset");
        }
        if (fromTimestamp != null && (fromBeginning || offset != null)) {
            throw usage("--from-timestamp cannot be combined with --from-beginning or --offset");
        }
        if (group != null && (fromBeginning || offset != null || fromTimestamp != null || !partitions.isEmpty())) {
            throw usage("--group cannot be combined with --partition, --offset, --from-beginning or --from-timestamp;" + " use 'millrace group reset-offsets' to change where a group starts");
        }
        if (fromTimestamp != null) {
            return startAt(fromTimestamp);
        }
        if (offset == null) {
            return fromBeginning || untilEnd ? StartOffset.EARLIEST : StartOffset.LATEST;
        }
        try {
            return StartOffset.parse(offset);
        } catch (IllegalArgumentException e) {
            throw usage("--offset: " + e.getMessage());
        }
    }

    private StartOffset startAt(String time) {
        try {
            return StartOffset.atTime(time);
        } catch (IllegalArgumentException e) {
            throw usage("--from-timestamp: " + e.getMessage());
        }
    }

    private RecordFormat parseFormat() {
        try {
            return RecordFormat.parse(format);
        } catch (CliException e) {
            throw usage(String.valueOf(e.getMessage()));
        }
    }

    private ParameterException usage(String message) {
        return new ParameterException(spec.commandLine(), message);
    }

    private List<Tail> open(MillraceClient client, StartOffset start) {
        List<Integer> chosen = partitions.isEmpty()
                ? IntStream.range(0, client.partitions(topic.name())).boxed().toList()
                : partitions.stream().distinct().toList();
        if (start.isAbsolute() && chosen.size() > 1) {
            throw usage("--offset " + offset + " applies to a single partition, but " + chosen.size() + " are selected; choose one with --partition");
        }
        List<PartitionReader> readers = chosen.stream()
                .map(number -> client.reader(topic.name(), number))
                .toList();
        List<CompletableFuture<OffsetRange>> ranges =
                readers.stream().map(PartitionReader::offsets).toList();
        List<Tail> tails = new ArrayList<>();
        for (int i = 0; i < readers.size(); i++) {
            OffsetRange range = await(ranges.get(i));
            long first = start.isTime()
                    ? await(readers.get(i).offsetAt(start.number())).orElse(range.latest())
                    : start.in(range);
            // An offset beyond the end is an error, not an empty result. Fetch it anyway so that the broker reports it.
            boolean toTheEnd = untilEnd && first <= range.latest();
            tails.add(new Tail(readers.get(i), first, toTheEnd ? range.latest() : Long.MAX_VALUE));
        }
        return tails;
    }

    private Map<TopicPartition, OffsetRange> offsetRanges(MillraceClient client) {
        Map<TopicPartition, CompletableFuture<OffsetRange>> requests = IntStream.range(
                        0, client.partitions(topic.name()))
                .mapToObj(number -> client.reader(topic.name(), number))
                .collect(Collectors.toMap(PartitionReader::partition, PartitionReader::offsets));
        return requests.entrySet().stream()
                .collect(Collectors.toMap(Map.Entry::getKey, request -> await(request.getValue())));
    }

    private static <T> T await(CompletableFuture<T> future) {
        try {
            return future.join();
        } catch (CompletionException e) {
            if (e.getCause() instanceof MillraceException failure) {
                throw failure;
            }
            throw e;
        }
    }

    /** The read position and the end offset of one partition. */
    private static final class Tail {
        final PartitionReader reader;
        final long endOffset;
        long nextOffset;

        Tail(PartitionReader reader, long nextOffset, long endOffset) {
            this.reader = reader;
            this.nextOffset = nextOffset;
            this.endOffset = endOffset;
        }

        boolean isDone() {
            return nextOffset >= endOffset;
        }
    }

    /** The result of one fetch. */
    private record Arrival(Tail tail, @Nullable FetchedRecords fetched, @Nullable Throwable thrown) {}

    /**
     * The loop that prints fetched records. Each partition has either one fetch in flight or one result queued, which
     * bounds the memory. The next fetch is sent before the previous result is printed.
     */
    private final class Printer {
        private final RecordFormat recordFormat;
        private final List<Tail> tails;
        private final BlockingQueue<Arrival> arrivals = new LinkedBlockingQueue<>();
        private final OutputStream out = new BufferedOutputStream(console.out(), OUT_BUFFER_BYTES);
        private long remaining = remaining();
        private int open;

        Printer(RecordFormat recordFormat, List<Tail> tails) {
            this.recordFormat = recordFormat;
            this.tails = tails;
        }

        void run() {
            try {
                tails.stream().filter(tail -> !tail.isDone()).forEach(tail -> {
                    open++;
                    fetch(tail);
                });
                while (open > 0 && remaining > 0) {
                    accept(nextArrival());
                }
                out.flush();
            } catch (IOException e) {
                throw CliException.writing(e);
            } catch (InterruptedException e) {
                Thread.currentThread().interrupt();
                throw new CliException("interrupted");
            }
        }

        /** Returns the next result. Flushes the output before blocking, so that records appear promptly. */
        private Arrival nextArrival() throws IOException, InterruptedException {
            Arrival arrival = arrivals.poll();
            if (arrival == null) {
                out.flush();
                arrival = arrivals.take();
            }
            return arrival;
        }

        private void accept(Arrival arrival) throws IOException {
            Tail tail = arrival.tail();
            FetchedRecords fetched = arrival.fetched();
            if (fetched == null) {
                out.flush();
                throw failure(arrival);
            }
            tail.nextOffset = fetched.nextOffset();
            if (tail.isDone()) {
                open--;
            } else {
                fetch(tail);
            }
            for (StoredRecord record : fetched.records()) {
                if (remaining == 0 || record.offset() >= tail.endOffset) {
                    return;
                }
                recordFormat.write(out, topic.name(), tail.reader.partition().partition(), record);
                remaining--;
            }
        }

        @SuppressWarnings("FutureReturnValueIgnored") // Both outcomes are queued.
        private void fetch(Tail tail) {
            tail.reader
                    .fetch(tail.nextOffset, FETCH)
                    .whenComplete((fetched, thrown) -> arrivals.add(new Arrival(tail, fetched, thrown)));
        }

        private RuntimeException failure(Arrival arrival) {
            Throwable cause =
                    arrival.thrown() instanceof CompletionException wrapper ? wrapper.getCause() : arrival.thrown();
            return cause instanceof RuntimeException failure ? failure : new IllegalStateException(cause);
        }
    }
}
