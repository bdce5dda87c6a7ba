package io.millrace.controller.setting;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.List;
import org.junit.jupiter.api.Test;

class TextTypeTest {
    private static final class CountingText implements CharSequence {
        private final String text = "1".repeat(2_000) + "x";
        private int reads;

        @Override
        public char charAt(int index) {
            reads++;
            return text.charAt(index);
        }

        @Override
        public int length() {
            return text.length();
        }

        @Override
        public CharSequence subSequence(int start, int end) {
            return text.substring(start, end);
        }

        @Override
        public String toString() {
            return text;
        }
    }

    @Test
    void ratioIsCheckedWithLinearWork() {
        CountingText text = new CountingText();

        assertThat(TextType.DECIMAL.matcher(text).matches()).isFalse();
        assertThat(text.reads).isLessThan(3 * text.length());
        assertThat(List.of("1", "0.25", ".5", "5e-1")).allMatch(TextType.DECIMAL.asMatchPredicate());
    }
}
