package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonSetter;
import com.fasterxml.jackson.annotation.Nulls;
import com.fasterxml.jackson.core.JsonFactory;
import com.fasterxml.jackson.core.JsonProcessingException;
import com.fasterxml.jackson.core.StreamReadConstraints;
import com.fasterxml.jackson.databind.DeserializationFeature;
import com.fasterxml.jackson.databind.JsonMappingException;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.databind.PropertyNamingStrategies;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.stream.Collectors;

/**
 * The JSON of requests and responses, which are records. The component {@code queueUrl} is the member {@code QueueUrl},
 * and other spellings need a {@code JsonProperty}. A {@code byte[]} is Base64.
 *
 * <p>In a request, an absent list or map is empty, and never contains null. Any other absent member is null. Unknown
 * members are ignored, as in SQS. A response omits its null members.
 */
final class SqsJson {
    private static final StreamReadConstraints LIMITS = StreamReadConstraints.builder()
            .maxNestingDepth(16)
            .maxTokenCount(10_000) // The largest valid batch has about 2,000.
            .maxNumberLength(64)
            .maxNameLength(1_024)
            .build();

    private static final ObjectMapper MAPPER = newMapper();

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
            String path = e.getPath().stream()
                    .map(step -> Objects.requireNonNullElse(step.getFieldName(), String.valueOf(step.getIndex())))
                    .collect(Collectors.joining("."));
            throw SqsParameters.invalid(
                    path.isEmpty()
                            ? "The request body must be one JSON object."
                            : "The parameter " + path + " is malformed, is too large, or has the wrong JSON type.");
        } catch (IOException e) {
            throw SqsParameters.invalid("The request body is not valid JSON: "
                    + (e instanceof JsonProcessingException json ? json.getOriginalMessage() : e.getMessage()));
        }
    }

    static byte[] write(Object response) {
        try {
            return MAPPER.writeValueAsBytes(response);
        } catch (JsonProcessingException e) {
            throw new IllegalStateException(e); // A response is always plain data, so this is a bug.
        }
    }
}
