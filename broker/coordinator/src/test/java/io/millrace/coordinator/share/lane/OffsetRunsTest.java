package io.millrace.coordinator.share.lane;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import com.google.protobuf.ByteString;
import java.util.List;
import java.util.NavigableSet;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class OffsetRunsTest {
    @Test
    void behavesLikeASortedSet() {
        for (int seed = 0; seed < 200; seed++) {
            Random random = new Random(seed);
            NavigableSet<Long> model = new TreeSet<>();
            OffsetRuns runs = new OffsetRuns();
            long base = seed % 2 * (Long.MAX_VALUE - 1_000_000);
            for (long offset = base;
                    model.size() < 500;
                    offset += random.nextInt(1 + seed) == 0 ? 1 + random.nextInt(200) : 1) {
                model.add(offset);
                runs.add(offset, offset + 1);
            }
            long low = base + random.nextInt(600);
            long high = low + random.nextInt(2_000);
            OffsetRuns part = OffsetRuns.decode(runs.between(low, high).encode());
            assertThat(part.lowest(500))
                    .isEqualTo(List.copyOf(model.subSet(low, high)))
                    .hasSize((int) part.count());
            assertThat(runs.contains(low)).isEqualTo(model.contains(low));
        }
    }

    @Test
    void encodingIsStable() {
        OffsetRuns runs = new OffsetRuns();
        runs.add(3, 2_000_004);
        runs.add(2_000_010, 2_000_011);
        assertThat(runs.encode()).isEqualTo(ByteString.fromHex("068192f4010c"));
    }

    @ParameterizedTest
    @ValueSource(strings = {"80", "01", "feffffffffffffffff01", "02ffffffffffffffffff01"})
    void malformedEncodingIsRefused(String hex) {
        assertThatIllegalArgumentException().isThrownBy(() -> OffsetRuns.decode(ByteString.fromHex(hex)));
    }
}
