package io.millrace.broker.listener;

import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.regex.Pattern;

/** The accepted differences from another server. {@code kafka-differences.txt} describes the format. */
public final class AllowList {
    private final Map<String, Pattern> rules = new LinkedHashMap<>();
    private final Set<String> unused = new LinkedHashSet<>();

    /** Reads the section of one test class, and the section {@code [All]}. */
    public AllowList(String text, String section) {
        String current = "";
        boolean hasReason = false;
        for (String line : text.lines().toList()) {
            if (line.startsWith("[")) {
                current = line.substring(1, line.length() - 1);
            }
            if (line.isBlank() || line.startsWith("[") || line.startsWith("#")) {
                hasReason = line.startsWith("#");
            } else if (!hasReason) {
                throw new IllegalArgumentException("No comment gives the reason for the difference " + line);
            } else if (current.equals(section) || current.equals("All")) {
                rules.put(line, Pattern.compile(Pattern.quote(line).replace("*", "\\E.*\\Q"), Pattern.DOTALL));
                if (current.equals(section)) {
                    unused.add(line);
                }
            }
        }
    }

    public boolean allows(String difference) {
        List<String> matching = rules.keySet().stream()
                .filter(rule -> rules.get(rule).matcher(difference).matches())
                .toList();
        matching.forEach(unused::remove);
        return !matching.isEmpty();
    }

    /** Returns the rules of the class's own section that have not matched. */
    public Set<String> unused() {
        return unused;
    }
}
