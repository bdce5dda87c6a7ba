package io.millrace.requests.schema;

import io.millrace.common.net.ClientText;
import io.millrace.errors.RequestError;
import io.millrace.protocol.Bytes;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.util.List;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** The conversion of payloads to JSON for display, with limits on the work and output of one request. */
public final class PayloadDecoder {
    static final int PAYLOADS_MAX = 50;

    /** The characters of JSON in a response. The payloads get equal shares. */
    static final int OUTPUT_LENGTH_MAX = 128 << 10;

    private static final int PROBLEM_LENGTH_MAX = 500;

    /** Keys or values of one schema, each without the id. A GUID takes precedence over the id. */
    public record Request(
            int schemaId,
            @Nullable String schemaGuid,
            @Nullable List<byte[]> payloadsBase64) {}

    /** One result for each payload, in order. */
    public record Response(int schemaId, List<Result> results) {}

    /** Either JSON or a problem. The JSON is text, so that a JavaScript client does not round its 64-bit numbers. */
    public record Result(
            @Nullable String json,
            boolean truncated,
            @Nullable String problem) {}

    private final List<byte[]> payloads;

    PayloadDecoder(@Nullable List<byte[]> payloads) {
        if (payloads == null
                || payloads.size() > PAYLOADS_MAX
                || payloads.stream().anyMatch(Objects::isNull)) {
            throw new RequestError.InvalidRequest(
                            "payloadsBase64", "must be a list of at most " + PAYLOADS_MAX + " base64 strings")
                    .asException();
        }
        this.payloads = payloads;
    }

    long sizeBytes() {
        return payloads.stream().mapToLong(payload -> payload.length).sum();
    }

    Response decode(int schemaId, ParsedSchema schema) {
        return new Response(
                schemaId,
                payloads.stream().map(payload -> decode(schema, payload)).toList());
    }

    private Result decode(ParsedSchema schema, byte[] payload) {
        try {
            String json = schema.toJson(Bytes.wrap(payload), Budget.forPayload(payload.length));
            int length = Math.min(json.length(), OUTPUT_LENGTH_MAX / payloads.size());
            int end = Character.isHighSurrogate(json.charAt(length - 1)) ? length - 1 : length;
            return new Result(json.substring(0, end), end < json.length(), null);
        } catch (SchemaException e) {
            return new Result(null, false, ClientText.escape(String.valueOf(e.getMessage()), PROBLEM_LENGTH_MAX));
        }
    }
}
