package io.millrace.broker.listener.sqs;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import java.util.UUID;
import org.junit.jupiter.api.Test;

class ReceiptHandleTest {
    private static final UUID MEMBER = new UUID(-1, 2);

    @Test
    void handleKeepsItsFieldsAndNeedsNoEscaping() {
        var handle = new ReceiptHandle(MEMBER, -3, 4, Long.MAX_VALUE, 6);

        assertThat(handle.encode()).matches("[A-Za-z][A-Za-z0-9_-]+");
        assertThat(ReceiptHandle.decode(handle.encode())).contains(handle);
    }

    @Test
    void otherTextIsNotAHandle() {
        String valid = new ReceiptHandle(MEMBER, 3, 4, 5, 6).encode();
        // In a settlement, the count 0 would match every delivery.
        String anyDelivery = new ReceiptHandle(MEMBER, 3, 4, 5, 0).encode();

        assertThat(List.of("", "not Base64", valid + "AAAA", valid.substring(4), "B" + valid.substring(1), anyDelivery))
                .allMatch(text -> ReceiptHandle.decode(text).isEmpty());
    }
}
