package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JavaType;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import com.fasterxml.jackson.databind.introspect.BeanPropertyDefinition;
import com.google.common.collect.ImmutableMap;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * The JSON of requests and responses, which are records. The component {@code queueUrl} is the member {@code QueueUrl},
 * and other spellings need a {@code JsonProperty}. A {@code byte[]} is Base64.
 *
 * <p>In a request, an absent list or map is empty, and never contains null. Any other absent member is null. Unknown
 * members are ignored, as in SQS. A response omits its null members. The query protocol converts from and to
 * this JSON, so the same rules apply to it.
 */
final class SqsJson {
    /** The largest valid batch has about 2,000. */
    static final int TOKENS_MAX = 10_000;

    static final int NAME_LENGTH_MAX = 1_024;

    private static final StreamReadConstraints LIMITS = StreamReadConstraints.builder()
            .maxNestingDepth(16)
            .maxTokenCount(TOKENS_MAX)
            .maxNumberLength(64)
            .maxNameLength(NAME_LENGTH_MAX)
            .build();

    private static final ObjectMapper MAPPER = newMapper();

    private static final ClassValue<Map<String, JavaType>> MEMBERS = new ClassValue<>() {
        @Override
        protected Map<String, JavaType> computeValue(Class<?> type) {
            return MAPPER.getDeserializationConfig().introspect(MAPPER.constructType(type)).findProperties().stream()
                    .collect(ImmutableMap.toImmutableMap(
                            BeanPropertyDefinition::getName, BeanPropertyDefinition::getPrimaryType));
        }
    };

    private SqsJson() {}

    private static ObjectMapper newMapper() {
        ObjectMapper mapper = new ObjectMapper(JsonFactory.builder()
                        .disable(JsonFactory.Feature.CANONICALIZE_FIELD_NAMES) // Clients choose the names in maps.
                        .streamReadConstraints(LIMITS)
                        .build())
                .setPropertyNamingStrategy(PropertyNamingStrategies.UPPER_CAMEL_CASE)
                .setDefaultPropertyInclusion(JsonInclude.Value.construct(JsonInclude.Include.NON_NULL, null))
                .disable(DeserializationFeature.FAIL_ON_UNKNOWN_PROPERTIES)
                .enable(DeserializationFeature.FAIL_ON_TRAILING_TOKENS);
        for (Class<?> container : List.of(List.class, Map.class)) {
            mapper.configOverride(container).setSetterInfo(JsonSetter.Value.forValueNulls(Nulls.AS_EMPTY, Nulls.FAIL));
        }
        return mapper;
    }

    /**
     * Parses a request body.
     *
     * @throws SqsException if it is not valid JSON for this type
     */
    static <T> T read(byte[] body, Class<T> type) {
        try {
            T request = MAPPER.readValue(body, type);
            if (request == null) {
                throw SqsParameters.invalid("The request body must be a JSON object.");
            }
            return request;
        } catch (JsonMappingException e) {
            throw malformed(e);
        } catch (IOException e) {
            throw SqsParameters.invalid("The request body is not valid JSON: "
                    + (e instanceof JsonProcessingException json ? json.getOriginalMessage() : e.getMessage()));
        }
    }

    /** Like {@link #read(byte[], Class)}, for a request that is already a tree. */
    static <T> T read(JsonNode request, Class<T> type) {
        try {
            return MAPPER.treeToValue(request, type);
        } catch (JsonMappingException e) {
            throw malformed(e);
        } catch (JsonProcessingException e) {
            throw SqsParameters.invalid("The request is malformed: " + e.getOriginalMessage());
        }
    }

    private static SqsException malformed(JsonMappingException e) {
        String path = e.getPath().stream()
                .map(step -> Objects.requireNonNullElse(step.getFieldName(), String.valueOf(step.getIndex())))
                .collect(Collectors.joining("."));
        return SqsParameters.invalid(
                path.isEmpty()
                        ? "The request body must be one JSON object."
                        : "The parameter " + path + " is malformed, is too large, or has the wrong type.");
    }

    /**
     * Parses the value of a queue attribute that is a JSON object.
     *
     * @throws SqsException if it is not an object, or has other members
     */
    static JsonNode readPolicy(String attribute, String value, List<String> members) {
        String problem = "The " + attribute + " is invalid: it must be a JSON object with only the members "
                + String.join(" and ", members) + ".";
        JsonNode policy;
        try {
            policy = MAPPER.readTree(value.getBytes(StandardCharsets.UTF_8));
        } catch (IOException _) {
            throw SqsParameters.invalid(problem);
        }
        if (!policy.isObject() || !policy.propertyStream().allMatch(member -> members.contains(member.getKey()))) {
            throw SqsParameters.invalid(problem);
        }
        return policy;
    }

    /** Returns the names and types of the members of a request record. */
    static Map<String, JavaType> membersOf(Class<?> recordType) {
        return MEMBERS.get(recordType);
    }

    static JsonNode toTree(Object response) {
        return MAPPER.valueToTree(response);
    }

    static byte[] write(Object response) {
        try {
            return MAPPER.writeValueAsBytes(response);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(e); // A response is always plain data, so this is a bug.
        }
    }
}
