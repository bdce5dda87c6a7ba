package io.millrace.cli.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.support.CliException;
import io.millrace.copy.replay.ExportSink;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ScheduledMessage;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class ExportFormatTest {
    private static final Bytes BINARY = Bytes.wrap(new byte[] {0, -1, -19, -96, -128});
    private static final Bytes TEXT = Bytes.utf8("a\r\n\0\"😀");
    private static final List<Header> HEADERS =
            List.of(new Header("h", null), new Header("h", BINARY), new Header("", Bytes.utf8("")));
    private static final String FIRST = ExportFormat.line(
            new TopicPartition("t", 1), new StoredRecord(5, 9, null, TEXT, HEADERS), ExportSink.Writer.CLIENT);
    private static final String REST = ExportFormat.line(
                    new TopicPartition("t", 0),
                    new StoredRecord(6, -1, BINARY, null, List.of()),
                    ExportSink.Writer.PIPELINE)
            + ExportFormat.lastLine(2);

    @Test
    void recordsKeepTheirBytes(@TempDir Path directory) throws IOException {
        assertThat(read(directory, FIRST + REST))
                .containsExactly(
                        List.of(
                                new TopicPartition("t", 1),
                                new StoredRecord(5, 9, null, TEXT, HEADERS),
                                ExportSink.Writer.CLIENT),
                        List.of(
                                new TopicPartition("t", 0),
                                new StoredRecord(6, -1, BINARY, null, List.of()),
                                ExportSink.Writer.PIPELINE));
    }

    @Test
    void truncatedShortenedAndExtendedFilesAreRefused(@TempDir Path directory) {
        List<String> damaged = new ArrayList<>(List.of("", REST, FIRST + REST + FIRST, "\n" + REST));
        for (int length = 0; length < REST.length() - 1; length++) {
            damaged.add(FIRST + REST.substring(0, length));
        }
        damaged.forEach(text -> assertThatThrownBy(() -> read(directory, text)).isInstanceOf(CliException.class));
    }

    private static List<List<?>> read(Path directory, String text) throws IOException {
        List<List<?>> records = new ArrayList<>();
        ExportFormat.read(Files.writeString(directory.resolve("export"), text), new ExportSink() {
            @Override
            public void addSchema(ExportSink.Schema schema) {}

            @Override
            public void addRecord(TopicPartition partition, StoredRecord record, ExportSink.Writer writer) {
                records.add(List.of(partition, record, writer));
            }

            @Override
            public void addScheduled(ScheduledMessage message) {}
        });
        return records;
    }
}
