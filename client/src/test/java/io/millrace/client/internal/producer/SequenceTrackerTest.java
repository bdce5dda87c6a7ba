package io.millrace.client.internal.producer;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class SequenceTrackerTest {
    @Test
    void aNewProducerIdIsNeededWhenAllEpochsAreUsed() {
        SequenceTracker numbers = new SequenceTracker();
        numbers.startSequence(17);
        for (int i = 0; i < Short.MAX_VALUE; i++) {
            numbers.bumpEpoch();
        }
        assertThat(numbers.needsProducerId()).isFalse();
        numbers.bumpEpoch();
        assertThat(numbers.needsProducerId()).isTrue();
        assertThat(numbers.exhaustedProducerId()).isEqualTo(17);
    }
}
