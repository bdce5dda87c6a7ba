package io.millrace.schema.json;

import io.millrace.schema.format.SchemaException;
import java.util.ArrayList;
import java.util.BitSet;
import java.util.List;
import java.util.Map;
import java.util.function.IntPredicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.regex.PatternSyntaxException;
import org.jspecify.annotations.Nullable;

/** A cursor over the text of a {@link BacktrackingPattern}. It also parses the parts that match one code point. */
final class PatternReader {
    static final IntPredicate WORD = ranges("30-39 41-5a 5f 61-7a");

    private static final IntPredicate LINE_END = ranges("a d 2028-2029");
    private static final Map<String, IntPredicate> CLASSES = Map.of(
            "d", ranges("30-39"),
            "w", WORD,
            "s", ranges("9-d 20 a0 1680 2000-200a 2028-2029 202f 205f 3000 feff"));

    /** Properties of Unicode 17 that zod uses. Java 25 has only those of Unicode 16. */
    private static final Map<String, IntPredicate> EMOJI = Map.of(
            "Emoji_Component",
            ranges("23 2a 30-39 200d 20e3 fe0f 1f1e6-1f1ff 1f3fb-1f3ff 1f9b0-1f9b3 e0020-e007f"),
            "Extended_Pictographic",
            ranges("""
                    a9 ae 203c 2049 2122 2139 2194-2199 21a9-21aa 231a-231b 2328 23cf 23e9-23f3 23f8-23fa 24c2
                    25aa-25ab 25b6 25c0 25fb-25fe 2600-2604 260e 2611 2614-2615 2618 261d 2620 2622-2623 2626 262a
                    262e-262f 2638-263a 2640 2642 2648-2653 265f-2660 2663 2665-2666 2668 267b 267e-267f 2692-2697
                    2699 269b-269c 26a0-26a1 26a7 26aa-26ab 26b0-26b1 26bd-26be 26c4-26c5 26c8 26ce-26cf 26d1
                    26d3-26d4 26e9-26ea 26f0-26f5 26f7-26fa 26fd 2702 2705 2708-270d 270f 2712 2714 2716 271d 2721
                    2728 2733-2734 2744 2747 274c 274e 2753-2755 2757 2763-2764 2795-2797 27a1 27b0 27bf 2934-2935
                    2b05-2b07 2b1b-2b1c 2b50 2b55 3030 303d 3297 3299 1f004 1f02c-1f02f 1f094-1f09f 1f0af-1f0b0
                    1f0c0 1f0cf-1f0d0 1f0f6-1f0ff 1f170-1f171 1f17e-1f17f 1f18e 1f191-1f19a 1f1ae-1f1e5 1f201-1f20f
                    1f21a 1f22f 1f232-1f23a 1f23c-1f23f 1f249-1f25f 1f266-1f321 1f324-1f393 1f396-1f397 1f399-1f39b
                    1f39e-1f3f0 1f3f3-1f3f5 1f3f7-1f3fa 1f400-1f4fd 1f4ff-1f53d 1f549-1f54e 1f550-1f567 1f56f-1f570
                    1f573-1f57a 1f587 1f58a-1f58d 1f590 1f595-1f596 1f5a4-1f5a5 1f5a8 1f5b1-1f5b2 1f5bc 1f5c2-1f5c4
                    1f5d1-1f5d3 1f5dc-1f5de 1f5e1 1f5e3 1f5e8 1f5ef 1f5f3 1f5fa-1f64f 1f680-1f6c5 1f6cb-1f6d2
                    1f6d5-1f6e5 1f6e9 1f6eb-1f6f0 1f6f3-1f6ff 1f7da-1f7ff 1f80c-1f80f 1f848-1f84f 1f85a-1f85f
                    1f888-1f88f 1f8ae-1f8af 1f8bc-1f8bf 1f8c2-1f8cf 1f8d9-1f8ff 1f90c-1f93a 1f93c-1f945 1f947-1f9ff
                    1fa58-1fa5f 1fa6e-1faff 1fc00-1fffd"""));

    /** The long names of general categories that Java lacks. */
    private static final Map<String, String> CATEGORIES = Map.of(
            "Lowercase_Letter",
            "Ll",
            "Uppercase_Letter",
            "Lu",
            "Decimal_Number",
            "Nd",
            "Currency_Symbol",
            "Sc",
            "Number",
            "N",
            "Mark",
            "M",
            "Symbol",
            "S",
            "Separator",
            "Z",
            "Any",
            "all");

    private static final Pattern CLASS = Pattern.compile("\\\\(?:([dswDSW])|([pP])(?:\\{(?:\\w+=)?(\\w+)}|([A-Z])))");
    private static final Pattern HEX =
            Pattern.compile("\\\\(?:x\\p{XDigit}{2}|u\\p{XDigit}{4}|[ux]\\{\\p{XDigit}{1,6}})");
    private static final Pattern LOW_SURROGATE = Pattern.compile("\\\\u([dD][c-fC-F]\\p{XDigit}{2})");
    private static final Pattern CONTROL = Pattern.compile("\\\\(?:c([a-zA-Z])|([0btnvfr]))");
    private static final Pattern RANGE = Pattern.compile("-(?!]|\\\\[dswpDSWP])");

