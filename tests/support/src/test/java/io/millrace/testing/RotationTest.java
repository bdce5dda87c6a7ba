package io.millrace.testing;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class RotationTest {
    @Test
    void partsCoverEveryItemAndNoneIsEmpty() {
        for (int total = 1; total <= 40; total++) {
            List<Integer> all = IntStream.range(0, total).boxed().toList();
            List<Integer> covered = new ArrayList<>();
            for (int part = 1; part <= 4; part++) {
                List<Integer> selected = Rotation.parse(part + "/4").select(all);
                assertThat(selected).isNotEmpty();
                covered.addAll(selected);
            }
            assertThat(covered).containsAll(all).hasSize(Math.max(4, total));
            assertThat(Rotation.parse("1/1").select(all)).isEqualTo(all);
        }
    }
}
