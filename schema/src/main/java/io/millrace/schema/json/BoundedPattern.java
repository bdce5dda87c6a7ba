package io.millrace.schema.json;

import com.google.re2j.Pattern;
import com.networknt.schema.JsonSchemaException;
import com.networknt.schema.regex.RegularExpression;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.RegularExpressions;
import io.millrace.schema.format.SchemaException;
import java.util.Optional;
import java.util.regex.MatchResult;
import org.jspecify.annotations.Nullable;

/** A pattern that RE2/J matches in linear time. An unsupported pattern fails only when it is used. */
final class BoundedPattern implements RegularExpression {
    private static final int LENGTH_MAX = 1000;
    /** RE2/J's stack depth can be proportional to the size of the program. */
    private static final int INSTRUCTIONS_MAX = 2000;

    private static final int INSTRUCTION_BYTES = 50;
    private static final int UNICODE_CLASS_BYTES = 5000;
    private static final java.util.regex.Pattern ESCAPE =
            java.util.regex.Pattern.compile("\\\\(?:u(\\p{XDigit}{4})|.)");

    private final @Nullable Pattern pattern;
    private final String problem;

    BoundedPattern(String source, Budget memory) {
        String text = ESCAPE.matcher(source).replaceAll(BoundedPattern::translate);
        Optional<String> invalid =
                text.length() > LENGTH_MAX ? Optional.of("it is too long") : RegularExpressions.validate(text);
        Pattern compiled = invalid.isEmpty() ? Pattern.compile(text) : null;
        if (compiled != null) {
            long classes = ESCAPE.matcher(text)
                    .results()
                    .filter(escape -> escape.group().matches(".[pP]"))
                    .count();
            memory.spend((long) INSTRUCTION_BYTES * compiled.programSize() + UNICODE_CLASS_BYTES * classes);
        }
        pattern = compiled != null && compiled.programSize() <= INSTRUCTIONS_MAX ? compiled : null;
        problem = "the pattern %.100s cannot be evaluated: %.200s; use RE2 syntax, without lookaround or backreferences"
                .formatted(source, invalid.orElse("it is too complex"));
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
            throw new JsonSchemaException(e.getMessage()); // networknt logs all other exceptions.
        }
    }

    boolean matches(String value, Budget budget) {
        if (pattern == null) {
            throw new SchemaException(problem);
        }
        budget.spend(20 + (value.length() + 1L) * pattern.programSize() / 4);
        return pattern.matcher(value).find();
    }
}
