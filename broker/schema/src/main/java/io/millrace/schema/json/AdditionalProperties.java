package io.millrace.schema.json;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.node.BooleanNode;
import com.networknt.schema.ExecutionContext;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaContext;
import com.networknt.schema.SchemaLocation;
import com.networknt.schema.keyword.AbstractKeywordValidator;
import com.networknt.schema.keyword.Keyword;
import com.networknt.schema.path.NodePath;
import com.networknt.schema.regex.RegularExpression;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** The keyword {@code additionalProperties}. networknt's own accepts every property whose name starts with "#". */
final class AdditionalProperties extends AbstractKeywordValidator {
    private final Schema schema;
    private final JsonNode declared;
    private final List<RegularExpression> patterns;

    AdditionalProperties(
            SchemaLocation location, Keyword keyword, JsonNode argument, Schema owner, SchemaContext context) {
        super(keyword, argument, location);
        schema = context.newSchema(location, argument, owner);
        declared = owner.getSchemaNode().path("properties");
        patterns = owner.getSchemaNode()
                .path("patternProperties")
                .propertyStream()
                .map(entry -> RegularExpression.compile(entry.getKey(), context))
                .toList();
    }

    @Override
    public void validate(ExecutionContext context, JsonNode value, JsonNode root, NodePath at) {
        Set<String> evaluated = new HashSet<>();
        for (Map.Entry<String, JsonNode> property : value.properties()) {
            String name = property.getKey();
            if (declared.has(name) || patterns.stream().anyMatch(pattern -> pattern.matches(name))) {
                continue;
            }
            if (getSchemaNode().equals(BooleanNode.FALSE)) {
                Evaluation.current().violation = () -> at.append(name) + ": the schema allows no additional properties";
                context.getErrors().add(MeteredValidator.FAILED);
                return;
            }
            Evaluation.current().budget.spend(30);
            schema.validate(context, property.getValue(), root, at.append(name));
            if (!context.getErrors().isEmpty()) {
                return;
            }
            evaluated.add(name);
        }
        if (!evaluated.isEmpty() && hasUnevaluatedPropertiesInEvaluationPath(context)) {
            putAnnotation(context, annotation -> annotation.instanceLocation(at).value(evaluated));
        }
    }
}