    /** @param cost the units of a budget for testing one code point */
    record CharacterSet(IntPredicate members, int cost) {}

    private final String source;
    private final boolean ignoresCase;
    private final boolean dotMatchesAll;
    private int at;

    PatternReader(String source, String flags) {
        this.source = source;
        this.ignoresCase = flags.contains("i");
        this.dotMatchesAll = flags.contains("s");
    }

    static void require(boolean condition, String problem) {
        if (!condition) {
            throw new SchemaException(problem);
        }
    }

    boolean atEnd() {
        return at == source.length();
    }

    boolean isAt(char expected) {
        return !atEnd() && source.charAt(at) == expected;
    }

    boolean take(char expected) {
        boolean found = isAt(expected);
        at += found ? 1 : 0;
        return found;
    }

    /** Consumes and returns the token, or returns null if the text does not continue with it. */
    @Nullable Matcher take(Pattern token) {
        Matcher matcher = token.matcher(source).region(at, source.length());
        if (!matcher.lookingAt()) {
            return null;
        }
        at = matcher.end();
        return matcher;
    }

    /** Consumes a dot, a class, an escape or a literal. */
    CharacterSet characterSet() {
        if (take('.')) {
            return new CharacterSet(c -> dotMatchesAll || !LINE_END.test(c), 0);
        }
        boolean bracketed = take('[');
        boolean negated = bracketed && take('^');
        List<CharacterSet> parts = new ArrayList<>();
        while (bracketed ? !take(']') : parts.isEmpty()) {
            parts.add(member(bracketed));
        }
        IntPredicate union = withCase(c -> {
            for (CharacterSet part : parts) {
                if (part.members().test(c)) {
                    return true;
                }
            }
            return false;
        });
        int cost = parts.stream().mapToInt(CharacterSet::cost).sum() * (ignoresCase ? 3 : 1);
        return new CharacterSet(negated ? union.negate() : union, cost / 2);
    }

    IntPredicate withCase(IntPredicate set) {
        return ignoresCase
                ? set.or(c -> set.test(Character.toLowerCase(c)) || set.test(Character.toUpperCase(c)))
                : set;
    }

    private CharacterSet member(boolean bracketed) {
        Matcher named = take(CLASS);
        if (named != null) {
            String letter = named.group(named.group(1) == null ? 2 : 1);
            IntPredicate set = CLASSES.get(Character.toString(Character.toLowerCase(letter.charAt(0))));
            int cost = set == null ? 16 : 1;
            set = set == null ? property(named.group(named.group(3) == null ? 4 : 3)) : set;
            return new CharacterSet(Character.isUpperCase(letter.charAt(0)) ? set.negate() : set, cost);
        }
        int low = codePoint();
        int high = bracketed && take(RANGE) != null ? codePoint() : low;
        require(low <= high, "a range is out of order");
        return new CharacterSet(c -> low <= c && c <= high, 1);
    }

    private int codePoint() {
        Matcher escape;
        if ((escape = take(HEX)) != null) {
            int code = Integer.parseInt(escape.group().replaceAll("\\P{XDigit}", ""), 16);
            Matcher low = code >= Character.MIN_HIGH_SURROGATE && code <= Character.MAX_HIGH_SURROGATE
                    ? take(LOW_SURROGATE)
                    : null;
            return low == null ? code : Character.toCodePoint((char) code, (char) Integer.parseInt(low.group(1), 16));
        } else if ((escape = take(CONTROL)) != null) {
            return escape.group(1) == null
                    ? "\0\b\t\n\013\f\r".charAt("0btnvfr".indexOf(escape.group(2)))
                    : escape.group(1).charAt(0) % 32;
        }
        boolean escaped = take('\\');
        require(!atEnd(), "it ends within a class or an escape");
        int literal = source.codePointAt(at);
        require(!escaped || literal == '_' || !WORD.test(literal), "it has an unknown escape");
        at += Character.charCount(literal);
        return literal;
    }

    private static IntPredicate property(String name) {
        try {
            Pattern known = Pattern.compile("\\p{Is" + CATEGORIES.getOrDefault(name, name) + "}");
            return c -> known.matcher(Character.toString(c)).matches();
        } catch (PatternSyntaxException e) {
            IntPredicate emoji = EMOJI.get(name);
            if (emoji == null) {
                throw new SchemaException("the property " + name + " is unknown");
            }
            return emoji;
        }
    }

    /** Parses code points and inclusive ranges in hexadecimal. */
    private static IntPredicate ranges(String list) {
        var set = new BitSet();
        for (String range : list.split("\\s+", -1)) {
            String[] ends = range.split("-", -1);
            set.set(Integer.parseInt(ends[0], 16), Integer.parseInt(ends[ends.length - 1], 16) + 1);
        }
        return set::get;
    }
}
