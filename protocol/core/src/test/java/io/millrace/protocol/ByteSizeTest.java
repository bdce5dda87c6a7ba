package io.millrace.protocol;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ByteSizeTest {
    @ParameterizedTest
    @CsvSource({
        "0, 0 bytes",
        "1023, 1023 bytes",
        "1536, 1.5 KiB",
        "536870912, 512 MiB",
        "81031528448, 75.5 GiB",
        "214748364800, 200 GiB",
        "9223372036854775807, 8388608 TiB"
    })
    void formatsSizesInConfigurationUnits(long bytes, String text) {
        assertThat(ByteSize.format(bytes)).isEqualTo(text);
    }
}
