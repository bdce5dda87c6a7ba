package io.millrace.partition.producer;

import static io.millrace.protocol.Idempotence.RETAINED_BATCHES;
import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ProducerStateEntry.BatchMetadata;
import java.lang.management.ManagementFactory;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class BatchHistoryTest {
    @Test
    void historyKeepsTheLatestBatchesExactly() {
        Random random = new Random(114);
        List<BatchMetadata> written = new ArrayList<>();
        ProducerStateEntry entry = null;
        long offset = 0;
        int sequence = 0;
        for (int i = 0; i < 20_000; i++) {
            int records = Math.max(1, ofAnyMagnitude(random));
            var batch = new BatchMetadata(
                    random.nextInt(4) == 0 ? ofAnyMagnitude(random) : sequence,
                    records,
                    offset,
                    random.nextInt(4) == 0 ? random.nextInt(records) : 0);
            written.add(batch);
            entry = ProducerStateEntry.after(entry, (short) 0, batch);
            sequence = batch.nextSequence();
            offset += (long) ofAnyMagnitude(random) << random.nextInt(16);

            assertThat(entry.batches()).isEqualTo(written.subList(Math.max(0, i + 1 - RETAINED_BATCHES), i + 1));
        }
    }

    private static int ofAnyMagnitude(Random random) {
        return random.nextInt() >>> random.nextInt(1, Integer.SIZE);
    }

    /**
     * It measures in a JVM of its own, because other tests change the heap. A producer with a single batch takes less
     * than half of its estimate, which includes its future history.
     */
    @ParameterizedTest
    @Tag("slow")
    @CsvSource({"2,1", "16,1", "16,10000"})
    void estimateIsWithinAFactorOfTwoOfTheHeap(String batches, String records) throws Exception {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xmx256m",
                        "-cp",
                        System.getProperty("java.class.path"),
                        BatchHistoryTest.class.getName(),
                        batches,
                        records)
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String ratio = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(Double.parseDouble(ratio)).isBetween(0.95, 2.0);
    }

    /** Prints the estimate of some tables, divided by the heap that they take. */
    public static void main(String[] arguments) {
        long beforeBytes = liveHeapBytes();
        List<ProducerTable> tables = Stream.generate(
                        () -> tableOf(Integer.parseInt(arguments[0]), Integer.parseInt(arguments[1])))
                .limit(200)
                .toList();
        double measuredBytes = liveHeapBytes() - beforeBytes;
        System.out.println(tables.stream().mapToLong(ProducerTable::heapBytes).sum() / measuredBytes);
    }

    private static ProducerTable tableOf(int batches, int records) {
        ProducerTable table = new ProducerTable();
        long index = 0;
        for (int batch = 0; batch < batches; batch++) {
            for (int producer = 0; producer < 1_000; producer++) {
                var header = new ProducerBatch(producer, (short) 0, batch * records, records);
                index++;
                table.onAppended(index, header, index * records, 0);
                table.onCommitted(index);
            }
        }
        return table;
    }

    private static long liveHeapBytes() {
        ManagementFactory.getMemoryMXBean().gc();
        return ManagementFactory.getMemoryMXBean().getHeapMemoryUsage().getUsed();
    }
}
