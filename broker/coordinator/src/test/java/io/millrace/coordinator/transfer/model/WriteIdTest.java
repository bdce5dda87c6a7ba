package io.millrace.coordinator.transfer.model;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class WriteIdTest {
    @Test
    void batchHeaderIsStableAcrossVersions() {
        WriteId id = new WriteId("w", 32_768 + 7);

        assertThat(id.producerId()).isEqualTo(6704472863825487474L);
        assertThat(id.epoch()).isEqualTo((short) 7);
    }
}
