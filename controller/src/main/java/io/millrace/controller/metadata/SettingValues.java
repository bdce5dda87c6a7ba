package io.millrace.controller.metadata;

import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import java.util.function.Predicate;
import java.util.function.UnaryOperator;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The values that a topic setting accepts.
 *
 * @param type the type that Kafka's DescribeConfigs reports
 * @param normalizer returns the canonical form of a value, or throws an {@link IllegalArgumentException} whose message
 *     can follow the setting's name
 */
record SettingValues(TopicSetting.Type type, UnaryOperator<String> normalizer) {
    static final String UNLIMITED = "unlimited";
    static final String OFF = "off";

    /** Possessive, because backtracking would take quadratic time on a long value. */
    static final Pattern DECIMAL = Pattern.compile("([0-9]*+\\.)?[0-9]++([eE]-?[0-9]++)?");

    static final SettingValues BOOLEAN = new SettingValues(
            TopicSetting.Type.BOOLEAN, text -> choose(text.toLowerCase(Locale.ROOT), List.of("true", "false")));

    static final SettingValues RATIO = new SettingValues(TopicSetting.Type.DOUBLE, text -> {
        double ratio = DECIMAL.matcher(text).matches() ? Double.parseDouble(text) : -1;
        if (ratio < 0 || ratio > 1) {
            throw invalid("a number from 0 to 1", text);
        }
        return Double.toString(ratio);
    });

    /** A number that is not negative, or no limit, which Kafka writes as -1 or as the largest long. */
    static final SettingValues LIMIT = new SettingValues(TopicSetting.Type.LONG, text -> {
        try {
            long limit = text.equals(UNLIMITED) || text.equals("-1") ? Long.MAX_VALUE : parse(text, 0, Long.MAX_VALUE);
            return limit == Long.MAX_VALUE ? UNLIMITED : Long.toString(limit);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(e.getMessage() + "; use -1 or unlimited for no limit", e);
        }
    });

    static SettingValues ints(int min, int max) {
        return new SettingValues(TopicSetting.Type.INT, text -> Long.toString(parse(text, min, max)));
    }

    static SettingValues longs(long min, long max) {
        return new SettingValues(TopicSetting.Type.LONG, text -> Long.toString(parse(text, min, max)));
    }

    static SettingValues oneOf(String... names) {
        return new SettingValues(TopicSetting.Type.STRING, text -> choose(text, List.of(names)));
    }

    /** A comma-separated list, which may be empty. The canonical form is sorted and has no duplicates. */
    static SettingValues listOf(String description, String elementPattern) {
        Predicate<String> isValid = Pattern.compile(elementPattern).asMatchPredicate();
        return new SettingValues(TopicSetting.Type.LIST, text -> {
            List<String> elements = text.isEmpty()
                    ? List.of()
                    : Arrays.stream(text.split(",", -1)).map(String::strip).toList();
            if (!elements.stream().allMatch(isValid)) {
                throw invalid("a comma-separated list of " + description, text);
            }
            return elements.stream().distinct().sorted().collect(Collectors.joining(","));
        });
    }

    /** Returns the distinct elements of a comma-separated list, in order. The set can be modified. */
    static Set<String> elements(String list) {
        return Arrays.stream(list.split(","))
                .map(String::strip)
                .filter(element -> !element.isEmpty())
                .collect(Collectors.toCollection(LinkedHashSet::new));
    }

    /** Also accepts {@link #OFF}. */
    SettingValues orOff() {
        return new SettingValues(TopicSetting.Type.STRING, text -> text.equals(OFF) ? OFF : normalizer.apply(text));
    }

    /** Accepts another name for a value. */
    SettingValues withAlias(String alias, String value) {
        return new SettingValues(type, text -> normalizer.apply(text.equals(alias) ? value : text));
    }

    /** Refuses a value that is valid in Kafka. */
    SettingValues refusing(String value, String reason) {
        return new SettingValues(type, text -> {
            String canonical = normalizer.apply(text);
            if (canonical.equals(value)) {
                throw new IllegalArgumentException("cannot be " + value + ": " + reason);
            }
            return canonical;
        });
    }

    private static String choose(String text, List<String> names) {
        if (!names.contains(text)) {
            int last = names.size() - 1;
            throw invalid(String.join(", ", names.subList(0, last)) + " or " + names.get(last), text);
        }
        return text;
    }

    private static long parse(String text, long min, long max) {
        long number;
        try {
            number = Long.parseLong(text);
        } catch (NumberFormatException e) {
            throw notInRange(text, min, max);
        }
        if (number < min || number > max) {
            throw notInRange(text, min, max);
        }
        return number;
    }

    private static IllegalArgumentException notInRange(String text, long min, long max) {
        return invalid("a number from " + min + " to " + max, text);
    }

    private static IllegalArgumentException invalid(String expected, String text) {
        return new IllegalArgumentException("must be " + expected + ", not " + text);
    }
}
