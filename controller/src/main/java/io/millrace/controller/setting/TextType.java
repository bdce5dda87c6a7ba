package io.millrace.controller.setting;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * A type whose values are plain text without units, as in Kafka. State machines parse stored values again when they
 * replay their logs, so a change to what a type accepts needs a feature level
 * (docs/dev/controller.md#feature-levels).
 *
 * @param parser returns empty for a value that is not as {@code expected}
 */
public record TextType<T>(
        SettingType.Kind kind, String expected, Function<String, Optional<T>> parser, Function<T, String> formatter)
        implements SettingType<T> {
    public static final String UNLIMITED = "unlimited";
    public static final String OFF = "off";

    /** Possessive, because backtracking would take quadratic time on a long value. */
    static final Pattern DECIMAL = Pattern.compile("([0-9]*+\\.)?[0-9]++([eE]-?[0-9]++)?");

    public static final TextType<String> TEXT = of(Kind.STRING, "text", Optional::of);

    public static final TextType<Boolean> BOOLEAN =
            oneOf("true", "false").map(Kind.BOOLEAN, Boolean::valueOf).rewriting(text -> text.toLowerCase(Locale.ROOT));

    public static final TextType<Double> RATIO = of(
            Kind.DOUBLE,
            "a number from 0 to 1",
            text -> Optional.of(text)
                    .filter(DECIMAL.asMatchPredicate())
                    .map(Double::valueOf)
                    .filter(ratio -> ratio <= 1));

    /** A number that is not negative, or no limit, which Kafka writes as -1 or as the largest long. */
    public static final TextType<Long> LIMIT = new TextType<>(
            Kind.LONG,
            "a number that is not negative, -1 or unlimited",
            text -> Optional.of(parseLimit(text)),
            limit -> limit == Long.MAX_VALUE ? UNLIMITED : limit.toString());

    /** Returns a type whose canonical form is the value's {@code toString()}. */
    public static <T> TextType<T> of(Kind kind, String expected, Function<String, Optional<T>> parser) {
        return new TextType<>(kind, expected, parser, Object::toString);
    }

    public static TextType<Integer> ints(int min, int max) {
        return longs(min, max).map(Kind.INT, Long::intValue);
    }

    public static TextType<Long> longs(long min, long max) {
        return of(Kind.LONG, "a number from " + min + " to " + max, text -> parseLong(text, min, max));
    }

    /** Like {@link #longs}, but without a sign. */
    public static TextType<Long> wholeNumbers(long min, long max) {
        return of(
                max <= Integer.MAX_VALUE ? Kind.INT : Kind.LONG,
                "a whole number from " + min + " to " + max,
                text -> text.matches("[0-9]{1,18}") ? parseLong(text, min, max) : Optional.empty());
    }

    public static TextType<String> oneOf(String... choices) {
        List<String> names = List.of(choices);
        int last = names.size() - 1;
        String expected = String.join(", ", names.subList(0, last)) + " or " + names.get(last);
        return of(Kind.STRING, expected, text -> Optional.of(text).filter(names::contains));
    }

    /** A comma-separated list, which may be empty. The value is sorted and has no duplicates. */
    public static TextType<List<String>> listOf(String description, String elementPattern) {
        Predicate<String> isValid = Pattern.compile(elementPattern).asMatchPredicate();
        Function<String, Optional<List<String>>> parser = text -> {
            Stream<String> parts = text.isEmpty() ? Stream.empty() : Arrays.stream(text.split(",", -1));
            List<String> elements = parts.map(String::strip).distinct().sorted().toList();
            return elements.stream().allMatch(isValid) ? Optional.of(elements) : Optional.empty();
        };
        return new TextType<>(
                Kind.LIST, "a comma-separated list of " + description, parser, list -> String.join(",", list));
    }

    /** Returns the distinct elements of a comma-separated list, in order. The set can be modified. */
    public static Set<String> elements(String list) {
        return Arrays.stream(list.split(","))
                .map(String::strip)
                .filter(element -> !element.isEmpty())
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    /** Converts each valid value. The function may refuse one with an {@link IllegalArgumentException}. */
    public <R> TextType<R> map(Kind resultKind, Function<T, R> function) {
        return of(resultKind, expected, text -> parser.apply(text).map(function));
    }

    /** Also accepts {@link #OFF}, whose value is empty. */
    public TextType<Optional<T>> orOff() {
        return new TextType<>(
                Kind.STRING,
                expected + ", or off",
                text -> Optional.of(text.equals(OFF) ? Optional.empty() : Optional.of(parse(text))),
                value -> value.map(formatter).orElse(OFF));
    }

    /** Accepts other spellings, by rewriting the text before it is parsed. */
    public TextType<T> rewriting(UnaryOperator<String> rewrite) {
        return new TextType<>(kind, expected, text -> Optional.of(parse(rewrite.apply(text))), formatter);
    }

    @Override
    public T parse(String text) {
        return parser.apply(text)
                .orElseThrow(() -> new IllegalArgumentException("must be " + expected + ", not " + text));
    }

    @Override
    public String format(T value) {
        return formatter.apply(value);
    }

    private static Optional<Long> parseLong(String text, long min, long max) {
        try {
            return Optional.of(Long.parseLong(text)).filter(number -> number >= min && number <= max);
        } catch (NumberFormatException e) {
            return Optional.empty();
        }
    }

    private static long parseLimit(String text) {
        try {
            return text.equals(UNLIMITED) || text.equals("-1")
                    ? Long.MAX_VALUE
                    : longs(0, Long.MAX_VALUE).parse(text);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(e.getMessage() + "; use -1 or unlimited for no limit", e);
        }
    }
}
