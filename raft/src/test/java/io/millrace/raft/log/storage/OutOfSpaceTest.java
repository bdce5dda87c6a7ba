package io.millrace.raft.log.storage;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class OutOfSpaceTest {
    @ParameterizedTest
    @CsvSource({
        "No space left on device,true",
        "There is not enough space on the disk,true",
        "The disk is full,true",
        "Input/output error,false"
    })
    void fullDiskIsRecognizedOnEachPlatform(String message, boolean isFull) {
        assertThat(OutOfSpace.isCauseOf(new UncheckedIOException(new IOException(message))))
                .isEqualTo(isFull);
    }
}
