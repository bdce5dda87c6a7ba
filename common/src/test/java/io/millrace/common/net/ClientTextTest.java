package io.millrace.common.net;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class ClientTextTest {
    @Test
    void escapesControlCharactersButNotOtherText() {
        assertThat(ClientText.escape("größe\n" + (char) 0x1b + "[2J" + (char) 0x202e))
                .isEqualTo("größe\\u000a\\u001b[2J\\u202e");
    }

    @Test
    void truncatesAfterEscaping() {
        assertThat(ClientText.escape("abcdef", 3)).isEqualTo("abc... (6 characters)");
        assertThat(ClientText.escape("\n".repeat(10_000))).hasSizeLessThan(300);
    }
}
