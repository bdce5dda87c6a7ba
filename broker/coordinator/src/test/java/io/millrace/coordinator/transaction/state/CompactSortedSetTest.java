package io.millrace.coordinator.transaction.state;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.TreeSet;
import org.junit.jupiter.api.Test;

class CompactSortedSetTest {
    /** The last two are in opposite orders in UTF-8 and in Java's strings. */
    private static final List<String> CHARACTERS = List.of("a", "b", "c", "\u00e9", "\uff21", "\ud83d\ude00");

    @Test
    void packedIdsBehaveLikeATreeSetOfStrings() {
        Random random = new Random(1);
        CompactSortedSet<byte[]> set = new CompactSortedSet<>(PackedIds::compare);
        TreeSet<String> model = new TreeSet<>();

        for (int step = 0; step < 60_000; step++) {
            StringBuilder text = new StringBuilder();
            random.ints(random.nextInt(6), 0, CHARACTERS.size()).forEach(i -> text.append(CHARACTERS.get(i)));
            String id = text.toString();
            byte[] packed = PackedIds.pack(id);

            assertThat(set.find(packed) != null).isEqualTo(model.contains(id));
            assertThat(Optional.ofNullable(set.higher(packed)).map(PackedIds::idOf))
                    .isEqualTo(Optional.ofNullable(model.higher(id)));
            if (random.nextInt(3) == 0) {
                assertThat(set.remove(packed)).isEqualTo(model.remove(id));
            } else {
                set.put(packed);
                model.add(id);
            }
        }

        List<String> contents = new ArrayList<>();
        set.forEach(packed -> contents.add(PackedIds.idOf(packed)));
        assertThat(contents).hasSizeGreaterThan(1_000).isEqualTo(List.copyOf(model));
        for (String id : model) {
            assertThat(PackedIds.idOf(set.first())).isEqualTo(id);
            assertThat(set.remove(set.first())).isTrue();
        }
        assertThat(set.isEmpty()).isTrue();
        assertThat(set.higher(PackedIds.pack(""))).isNull();
    }
}
