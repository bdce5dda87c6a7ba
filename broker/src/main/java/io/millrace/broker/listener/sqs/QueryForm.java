package io.millrace.broker.listener.sqs;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.ArrayNode;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;
import com.fasterxml.jackson.databind.node.TextNode;
import com.google.common.base.Splitter;
import com.google.common.base.Utf8;
import com.google.common.collect.Iterables;
import com.google.common.primitives.Ints;
import java.net.URLDecoder;
import java.util.Arrays;
import java.util.Collection;
import java.util.List;
import java.util.NavigableMap;
import java.util.Optional;
import java.util.SortedMap;
import java.util.TreeMap;

/**
 * The parameters of a request of the query protocol. The name of a parameter is its path in the request, such as
 * {@code SendMessageBatchRequestEntry.2.MessageAttribute.1.Value.DataType}. Unknown parameters are ignored, as in SQS.
 */
final class QueryForm {
    /** As many as {@link SqsJson} allows, where a parameter takes two tokens. */
    private static final int PARAMETERS_MAX = SqsJson.TOKENS_MAX / 2;

    private static final byte[] ACTION = "Action=".getBytes(ISO_8859_1);
    private static final Splitter PARAMETERS = Splitter.on('&').omitEmptyStrings();

    private final String action;
    private final NavigableMap<String, String> parameters = new TreeMap<>();

    /** @throws SqsException if the parameters are malformed, or too many */
    QueryForm(String action, String rawQuery, byte[] body) {
        this.action = action;
        int count = 0;
        for (String parameter :
                Iterables.concat(PARAMETERS.split(rawQuery), PARAMETERS.split(new String(body, ISO_8859_1)))) {
            if (++count > PARAMETERS_MAX) {
                throw SqsParameters.invalid("The request has more than " + PARAMETERS_MAX + " parameters.");
            }
            add(parameter);
        }
    }

    /** Returns the value of the parameter {@code Action}, without decoding or copying the other parameters. */
    static Optional<String> actionIn(byte[] form) {
        int start = 0;
        while (start < form.length) {
            int end = start;
            while (end < form.length && form[end] != '&') {
                end++;
            }
            int value = start + ACTION.length;
            if (value <= end && Arrays.equals(form, start, value, ACTION, 0, ACTION.length)) {
                return Optional.of(new String(form, value, Math.min(end - value, SqsJson.NAME_LENGTH_MAX), ISO_8859_1));
            }
            start = end + 1;
        }
        return Optional.empty();
    }

    private void add(String parameter) {
        int equals = parameter.indexOf('=');
        String rawName = equals < 0 ? parameter : parameter.substring(0, equals);
        SqsParameters.inRange("The length of a parameter's name", rawName.length(), 0, SqsJson.NAME_LENGTH_MAX);
        String name = decode(rawName, rawName);
        String value = equals < 0 ? "" : decode(name, parameter.substring(equals + 1));
        // A signature does not cover the order of the parameters in a URL, so that order must not matter.
        String earlier = parameters.put(name, value);
        if (earlier != null && !earlier.equals(value)) {
            throw SqsParameters.invalid("The parameter " + name + " occurs twice, with different values.");
        }
    }

    /** Decodes to bytes first, because the JDK would silently replace invalid UTF-8. */
    private static String decode(String name, String encoded) {
        byte[] bytes;
        try {
            bytes = URLDecoder.decode(encoded, ISO_8859_1).getBytes(ISO_8859_1);
        } catch (IllegalArgumentException _) {
            throw SqsParameters.invalid("The parameter " + name + " is not URL-encoded. Write a percent sign as %25.");
        }
        if (!Utf8.isWellFormed(bytes)) {
            throw SqsParameters.invalid("The parameter " + name + " is not valid UTF-8.");
        }
        return new String(bytes, UTF_8);
    }

    /** Returns the request as the JSON protocol has it, except that numbers are text. */
    ObjectNode toTree(Class<?> recordType) {
        return structure("", recordType);
    }

    private ObjectNode structure(String prefix, Class<?> recordType) {
        ObjectNode structure = JsonNodeFactory.instance.objectNode();
        SqsJson.membersOf(recordType).forEach((member, type) -> {
            if (type.isCollectionLikeType()) {
                structure.set(member, list(prefix + QueryNames.elementOf(action, member), type.getContentType()));
            } else if (type.isMapLikeType()) {
                structure.set(member, map(prefix, QueryNames.elementOf(action, member), type.getContentType()));
            } else if (parameters.containsKey(prefix + member)) {
                structure.set(member, value(prefix + member, type));
            }
        });
        return structure;
    }

    private ArrayNode list(String path, JavaType elementType) {
        ArrayNode list = JsonNodeFactory.instance.arrayNode();
        elementsOf(path).forEach(element -> list.add(value(element, elementType)));
        return list;
    }

    private ObjectNode map(String prefix, String elementName, JavaType valueType) {
        ObjectNode map = JsonNodeFactory.instance.objectNode();
        for (String element : elementsOf(prefix + elementName)) {
            String key = required(element + "." + QueryNames.keyOf(elementName));
            map.set(key, value(element + "." + QueryNames.VALUE, valueType));
        }
        return map;
    }

    private JsonNode value(String path, JavaType type) {
        return type.isRecordType() ? structure(path + ".", type.getRawClass()) : new TextNode(required(path));
    }

    private String required(String name) {
        String value = parameters.get(name);
        if (value == null) {
            throw SqsParameters.missing(name);
        }
        return value;
    }

    /**
     * Returns the paths of the elements of a list or map, in the order of their numbers. The numbers can have gaps. A
     * single element needs no number, and an empty value in its place stands for an empty list.
     */
    private Collection<String> elementsOf(String path) {
        SortedMap<Integer, String> numbered = new TreeMap<>();
        boolean hasUnnumbered = !parameters.getOrDefault(path, "").isEmpty();
        for (String name : parameters.subMap(path + ".", path + "/").keySet()) { // The slash follows the dot in ASCII.
            int dot = name.indexOf('.', path.length() + 1);
            String element = dot < 0 ? name : name.substring(0, dot);
            Integer number = Ints.tryParse(element.substring(path.length() + 1));
            if (number == null) {
                hasUnnumbered = true;
            } else if (!numbered.computeIfAbsent(number, _ -> element).equals(element)) {
                throw SqsParameters.invalid("Two elements of " + path + " have the number " + number + ".");
            }
        }
        if (hasUnnumbered && !numbered.isEmpty()) {
            throw SqsParameters.invalid("Only some elements of " + path + " have a number. Number all of them.");
        }
        return hasUnnumbered ? List.of(path) : numbered.values();
    }
}
