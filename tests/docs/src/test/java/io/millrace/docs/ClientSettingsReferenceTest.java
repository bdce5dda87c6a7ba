package io.millrace.docs;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.CallOptions;
import io.millrace.client.common.RetryPolicy;
import io.millrace.client.common.TlsSettings;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.consumer.GroupSettings;
import io.millrace.client.consumer.WorkerSettings;
import io.millrace.client.eventbus.EventBus;
import io.millrace.client.producer.ProducerSettings;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.client.queue.QueueSettings;
import java.io.IOException;
import java.lang.reflect.Field;
import java.lang.reflect.InvocationTargetException;
import java.lang.reflect.Method;
import java.lang.reflect.RecordComponent;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Objects;
import java.util.function.LongFunction;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;

/**
 * Generates {@code client-settings.md}. The meaning of a setting comes from its Javadoc. For the records, the default
 * comes from the default instance, and the range from the values that the constructor accepts.
 */
class ClientSettingsReferenceTest {
    private static final String SOURCES = "client/src/main/java/";
    private static final String REQUIRED = "required";
    private static final List<Record> DEFAULTS = List.of(
            RetryPolicy.DEFAULT,
            CallOptions.DEFAULT,
            TlsSettings.systemTrust(),
            ProducerSettings.DEFAULT,
            TransactionSettings.DEFAULT,
            ConsumerSettings.DEFAULT,
            GroupSettings.of(REQUIRED),
            WorkerSettings.DEFAULT,
            FetchOptions.DEFAULT,
            QueueSettings.DEFAULT);

    private static final Pattern BUILDER_METHOD =
            Pattern.compile("(?s)/\\*\\*((?:(?!\\*/).)*+)\\*/\\s*public (?:<\\w+> )?Builder (\\w+)\\(([^)]*)\\)");
    private static final Pattern PARAMETER = Pattern.compile("(?s)@param (\\w+) (.*?)(?=\n@|\\z)");

    private static final String INTRODUCTION = """
            # Client settings

            These are the settings of the [Java client](../guides/java-client.md).
            [Batch and tune](../guides/batching.md) explains those that affect speed.

            The client and the event bus have builders. All other settings are immutable records, and most have a
            `DEFAULT` and `with` methods, as in `ProducerSettings.DEFAULT.withLinger(Duration.ofMillis(5))`. A value out
            of range causes an `IllegalArgumentException`. The listed range applies while the other settings of the
            record have their defaults.

            """;

    @Test
    void pageMatchesTheClient() throws Exception {
        StringBuilder page = new StringBuilder(INTRODUCTION);
        appendBuilder(page, MillraceClient.builder());
        for (Record defaults : DEFAULTS) {
            appendRecord(page, defaults);
        }
        try (MillraceClient unconnected = MillraceClient.builder().build()) {
            appendBuilder(page, EventBus.builder(unconnected, "service"));
        }
        String content = page.toString().replace("\n\n\n", "\n\n"); // after a method without parameters
        ReferencePage.verify("client-settings.md", "the client's settings classes", content);
    }

    @Test
    void everyPublicSettingsClassIsListed() throws IOException {
        try (Stream<Path> files = Files.walk(ReferencePage.ROOT.resolve(SOURCES))) {
            assertThat(files.filter(file -> !file.toString().contains("/internal/"))
                            .map(file -> String.valueOf(file.getFileName()))
                            .filter(name -> name.matches(".*(Settings|Options|Policy)[.]java")))
                    .containsExactlyInAnyOrderElementsOf(DEFAULTS.stream()
                            .map(defaults -> defaults.getClass().getSimpleName() + ".java")
                            .toList());
        }
    }

    private static void appendBuilder(StringBuilder page, Object builder) throws Exception {
        Class<?> type = builder.getClass();
        page.append("## " + type.getNestHost().getSimpleName() + ".Builder\n\n");
        List<MatchResult> methods =
                BUILDER_METHOD.matcher(source(type.getNestHost())).results().toList();
        assertThat(methods.stream().map(method -> method.group(2)))
                .as("the methods of %s that have Javadoc", type)
                .containsExactlyInAnyOrderElementsOf(Stream.of(type.getMethods())
                        .filter(method -> method.getReturnType() == type)
                        .map(Method::getName)
                        .toList());
        for (MatchResult method : methods) {
            String comment = plain(method.group(1));
            page.append("### `" + method.group(2) + "(" + method.group(3) + ")`\n\n")
                    .append(ReferencePage.markdown(comment.split("\n@", 2)[0]));
            parameters(comment).forEach((name, text) -> page.append(item("`" + name + "`: " + text)));
            for (Field field : type.getDeclaredFields()) {
                field.setAccessible(true);
                if (field.getName().equals(method.group(2)) && field.get(builder) instanceof Duration byDefault) {
                    assertThat(comment.replaceAll("\\s+", " ")).contains("default is " + byDefault.toSeconds() + " s");
                }
            }
            page.append('\n');
        }
    }

