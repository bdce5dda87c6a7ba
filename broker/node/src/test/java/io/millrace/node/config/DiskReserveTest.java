package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.raft.log.storage.DiskSpace;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiskReserveTest {
    private final DiskReserve reserve = new DiskReserve(800);

    private List<DiskSpace> statesFor(long... freeBytes) {
        DiskSpace[] states = new DiskSpace[freeBytes.length];
        DiskSpace state = DiskSpace.NORMAL;
        for (int i = 0; i < freeBytes.length; i++) {
            state = reserve.nextState(state, freeBytes[i]);
            states[i] = state;
        }
        return List.of(states);
    }

    @Test
    void spaceIsLowBelowReserveAndExhaustedBelowHalf() {
        assertThat(statesFor(800, 799, 400, 399))
                .containsExactly(DiskSpace.NORMAL, DiskSpace.LOW, DiskSpace.LOW, DiskSpace.EXHAUSTED);
    }

    @Test
    void stateCanSkipLowInBothDirections() {
        assertThat(statesFor(50, 900, 49, 50))
                .containsExactly(DiskSpace.EXHAUSTED, DiskSpace.NORMAL, DiskSpace.FULL, DiskSpace.EXHAUSTED);
    }

    @Test
    void recoveryNeedsAnExtraEighthOfReserve() {
        assertThat(statesFor(799, 899, 900)).containsExactly(DiskSpace.LOW, DiskSpace.LOW, DiskSpace.NORMAL);
        assertThat(statesFor(399, 499, 500)).containsExactly(DiskSpace.EXHAUSTED, DiskSpace.EXHAUSTED, DiskSpace.LOW);
    }

    @Test
    void spaceIsAlwaysAmpleWithoutReserve() {
        assertThat(new DiskReserve(0).nextState(DiskSpace.NORMAL, 0)).isEqualTo(DiskSpace.NORMAL);
    }
}
