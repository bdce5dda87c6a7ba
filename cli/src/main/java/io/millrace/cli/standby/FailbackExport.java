package io.millrace.cli.standby;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.BackupAdmin;
import io.millrace.client.admin.SchemaSource;
import io.millrace.client.admin.SchemaVersion;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.IsolationLevel;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.StateEntry;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.io.Writer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.CompletionException;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * The export of what only an old primary has, in the {@link ExportFormat}. The same state of the two clusters always
 * gives the same bytes, so a repeated command recognizes its own file.
 */
public final class FailbackExport {
    private static final FetchOptions FETCH =
            FetchOptions.DEFAULT.withWaitMax(Duration.ZERO).withLinearizable(true);
    static final int ITEMS_PER_PROGRESS_LINE = 100_000;

    /** The offsets from {@code from} up to, but without, {@code until}. They may lie outside the log. */
    public record Range(TopicPartition partition, long from, long until) {}

    private final MillraceClient oldPrimary;
    private final MillraceClient newPrimary;
    private final Console console;

    /** Null if the items are only counted. */
    private final @Nullable Writer out;

    private long items;

    private FailbackExport(
            MillraceClient oldPrimary, MillraceClient newPrimary, Console console, @Nullable Writer out) {
        this.oldPrimary = oldPrimary;
        this.newPrimary = newPrimary;
        this.console = console;
        this.out = out;
    }

    /**
     * Writes the file durably, and returns the number of exported items.
     *
     * @param file null to count only. In a range with an open transaction, the count includes uncommitted records.
     * @throws CliException if the file exists with other content, or a range has an open transaction
     */
    public static long write(
            @Nullable Path file,
            MillraceClient oldPrimary,
            MillraceClient newPrimary,
            List<Range> tails,
            Console console) {
        if (file == null) {
            return new FailbackExport(oldPrimary, newPrimary, console, null).export(tails);
        }
        Path directory = file.toAbsolutePath().resolveSibling(".");
        try {
            Path temporary = Files.createTempFile(directory, file.getFileName() + ".", ".tmp"); // It has the mode 0600.
            try (Writer out = Files.newBufferedWriter(temporary)) {
                long items = new FailbackExport(oldPrimary, newPrimary, console, out).export(tails);
                out.append(ExportFormat.lastLine(items)).flush();
                if (!Files.exists(file)) {
                    fsync(temporary);
                    Files.move(temporary, file);
                } else if (Files.mismatch(temporary, file) >= 0) {
                    throw new CliException(
                            file + " exists with other content; keep it, and give --export another name");
                }
                fsync(file); // An identical file may be a copy that is not durable yet.
                fsync(directory);
                return items;
            } finally {
                Files.deleteIfExists(temporary);
            }
        } catch (IOException | UncheckedIOException e) {
            throw new CliException("cannot write " + file + ": " + e);
        }
    }

    private static void fsync(Path path) throws IOException {
        try (FileChannel channel = FileChannel.open(path)) {
            channel.force(true);
        }
    }

    private long export(List<Range> tails) {
        exportSchemas();
        tails.stream()
                .filter(range -> range.from() < range.until())
                .sorted(Comparator.comparing(Range::partition).thenComparingLong(Range::from))
                .forEach(this::exportRecords);
        var known = new ScheduledIds(newPrimary);
        oldPrimary.backups().exportState(entry -> scheduledOf(entry).stream()
                .filter(message -> !known.contains(message))
                .forEach(message -> add(() -> ExportFormat.line(message))));
        return items;
    }

    private void exportSchemas() {
        Set<String> known = new HashSet<>();
        newPrimary.schemas().list("", true).forEach(version -> known.add(version.id() + " " + version.subject()));
        for (SchemaVersion version : oldPrimary.schemas().list("", true)) {
            if (!known.contains(version.id() + " " + version.subject())) {
                SchemaSource source = oldPrimary.schemas().schema(version.id()).source();
                add(() -> ExportFormat.line(new ExportFormat.Schema(version, source)));
            }
        }
    }

    private void exportRecords(Range range) {
        TopicPartition partition = range.partition();
        BackupAdmin.LogBounds bounds = oldPrimary.backups().bounds(partition);
        long end = Math.min(range.until(), bounds.highWatermark());
        // An open transaction hides the committed records after it. A count of 0 would let the caller discard them.
        boolean countAll = out == null && bounds.lastStable() < end;
        FetchOptions options = countAll ? FETCH.withIsolationLevel(IsolationLevel.READ_UNCOMMITTED) : FETCH;
        var reader = oldPrimary.reader(partition.topic(), partition.partition());
        for (long position = Math.max(range.from(), bounds.start()); position < end; ) {
            long next;
            try {
                FetchedRecords fetched = reader.fetch(position, options).join();
                fetched.records().stream()
                        .filter(record -> record.offset() < end)
                        .forEach(record -> add(() -> ExportFormat.line(partition, record)));
                next = fetched.nextOffset();
            } catch (CompletionException e) {
                next = oldPrimary.backups().bounds(partition).start(); // Retention can overtake the export.
                if (next <= position) {
                    throw e.getCause() instanceof MillraceException cause ? cause : e;
                }
            }
            if (next <= position) {
                throw new CliException("cannot export " + partition + " from offset " + position
                        + ", because a transaction is still open; repeat the command");
            }
            position = next;
        }
    }

    private static List<ScheduledMessage> scheduledOf(Bytes entry) {
        try {
            return StateEntry.parseFrom(entry.asByteBuffer()).getScheduled().getMessagesList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    private void add(Supplier<String> line) {
        try {
            if (out != null) {
                out.write(line.get());
            }
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        if (++items % ITEMS_PER_PROGRESS_LINE == 0) {
            console.err().println((out == null ? "counted " : "exported ") + items + " items so far");
        }
    }
}