    private static void appendRecord(StringBuilder page, Record defaults) throws Exception {
        Class<?> type = defaults.getClass();
        String source = source(type);
        String comment = plain(source.substring(source.indexOf("/**") + 3, source.indexOf("*/")));
        page.append("## " + type.getSimpleName() + "\n\n")
                .append(ReferencePage.markdown(comment.split("\n@", 2)[0].replaceAll("\\s+Immutable[.]", "")));
        Map<String, String> texts = parameters(comment);
        for (RecordComponent setting : type.getRecordComponents()) {
            String name = setting.getName();
            String[] text = Objects.requireNonNull(texts.get(name), () -> type + " has no @param " + name)
                    .split("[.]? Default: ", 2);
            Object value = setting.getAccessor().invoke(defaults);
            // A nested record has no short form, so its Javadoc names the constant.
            String byDefault = value instanceof Record ? text[1] : format(name, value);
            String meaning = text[0].substring(0, 1).toUpperCase(Locale.ROOT) + text[0].substring(1) + ".";
            page.append("### `" + name + "`\n\n")
                    .append(ReferencePage.markdown(meaning))
                    .append(item("Values: " + values(defaults, setting)))
                    .append(item("Default: " + byDefault))
                    .append('\n');
        }
    }

    private static String values(Record defaults, RecordComponent setting) throws ReflectiveOperationException {
        Class<?> type = setting.getType();
        Object byDefault = setting.getAccessor().invoke(defaults);
        if (type.isEnum()) {
            return Stream.of(type.getEnumConstants())
                    .map(constant -> "`" + constant + "`")
                    .collect(Collectors.joining(", "));
        } else if (byDefault instanceof Integer number) {
            return "`int`, " + range(defaults, setting, number, Integer.MAX_VALUE, Math::toIntExact);
        } else if (byDefault instanceof Duration time) {
            return "`Duration`, " + range(defaults, setting, time.toNanos(), Long.MAX_VALUE / 4, Duration::ofNanos);
        }
        return "`" + type.getSimpleName() + "`";
    }

    private static String range(Record defaults, RecordComponent setting, long start, long limit, LongFunction<?> value)
            throws ReflectiveOperationException {
        long min = lastAccepted(defaults, setting, start, -limit, value);
        long max = lastAccepted(defaults, setting, start, limit, value);
        String from = format(setting.getName(), value.apply(min));
        String to = format(setting.getName(), value.apply(max));
        return max == limit ? "at least " + from : "from " + from + " to " + to;
    }

    /** Searches from an accepted value towards a limit, by bisection. */
    private static long lastAccepted(
            Record defaults, RecordComponent setting, long start, long limit, LongFunction<?> value)
            throws ReflectiveOperationException {
        long accepted = start;
        long rejected = limit + Long.signum(limit);
        while (Math.abs(rejected - accepted) > 1) {
            long middle = accepted + (rejected - accepted) / 2;
            if (accepts(defaults, setting, value.apply(middle))) {
                accepted = middle;
            } else {
                rejected = middle;
            }
        }
        return accepted;
    }

    private static boolean accepts(Record defaults, RecordComponent setting, Object value)
            throws ReflectiveOperationException {
        RecordComponent[] all = defaults.getClass().getRecordComponents();
        Class<?>[] types = new Class<?>[all.length];
        Object[] arguments = new Object[all.length];
        for (int i = 0; i < all.length; i++) {
            types[i] = all[i].getType();
            boolean isChanged = all[i].getName().equals(setting.getName());
            arguments[i] = isChanged ? value : all[i].getAccessor().invoke(defaults);
        }
        try {
            var _ = defaults.getClass().getConstructor(types).newInstance(arguments);
            return true;
        } catch (InvocationTargetException e) {
            assertThat(e).hasCauseInstanceOf(IllegalArgumentException.class);
            return false;
        }
    }

    /** Formats a value with the largest unit that divides it. A number is a size if its name says so. */
    private static String format(String name, @Nullable Object value) {
        if (value instanceof Duration time) {
            return withUnit(time.toNanos(), List.of("ns", "ms", "s", "min", "h"), List.of(1_000_000, 1_000, 60, 60));
        } else if (value instanceof Integer number) {
            return name.toLowerCase(Locale.ROOT).contains("bytes")
                    ? withUnit(number, List.of(number == 1 ? "byte" : "bytes", "KiB", "MiB"), List.of(1024, 1024))
                    : String.format(Locale.ROOT, "%,d", number);
        } else if (REQUIRED.equals(value)) {
            return "none; the setting is required";
        }
        return value == null ? "none" : "".equals(value) ? "empty" : "`" + value + "`";
    }

    private static String withUnit(long value, List<String> units, List<Integer> factors) {
        long amount = value;
        int unit = 0;
        while (amount != 0 && unit < factors.size() && amount % factors.get(unit) == 0) {
            amount /= factors.get(unit++);
        }
        return amount == 0 ? "0" : String.format(Locale.ROOT, "%,d %s", amount, units.get(unit));
    }

    private static String item(String text) {
        return ReferencePage.markdown("- " + text).stripTrailing() + "\n";
    }

    private static Map<String, String> parameters(String comment) {
        Map<String, String> texts = new LinkedHashMap<>();
        PARAMETER
                .matcher(comment)
                .results()
                .forEach(tag -> texts.put(tag.group(1), tag.group(2).strip().replaceAll("\\s+", " ")));
        return texts;
    }

    /** Converts the body of a Javadoc comment to Markdown, and leaves its block tags in place. */
    private static String plain(String javadoc) {
        return javadoc.replaceAll("(?m)^ *\\* ?", "")
                .replace("<p>", "")
                .replaceAll("\\{@link\\s+(?:[a-z]+[.])*#?([^}#]*)}", "`$1`")
                .replaceAll("\\{@link\\s+(?:[a-z]+[.])*([^}#]*)#([^}]*)}", "`$1.$2`")
                .replaceAll("\\{@code\\s+([^}]*)}", "`$1`")
                .strip();
    }

    private static String source(Class<?> type) throws IOException {
        return ReferencePage.read(SOURCES + type.getName().replace('.', '/') + ".java");
    }
}
