package io.millrace.cluster.attack;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** The field values of one call's requests. {@code hostile-requests.txt} has the rules and their syntax. Immutable. */
final class RequestRules {
    private static final List<String> LINES = readLines();

    /** The templates by the end of a field's path. The first section has the highest priority. */
    private final List<Map<String, String>> sections;

    private RequestRules(List<Map<String, String>> sections) {
        this.sections = sections;
    }

    static RequestRules of(String call) {
        List<Map<String, String>> sections = new ArrayList<>();
        Map<String, String> section = new HashMap<>();
        for (String line : LINES) {
            if (line.startsWith("[")) {
                section = new HashMap<>();
                if (call.matches(line.substring(1, line.length() - 1))) {
                    sections.add(0, section);
                }
            } else {
                addRule(section, line);
            }
        }
        return new RequestRules(sections);
    }

    /** Returns a copy with further rules, such as {@code "topic = eve.t1"}, which override the others. */
    RequestRules with(String... rules) {
        Map<String, String> section = new HashMap<>();
        for (String rule : rules) {
            addRule(section, rule);
        }
        List<Map<String, String>> all = new ArrayList<>(sections);
        all.add(0, section);
        return new RequestRules(all);
    }

    /** Returns the template for a path such as {@code topics.partitions.index}. */
    Optional<String> template(String path) {
        return sections.stream()
                .flatMap(section -> find(section, path).stream())
                .findFirst();
    }

    /** Returns the calls that must come before this one. */
    List<String> prerequisites() {
        return template("after").map(calls -> List.of(calls.split(", ", -1))).orElse(List.of());
    }

    /** Returns the value of the longest key with which a dotted path ends. */
    static <V> Optional<V> find(Map<String, V> byEndOfPath, String path) {
        V value = byEndOfPath.get(path);
        int dot = path.indexOf('.');
        return value != null || dot < 0 ? Optional.ofNullable(value) : find(byEndOfPath, path.substring(dot + 1));
    }

    private static void addRule(Map<String, String> section, String rule) {
        String[] namesAndTemplate = rule.split(" = ", 2);
        for (String name : namesAndTemplate[0].split(", ", -1)) {
            section.put(name, namesAndTemplate[1]);
        }
    }

    private static List<String> readLines() {
        try (InputStream in = Objects.requireNonNull(RequestRules.class.getResourceAsStream("hostile-requests.txt"))) {
            return new String(in.readAllBytes(), UTF_8)
                    .lines()
                    .filter(line -> !line.isEmpty() && !line.startsWith("#"))
                    .toList();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
