package io.millrace.client.internal.producer;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BatchNumbersTest {
    @Test
    void aNewProducerIdIsNeededWhenAllEpochsAreUsed() {
        BatchNumbers numbers = new BatchNumbers();
        numbers.begin(17);
        for (int i = 0; i < Short.MAX_VALUE; i++) {
            numbers.beginEpoch();
        }
        assertThat(numbers.needsProducerId()).isFalse();
        numbers.beginEpoch();
        assertThat(numbers.needsProducerId()).isTrue();
        assertThat(numbers.exhaustedProducerId()).isEqualTo(17);
    }
}
