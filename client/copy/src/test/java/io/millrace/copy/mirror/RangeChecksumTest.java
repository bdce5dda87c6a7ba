package io.millrace.copy.mirror;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.StoredRecord;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.stream.Stream;
import net.jqwik.api.ForAll;
import net.jqwik.api.Property;
import org.junit.jupiter.api.Test;

class RangeChecksumTest {
    private static final Bytes A = Bytes.utf8("a");

    @Test
    void everyPartOfARecordCounts() {
        assertThat(Stream.of(
                        new StoredRecord(0, 0, A, null, List.of()),
                        new StoredRecord(1, 0, A, null, List.of()),
                        new StoredRecord(0, 1, A, null, List.of()),
                        new StoredRecord(0, 0, null, A, List.of()),
                        new StoredRecord(0, 0, A, Bytes.EMPTY, List.of()),
                        new StoredRecord(0, 0, A, null, List.of(new Header("a", null))),
                        new StoredRecord(0, 0, A, null, List.of(new Header("a", A)))))
                .map(record -> RangeChecksum.ofAll(List.of(record)::forEach, true))
                .doesNotHaveDuplicates();
    }

    @Property(tries = 50)
    void latestRecordsAreThoseOfAFullCompactionWhateverTheMemoryLimit(@ForAll long seed) {
        Random random = new Random(seed);
        List<StoredRecord> log = new ArrayList<>();
        Map<Bytes, StoredRecord> compacted = new HashMap<>();
        for (int offset = 0; offset < 100; offset++) {
            Bytes key = Bytes.utf8("k" + random.nextInt(30));
            log.add(new StoredRecord(offset, 0, key, random.nextInt(4) == 0 ? null : A, List.of()));
            compacted.put(key, log.get(offset));
        }
        compacted.values().removeIf(record -> record.value() == null);

        assertThat(RangeChecksum.ofLatest(log::forEach, true, 1 + random.nextInt(30)))
                .isEqualTo(RangeChecksum.ofAll(compacted.values()::forEach, true));
    }
}
