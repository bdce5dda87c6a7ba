package io.millrace.schema.protobuf;

import static io.millrace.schema.protobuf.ProtoFixtures.LEGACY;
import static io.millrace.schema.protobuf.ProtoFixtures.ORDER;
import static io.millrace.schema.protobuf.ProtoFixtures.base64;
import static io.millrace.schema.protobuf.ProtoFixtures.compiled;
import static io.millrace.schema.protobuf.ProtoFixtures.parse;
import static io.millrace.schema.protobuf.ProtoFixtures.toJson;
import static io.millrace.schema.protobuf.ProtoFixtures.validate;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import com.code_intelligence.jazzer.junit.FuzzTest;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.io.IOException;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.params.provider.MethodSource;

/** Fuzz targets for Protobuf schemas and payloads. Any input must be accepted or fail with a SchemaException. */
@Tag("slow")
class ProtobufFuzzTest {
    private static final ObjectMapper JSON = new ObjectMapper();

    static Stream<byte[]> schemaText() {
        return Stream.of("order", "legacy").map(name -> ProtoFixtures.text(name).getBytes(UTF_8));
    }

    @MethodSource
    @FuzzTest(maxDuration = "30s")
    void schemaText(byte[] data) {
        checkSchema(new String(data, UTF_8));
    }

    static Stream<byte[]> schemaDescriptor() throws IOException {
        return Stream.of(compiled("order").toByteArray(), compiled("legacy").toByteArray());
    }

    @MethodSource
    @FuzzTest(maxDuration = "30s")
    void schemaDescriptor(byte[] data) {
        checkSchema(base64(data));
    }

    static Stream<byte[]> payload() {
        return Stream.of(
                ORDER.fromJson("{\"parent\":{\"weights\":[1]},\"items_by_sku\":{\"a\":{\"id\":1}}}", ""),
                ORDER.fromJson("{\"data\":{\"a\":[1]},\"any\":[{\"@type\":\"/shop.v1.Known\"}]}", "Known"));
    }

    @MethodSource
    @FuzzTest(maxDuration = "30s")
    void payload(byte[] data) throws IOException {
        for (ProtobufSchema schema : List.of(ORDER, LEGACY)) {
            String json;
            try {
                json = toJson(schema, data);
            } catch (SchemaException e) {
                continue;
            }
            validate(schema, data);
            assertThat(JSON.readTree(json).isObject()).isTrue();
        }
    }

    private static void checkSchema(String text) {
        ProtobufSchema schema;
        try {
            schema = parse(text);
        } catch (SchemaException e) {
            return;
        }
        for (boolean normalize : List.of(false, true)) {
            String canonical = schema.canonicalText(normalize);
            ProtobufSchema copy = parse(canonical);
            assertThat(copy.canonicalText(normalize)).isEqualTo(canonical);
            assertThat(copy.problemsReading(schema, Budget.forCompatibility())).isEmpty();
        }
    }
}
