package io.millrace.cli.standby;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.cli.support.CliException;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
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
    private static final String FIRST =
            ExportFormat.line(new TopicPartition("t", 1), new StoredRecord(5, 9, null, TEXT, HEADERS));
    private static final String REST =
            ExportFormat.line(new TopicPartition("t", 0), new StoredRecord(6, -1, BINARY, null, List.of()))
                    + ExportFormat.lastLine(2);

    @Test
    void recordsKeepTheirBytes(@TempDir Path directory) throws IOException {
        assertThat(read(directory, FIRST + REST))
                .containsExactly(
                        new ProducerRecord("t", 1, null, TEXT, 9L, HEADERS),
                        new ProducerRecord("t", 0, BINARY, null, null, List.of()));
    }

    @Test
    void truncatedShortenedAndExtendedFilesAreRefused(@TempDir Path directory) {
        List<String> damaged = new ArrayList<>(List.of("", REST, FIRST + REST + FIRST, "\n" + REST));
        for (int length = 0; length < REST.length() - 1; length++) {
            damaged.add(FIRST + REST.substring(0, length));
        }
        damaged.forEach(text -> assertThatThrownBy(() -> read(directory, text)).isInstanceOf(CliException.class));
    }

    private static List<ProducerRecord> read(Path directory, String text) throws IOException {
        List<ProducerRecord> records = new ArrayList<>();
        ExportFormat.read(
                Files.writeString(directory.resolve("export"), text), schema -> {}, records::add, message -> {});
        return records;
    }
}
