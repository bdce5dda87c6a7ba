package io.millrace.schema.json;

import com.google.re2j.Pattern;
import com.networknt.schema.regex.RegularExpression;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.RegularExpressions;
import io.millrace.schema.format.SchemaException;
import java.util.regex.MatchResult;
import org.jspecify.annotations.Nullable;

/**
 * A pattern whose work is charged to a budget. RE2/J matches it in linear time if it can, and otherwise a
 * {@link BacktrackingPattern} does. An invalid pattern fails only when it is used.
 */
final class BoundedPattern implements RegularExpression {
    private static final int LENGTH_MAX = 10_000;
    private static final int RE2_LENGTH_MAX = 1000;
    /** RE2/J's stack depth can be proportional to the size of the program. */
    private static final int INSTRUCTIONS_MAX = 2000;
    /** RE2/J compiles repetitions recursively. 1,000 take more than half of a thread's stack. */
    private static final int REPETITIONS_MAX = 512;

    private static final int INSTRUCTION_BYTES = 50;
    private static final int UNICODE_CLASS_BYTES = 5000;
    private static final int FALLBACK_BYTES_PER_CHARACTER = 250;
    private static final java.util.regex.Pattern ESCAPE =
            java.util.regex.Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|.)");

    /** The count of a character class. After n characters, a match can be in only its first n + 1 copies. */
    private static final java.util.regex.Pattern CLASS_COUNT =
            java.util.regex.Pattern.compile("(?<=[\\].]|\\\\[dswDSW])\\{\\d{1,4},\\d{1,4}\\}");
    /** One anchored, counted class. A match is in only one of its copies. */
    private static final java.util.regex.Pattern ONE_CLASS =
            java.util.regex.Pattern.compile("\\^(\\[[^\\[\\]]+\\]|\\.|\\\\[dswDSW])\\{\\d+,\\d+\\}\\$");

    /** A bound on the instructions that are active at the start of a match. */
    private final int width;
    /** How much each character can add to the width. */
    private final int growth;

    private final @Nullable Pattern pattern;
    private @Nullable BacktrackingPattern fallback;
    private String problem = "it has more than " + LENGTH_MAX + " characters";
    private final String source;

    /** @param fallbackMemory a separate limit, because reaching it must not invalidate a registered schema */
    BoundedPattern(String source, Budget memory, Budget fallbackMemory) {
        String text = ESCAPE.matcher(source).replaceAll(BoundedPattern::translate);
        this.source = source;
        boolean valid = false;
        if (text.length() <= RE2_LENGTH_MAX) {
            long classes = ESCAPE.matcher(text)
                    .results()
                    .filter(escape -> escape.group().matches(".[pP]"))
                    .count();
            // The time to parse counts as memory, so that every limit on memory also limits time.
            memory.spend(20L * text.length() + UNICODE_CLASS_BYTES * classes);
            memory.spend(8 * RegularExpressions.foldedCharacters(text));
            valid = RegularExpressions.validate(text, REPETITIONS_MAX).isEmpty();
        }
        Pattern compiled = valid ? Pattern.compile(text) : null;
        int size = compiled == null ? 0 : compiled.programSize();
        memory.spend((long) INSTRUCTION_BYTES * size);
        pattern = size <= INSTRUCTIONS_MAX ? compiled : null;
        boolean counted = pattern != null && CLASS_COUNT.matcher(text).find();
        width = counted ? sizeWithCount(text, "{0,2}", memory) : size;
        growth = counted && !ONE_CLASS.matcher(text).matches() ? sizeWithCount(text, "{0,3}", memory) - width : 0;
        if (pattern == null && source.length() <= LENGTH_MAX) {
            try {
                fallbackMemory.spend((long) FALLBACK_BYTES_PER_CHARACTER * source.length());
                fallback = new BacktrackingPattern(source);
            } catch (SchemaException e) {
                problem = String.valueOf(e.getMessage());
            }
        }
    }

    private static int sizeWithCount(String text, String count, Budget memory) {
        int size = Pattern.compile(CLASS_COUNT.matcher(text).replaceAll(count)).programSize();
        memory.spend(10L * size);
        return size;
    }

    /** Replaces ECMAScript's escape of a code unit, which RE2 lacks. */
    private static String translate(MatchResult escape) {
        if (escape.group(1) == null) {
            return "$0";
        }
        int unit = Integer.parseInt(escape.group(1), 16);
        return unit < 0x80 ? "\\\\x%02x".formatted(unit) : Character.toString(unit);
    }

    @Override
    public boolean matches(String value) {
        try {
            return matches(value, Evaluation.current().budget);
        } catch (SchemaException e) {
            throw new com.networknt.schema.SchemaException(e.getMessage()); // networknt logs all other exceptions.
        }
    }

    boolean matches(String value, Budget budget) {
        if (fallback != null) {
            return fallback.find(value, budget);
        } else if (pattern == null) {
            throw new SchemaException("the pattern %.100s cannot be evaluated: %.200s".formatted(source, problem));
        }
        long meanWidth = Math.min(pattern.programSize(), width + (long) growth * value.length() / 2);
        budget.spend(20 + (value.length() + 1L) * meanWidth / 4);
        return pattern.matcher(value).find();
    }
}
