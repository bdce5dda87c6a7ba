package io.millrace.schema.json;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.util.List;
import java.util.Random;
import java.util.regex.Pattern;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

class BacktrackingPatternTest {
    @ParameterizedTest
    @CsvSource(delimiter = ';', textBlock = """
            ^(?!^[-+.]*$)[+-]?0*\\d*\\.?\\d*$                       ; -1.50    ; +.
            ^(?!\\.)(?!.*\\.\\.)[\\w.+-]+@[a-z]+$                   ; a.b@c    ; a..b@c
            (?<=\\$\\d+)\\.\\d                                      ; $12.5    ; 12.5
            (?<!a|bc)d                                              ; cd       ; bcd
            (?<=\\1(a))b                                            ; aab      ; cab
            ^(?<q>[*_]).*\\k<q>$                                    ; *a*      ; *a_
            \\A(?P<q>\\w)(?P=q)\\Z                                  ; aa       ; ab
            ^(?:(a)|b)*\\1$                                         ; ab       ; ba
            ^\\p{Uppercase_Letter}\\p{Script=Greek}\\P{L}\\pN$      ; Éλ-1     ; Éa-1
            ^(\\p{Extended_Pictographic}|\\p{Emoji_Component})+$    ; 👍🏽       ; a
            ^\\u{1F600}\\uD83D\\uDE00\\x41[^][\\b\\cJ\\t]?$         ; 😀😀Ab   ; 😀😀A
            (?i)^(?!ab)[^c]b\\b                                     ; XB       ; Cb
            ^a++a|^(?>b|bc)$                                        ; b        ; bc
            ^a{,2}]$                                                ; a{,2}]   ; a]
            """)
    void matchesAsEcmaScriptDoes(String pattern, String valid, String invalid) {
        assertThat(find(pattern, valid)).isTrue();
        assertThat(find(pattern, invalid)).isFalse();
    }

    @ParameterizedTest
    @ValueSource(strings = {"(", ")", "[a", "a\\", "*", "a**", "a{2,1}", "[b-a]", "\\2(a)", "\\p{No_Such}", "\\q"})
    void invalidSyntaxIsRejected(String pattern) {
        assertThatThrownBy(() -> new BacktrackingPattern(pattern)).isInstanceOf(SchemaException.class);
    }

    @Test
    void workIsBoundedAndUsesNoStack() {
        assertThat(find("^(?=a)(a|b)*$", "ab".repeat(50_000))).isTrue();
        assertThat(find("a".repeat(5_000) + "|b".repeat(2_000), "b")).isTrue();
        for (String pattern : List.of("^(a+)+b", "(|)".repeat(60) + "(?!)", "((){999999999}){999999999}")) {
            assertThatThrownBy(() -> find(pattern, "a".repeat(60))).hasMessageContaining("too complex");
        }
        assertThatThrownBy(() -> find("^.*b", "a".repeat(300_000))).hasMessageContaining("too complex");
        assertThatThrownBy(() -> find("(".repeat(5_000), "")).hasMessageContaining("nesting");
    }

    /** Java differs from ECMAScript in backreferences and in repetitions that are empty, so there are none. */
    @Test
    void agreesWithJava() {
        var random = new Random(1);
        for (int i = 0; i < 3_000; i++) {
            String pattern = randomPattern(random, 3);
            for (String value : List.of("", "a", "ab", "ba", "aab", "abab", "b ab", "bbaa")) {
                assertThat(find(pattern, value))
                        .as("%s on '%s'", pattern, value)
                        .isEqualTo(Pattern.compile(pattern).matcher(value).find());
            }
        }
    }

    private static String randomPattern(Random random, int depth) {
        String choices = depth == 0
                ? "a b . [^a] ^ $ \\b a* b+? (?<=ab) (?<!b)"
                : "@@ @@@ (@|@) (?=@) (?!@) (a@)* (@b){1,2} (.@)+? (?>@)";
        String[] all = choices.split(" ", -1);
        var pattern = new StringBuilder();
        all[random.nextInt(all.length)]
                .chars()
                .forEach(c -> pattern.append(c == '@' ? randomPattern(random, depth - 1) : Character.toString(c)));
        return pattern.toString();
    }

    private static boolean find(String pattern, String value) {
        return new BacktrackingPattern(pattern).find(value, Budget.forPayload(value.length()));
    }
}
