package io.millrace.schema.format;

import com.google.re2j.Pattern;
import com.google.re2j.PatternSyntaxException;
import java.math.BigInteger;
import java.util.Optional;
import java.util.regex.MatchResult;

/**
 * The validation of regular expressions, which are untrusted input. RE2/J matches in linear time, but it
 * expands counted repetitions, and nested ones multiply: {@code ((a{1000}){1000}){1000}} would exhaust the heap. The
 * product of the counts that can be nested is therefore limited.
 */
public final class RegularExpressions {
    private static final int REPETITIONS_MAX = 255;
    /**
     * Matches counted repetitions. It also matches literal braces in character classes or after a backslash, which only
     * makes the check stricter.
     */
    private static final java.util.regex.Pattern COUNTED = java.util.regex.Pattern.compile("\\{(\\d+)(?:,(\\d*))?\\}");

    private static final java.util.regex.Pattern IGNORES_CASE = java.util.regex.Pattern.compile("\\(\\?[msU]*i");
    /** RE2/J 1.8 loops forever when it folds the case of this character, also as part of a range. */
    private static final int FIRST_UNFOLDABLE = 0x1C80;

    private RegularExpressions() {}

    /** Returns why the pattern is invalid, or empty if it is valid. */
    public static Optional<String> validate(String pattern) {
        return validate(pattern, REPETITIONS_MAX);
    }

    /** Validates with a higher limit on the repetitions of a single character. The limit for groups stays. */
    public static Optional<String> validate(String pattern, int repetitionsMax) {
        BigInteger nested = BigInteger.ONE;
        BigInteger innermost = BigInteger.ONE;
        for (MatchResult counted : COUNTED.matcher(pattern).results().toList()) {
            if (counted.start() > 0 && endsSingleCharacter(pattern.charAt(counted.start() - 1))) {
                innermost = innermost.max(count(counted));
            } else {
                nested = nested.multiply(count(counted));
            }
        }
        int limit = nested.compareTo(BigInteger.valueOf(REPETITIONS_MAX)) > 0 ? REPETITIONS_MAX : repetitionsMax;
        if (nested.multiply(innermost).compareTo(BigInteger.valueOf(limit)) > 0) {
            return Optional.of("the product of nested repetition counts exceeds " + limit);
        }
        if (IGNORES_CASE.matcher(pattern).find()
                && (pattern.contains("\\x{") || pattern.chars().anyMatch(c -> c >= FIRST_UNFOLDABLE))) {
            return Optional.of("a case-insensitive pattern cannot contain \\x{...} or characters from U+1C80 on");
        }
        try {
            var _ = Pattern.compile(pattern);
            return Optional.empty();
        } catch (PatternSyntaxException e) {
            return Optional.of(String.valueOf(e.getMessage()));
        }
    }

    /** Returns a bound on the characters whose case RE2/J folds, one at a time, when it parses the ranges. */
    public static long foldedCharacters(String pattern) {
        int highest = pattern.chars().reduce(0x1FF, Math::max); // the highest octal escape
        long ranges = pattern.chars().filter(c -> c == '-').count();
        return IGNORES_CASE.matcher(pattern).find() ? ranges * Math.min(highest, FIRST_UNFOLDABLE) : 0;
    }

    /** E can end an empty quotation, after which a count applies to whatever precedes the quotation. */
    private static boolean endsSingleCharacter(char last) {
        return last == ']' || last == '.' || (Character.isLetterOrDigit(last) && last != 'E');
    }

    private static BigInteger count(MatchResult counted) {
        BigInteger least = new BigInteger(counted.group(1));
        String most = counted.group(2);
        BigInteger count = most == null || most.isEmpty() ? least : least.max(new BigInteger(most));
        return count.max(BigInteger.ONE);
    }
}
