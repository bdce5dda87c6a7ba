package io.millrace.partition.replica.replay;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIllegalArgumentException;

import io.millrace.raft.model.Payload;
import org.junit.jupiter.api.Test;

class PrefixTruncationTest {
    @Test
    void encodingRoundTripsAndInvalidPayloadsAreRejected() {
        PrefixTruncation decision = new PrefixTruncation(77);
        assertThat(PrefixTruncation.decode(decision.encode())).isEqualTo(decision);
        byte[] later = decision.encode().toByteArray();
        later[0] = 3;
        assertThatIllegalArgumentException().isThrownBy(() -> PrefixTruncation.decode(Payload.wrap(later)));
        assertThatIllegalArgumentException().isThrownBy(() -> PrefixTruncation.decode(Payload.EMPTY));
    }
}
