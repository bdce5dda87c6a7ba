package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BooleanNode;
import com.networknt.schema.AbstractJsonValidator;
import com.networknt.schema.ExecutionContext;
import com.networknt.schema.JsonNodePath;
import com.networknt.schema.JsonSchema;
import com.networknt.schema.Keyword;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.ValidationMessage;
import com.networknt.schema.regex.RegularExpression;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The keyword {@code additionalProperties}. networknt's own accepts every property whose name starts with "#". */
final class AdditionalProperties extends AbstractJsonValidator {
    private final JsonSchema schema;
    private final JsonNode declared;
    private final List<RegularExpression> patterns;

    AdditionalProperties(
            SchemaLocation location, JsonNodePath path, Keyword keyword, JsonNode argument, JsonSchema owner) {
        super(location, path, keyword, argument);
        schema = owner.getValidationContext().newSchema(location, path, argument, owner);
        declared = owner.getSchemaNode().path("properties");
        patterns = owner.getSchemaNode()
                .path("patternProperties")
                .propertyStream()
                .map(entry -> RegularExpression.compile(entry.getKey(), owner.getValidationContext()))
                .toList();
    }

    @Override
    public Set<ValidationMessage> validate(ExecutionContext context, JsonNode value, JsonNode root, JsonNodePath at) {
        Set<String> evaluated = new HashSet<>();
        for (Map.Entry<String, JsonNode> property : value.properties()) {
            String name = property.getKey();
            if (declared.has(name) || patterns.stream().anyMatch(pattern -> pattern.matches(name))) {
                continue;
            }
            if (getSchemaNode().equals(BooleanNode.FALSE)) {
                Evaluation.current().violation = () -> at.append(name) + ": the schema allows no additional properties";
                return MeteredValidator.FAILED;
            }
            Evaluation.current().budget.spend(30);
            if (!schema.validate(context, property.getValue(), root, at.append(name))
                    .isEmpty()) {
                return MeteredValidator.FAILED;
            }
            evaluated.add(name);
        }
        if (!evaluated.isEmpty()) {
            putAnnotation(context, annotation -> annotation.instanceLocation(at).value(evaluated));
        }
        return Set.of();
    }
}
