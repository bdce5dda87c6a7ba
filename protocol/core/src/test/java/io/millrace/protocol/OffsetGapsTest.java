package io.millrace.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.stream.LongStream;
import org.junit.jupiter.api.Test;

class OffsetGapsTest {
    private final OffsetGaps gaps = OffsetGaps.NONE.endingWith(10, 100).endingWith(105, 200);

    @Test
    void positionInAGapEqualsItsEnd() {
        assertThat(LongStream.of(9, 10, 99, 100, 105).map(gaps::skip)).containsExactly(9L, 100L, 100L, 100L, 200L);
    }

    @Test
    void gapsAreNotCounted() {
        assertThat(gaps.countOffsets(8, 201)).isEqualTo(8);
        assertThat(gaps.countOffsets(50, 100)).isZero();
        assertThat(gaps.countOffsets(150, 20)).isZero();
    }

    @Test
    void failoversOfAnIdlePartitionMakeOneGap() {
        assertThat(gaps.endingWith(200, 300).skip(105)).isEqualTo(300);
        assertThat(gaps.endingWith(5, 300).ranges()).containsExactly(new OffsetGaps.Gap(5, 300));
    }

    @Test
    void oldestGapIsForgotten() {
        OffsetGaps many = gaps;
        for (int i = 1; i < OffsetGaps.COUNT_MAX; i++) {
            many = many.endingWith(1_000L * i, 1_000L * i + 1);
        }
        assertThat(many.ranges()).hasSize(OffsetGaps.COUNT_MAX).startsWith(new OffsetGaps.Gap(105, 200));
    }
}
