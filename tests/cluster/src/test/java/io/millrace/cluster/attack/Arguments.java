package io.millrace.cluster.attack;

import static java.nio.charset.StandardCharsets.UTF_8;

import java.util.HashMap;
import java.util.LinkedHashSet;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * The field values of one request, for any protocol. A {@link Call} walks its schema and asks for each field by its
 * path. The values follow from the rules, the shape and the session's variables. Not thread-safe.
 */
final class Arguments {
    /** A field that a {@link Shape} can enlarge: an array, or else text or bytes. */
    record Dimension(String path, boolean isArray, int sizeMax) {
        Shape enlarge(Shape shape, int size) {
            return isArray ? shape.withCount(path, size) : shape.withLength(path, size);
        }
    }

    private static final String DEFAULT_TEXT = "eve.{n}.{i}";
    private static final Pattern VARIABLE = Pattern.compile("\\{(?!i}|pad}|blank})(\\w+)}");

    /** @param template the value without its marker, in which only the index and the padding remain to be replaced */
    private record Rule(boolean isNever, boolean isOmitted, Optional<String> template, int count, int length) {}

    private final RequestRules rules;
    private final Shape shape;
    private final Map<String, Object> variables;
    private final Map<String, Rule> resolved = new HashMap<>();
    private final Set<Dimension> dimensions = new LinkedHashSet<>();
    private boolean omitsOptionalFields = true;

    Arguments(RequestRules rules, Shape shape, Map<String, Object> variables) {
        this.rules = rules;
        this.shape = shape;
        this.variables = variables;
    }

    /** Returns the fields that can be enlarged in the requests of a call. */
    static Set<Dimension> dimensionsOf(Call call) {
        Arguments all = new Arguments(RequestRules.of(call.name()), Shape.SMALLEST, Map.of());
        all.omitsOptionalFields = false;
        var _ = call.encode(all);
        return all.dimensions;
    }

    /** Returns whether no request has this field. */
    boolean isNever(String path) {
        return rule(path).isNever();
    }

    /** Returns whether this request lacks the field. */
    boolean isOmitted(String path) {
        return rule(path).isOmitted();
    }

    /** Returns the number of elements of an array. */
    int count(String path) {
        if (isOmitted(path)) {
            return 0;
        }
        note(path, true, Integer.MAX_VALUE);
        return rule(path).count();
    }

    /** Returns a number, flag or id as text, if a rule sets it. */
    Optional<String> scalar(String path, int index) {
        return rule(path)
                .template()
                .filter(template -> !isOmitted(path) && !template.isEmpty())
                .map(template -> withIndex(template, index));
    }

    /** @param lengthMax the greatest length that the protocol can encode */
    String text(String path, int index, int lengthMax) {
        note(path, false, lengthMax);
        Rule rule = rule(path);
        String text = withIndex(rule.template().orElseGet(() -> withVariables(DEFAULT_TEXT)), index);
        String place = text.contains("{blank}") ? "{blank}" : "{pad}";
        String marked = text.contains(place) ? text : text + place;
        int missing = Math.max(0, rule.length() - marked.length() + place.length());
        return marked.replace(place, (place.equals("{pad}") ? "x" : " ").repeat(missing));
    }

    byte[] bytes(String path, int index) {
        return text(path, index, Integer.MAX_VALUE).getBytes(UTF_8);
    }

    /** Returns the session's variable {@code batch}, or else a record batch whose only value is this field. */
    byte[] batch(String path, int index) {
        return variables.get("batch") instanceof byte[] batch ? batch : Batches.of(bytes(path, index));
    }

    /** Only {@link #dimensionsOf} needs them, and a request can have 200,000 fields. */
    private void note(String path, boolean isArray, int sizeMax) {
        if (!omitsOptionalFields) {
            dimensions.add(new Dimension(path, isArray, sizeMax));
        }
    }

    private String withIndex(String template, int index) {
        return template.replace("{i}", Integer.toString(shape.identical() ? 0 : index));
    }

    private String withVariables(String template) {
        return VARIABLE.matcher(template)
                .replaceAll(name -> Matcher.quoteReplacement(
                        variables.getOrDefault(name.group(1), "").toString()));
    }

    private Rule rule(String path) {
        return resolved.computeIfAbsent(path, this::resolve);
    }

    private Rule resolve(String path) {
        Optional<String> template = rules.template(path);
        boolean isNever = template.filter("-"::equals).isPresent();
        boolean isOptional = template.filter(text -> text.startsWith("?")).isPresent();
        return new Rule(
                isNever,
                isNever || (isOptional && omitsOptionalFields && !shape.enlarges(path)),
                template.filter(text -> !text.equals("?"))
                        .map(text -> withVariables(isOptional ? text.substring(1) : text)),
                shape.countOf(path),
                RequestRules.find(shape.lengths(), path).orElse(0));
    }
}
