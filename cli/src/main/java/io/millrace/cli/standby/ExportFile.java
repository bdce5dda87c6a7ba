package io.millrace.cli.standby;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.copy.replay.ExportSink;
import io.millrace.copy.replay.Exporter;
import io.millrace.protocol.PlatformFiles;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ScheduledMessage;
import java.io.BufferedWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.function.Consumer;

/** A file in the {@link ExportFormat}. It never replaces other content, but a repeated command accepts its own file. */
record ExportFile(Path file, Console console) implements Exporter {
    private static final int ITEMS_PER_PROGRESS_LINE = 100_000;

    @Override
    public long save(Consumer<ExportSink> content) {
        Path directory = file.toAbsolutePath().resolveSibling(".");
        try {
            Path temporary = Files.createTempFile(directory, file.getFileName() + ".", ".tmp"); // It has the mode 0600.
            try (BufferedWriter out = Files.newBufferedWriter(temporary)) {
                Lines lines = new Lines(out);
                content.accept(lines);
                out.append(ExportFormat.lastLine(lines.count)).flush();
                if (!Files.exists(file)) {
                    PlatformFiles.fsync(temporary);
                    Files.move(temporary, file);
                } else if (Files.mismatch(temporary, file) >= 0) {
                    throw new CliException(
                            file + " exists with other content; keep it, and give --export another name");
                }
                PlatformFiles.fsync(file); // An identical file may be a copy that is not durable yet.
                PlatformFiles.fsync(directory);
                console.report("wrote " + file.toAbsolutePath() + "\n");
                return lines.count;
            } finally {
                Files.deleteIfExists(temporary);
            }
        } catch (IOException | UncheckedIOException e) {
            throw new CliException("cannot write " + file + ": " + e + "; give --export another name");
        }
    }

    private final class Lines implements ExportSink {
        private final BufferedWriter out;
        private long count;

        Lines(BufferedWriter out) {
            this.out = out;
        }

        @Override
        public void addSchema(ExportSink.Schema schema) {
            add(ExportFormat.line(schema));
        }

        @Override
        public void addRecord(TopicPartition partition, StoredRecord record, ExportSink.Writer writer) {
            add(ExportFormat.line(partition, record, writer));
        }

        @Override
        public void addScheduled(ScheduledMessage message) {
            add(ExportFormat.line(message));
        }

        private void add(String line) {
            try {
                out.write(line);
            } catch (IOException e) {
                throw new UncheckedIOException(e);
            }
            if (++count % ITEMS_PER_PROGRESS_LINE == 0) {
                console.onProgress("exported " + count + " items so far");
            }
        }
    }
}
