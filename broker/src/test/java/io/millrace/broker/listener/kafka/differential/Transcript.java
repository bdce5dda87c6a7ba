package io.millrace.broker.listener.kafka.differential;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ObjectNode;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.function.Predicate;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The normalized responses of one side. Normalization removes only what two Kafka clusters would not have in common:
 * generated ids, addresses, times, the order of arrays, and the wording of errors.
 */
final class Transcript {
    private static final Pattern IGNORED = Pattern.compile(".*[eE]rrorMessage");

    /** Generated ids, which are numbered in the order of their first appearance. */
    private static final Pattern ID = Pattern.compile("topicId|producerId|memberId|leader|clusterId");

    /** Fields for which only the presence of a value is compared. */
    private static final Pattern OPAQUE = Pattern.compile(
            "host|port|logDir|leaderEpoch|coordinatorEpoch|logAppendTimeMs|lastTimestamp|transactionStartTimeMs"
                    + "|logEndOffset|lastFetchTimestamp|lastCaughtUpTimestamp");

    private static final Set<String> NO_VALUE = Set.of("-1", "", "null", Side.NO_TOPIC_ID);

    /** The fields that identify an element of an array, by priority. */
    private static final List<String> KEYS = List.of(
            "partitionIndex",
            "partition",
            "partitionId",
            "index",
            "name",
            "topic",
            "topicName",
            "topicId",
            "groupId",
            "resourceName",
            "transactionalId",
            "user",
            "apiKey",
            "memberId",
            "baseOffset",
            "firstOffset",
            "offset",
            "key",
            "producerId");

    /** A field that differs. Its path is like {@code step: topics[a].errorCode}. */
    record Difference(String path, String kafka, String millrace) {}

    private final Map<String, JsonNode> steps = new LinkedHashMap<>();
    private final Map<String, String> aliases = new HashMap<>();
    private final String namePrefix;

    Transcript(String namePrefix) {
        this.namePrefix = namePrefix;
    }

    void add(String step, JsonNode response) {
        steps.put(unique(step, steps::containsKey), normalize("", response));
    }

    String alias(String id) {
        return aliases.computeIfAbsent(id, same -> "id" + aliases.size());
    }

    void alias(String id, String name) {
        aliases.put(id, name);
    }

    private JsonNode normalize(String field, JsonNode node) {
        ObjectNode result = Messages.JSON.createObjectNode();
        if (node.isObject()) {
            node.fieldNames().forEachRemaining(name -> {
                if (!IGNORED.matcher(name).matches()) {
                    result.set("." + name, normalize(name, node.get(name)));
                }
            });
            return result;
        } else if (node.isArray()) {
            List<JsonNode> elements = new ArrayList<>();
            node.forEach(element -> elements.add(normalize(field, element)));
            elements.sort(Comparator.comparing(JsonNode::toString));
            elements.forEach(element -> result.set(unique("[" + key(element) + "]", result::has), element));
            return result;
        }
        String text = node.asText();
        if (!NO_VALUE.contains(text) && ID.matcher(field).matches()) {
            text = alias(text);
        } else if (!NO_VALUE.contains(text) && OPAQUE.matcher(field).matches()) {
            text = "set";
        } else if (field.equals("metadata")) {
            text = aliases.getOrDefault(text, text); // franz-go commits its member id
        } else if (field.equals("sessionId") && !text.equals("0")) {
            text = alias("session " + text);
        }
        return result.textNode(text.replace(namePrefix, ""));
    }

    private static String key(JsonNode element) {
        return KEYS.stream()
                .map(name -> element.get("." + name))
                .filter(Objects::nonNull)
                .findFirst()
                .orElse(element)
                .asText();
    }

    private static String unique(String name, Predicate<String> taken) {
        String candidate = name;
        for (int i = 2; taken.test(candidate); i++) {
            candidate = name + "#" + i;
        }
        return candidate;
    }

    static List<Difference> compare(Transcript kafka, Transcript millrace) {
        List<Difference> found = new ArrayList<>();
        Stream.concat(kafka.steps.keySet().stream(), millrace.steps.keySet().stream())
                .distinct()
                .forEach(step -> compare(step + ": ", kafka.steps.get(step), millrace.steps.get(step), found));
        return found;
    }

    private static void compare(String path, JsonNode kafka, JsonNode millrace, List<Difference> found) {
        if (kafka instanceof ObjectNode && millrace instanceof ObjectNode) {
            Set<String> names = new LinkedHashSet<>();
            kafka.fieldNames().forEachRemaining(names::add);
            millrace.fieldNames().forEachRemaining(names::add);
            names.forEach(name -> compare(path + name, kafka.get(name), millrace.get(name), found));
        } else if (!Objects.equals(kafka, millrace)) {
            found.add(new Difference(path.replace(": .", ": "), show(kafka), show(millrace)));
        }
    }

    private static String show(JsonNode node) {
        return node == null ? "absent" : node.toString().replaceAll("\"\\.?", "");
    }
}
