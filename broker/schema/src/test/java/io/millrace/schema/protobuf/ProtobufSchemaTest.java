package io.millrace.schema.protobuf;

import static io.millrace.schema.protobuf.ProtoFixtures.LEGACY;
import static io.millrace.schema.protobuf.ProtoFixtures.ORDER;
import static io.millrace.schema.protobuf.ProtoFixtures.PROTO3;
import static io.millrace.schema.protobuf.ProtoFixtures.base64;
import static io.millrace.schema.protobuf.ProtoFixtures.compiled;
import static io.millrace.schema.protobuf.ProtoFixtures.parse;
import static io.millrace.schema.protobuf.ProtoFixtures.toJson;
import static io.millrace.schema.protobuf.ProtoFixtures.validate;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import com.google.protobuf.BytesValue;
import com.google.protobuf.DescriptorProtos.DescriptorProto;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import com.google.protobuf.DynamicMessage;
import com.google.protobuf.Message;
import io.millrace.protocol.Bytes;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.SchemaException;
import java.io.IOException;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ProtobufSchemaTest {
    @ParameterizedTest
    @CsvSource({"order", "legacy"})
    void textAndDescriptorAgreeWithProtoc(String name) throws IOException {
        ProtobufSchema fromText = parse(ProtoFixtures.text(name));
        ProtobufSchema fromDescriptor = parse(base64(compiled(name).toByteArray()));

        for (boolean normalize : List.of(false, true)) {
            String canonical = fromText.canonicalText(normalize);
            assertThat(fromDescriptor.canonicalText(normalize)).isEqualTo(canonical);
            assertThat(parse(canonical).canonicalText(normalize)).isEqualTo(canonical);
        }
        FileDescriptorProto ours = descriptor(fromText);
        assertThat(ours.getDependencyList()).hasSameElementsAs(compiled(name).getDependencyList());
        Symbols symbols = new Symbols().add(new Linker().linkSchema(ProtoFixtures.text(name)));
        assertThat(declarations(ours, symbols)).isEqualTo(declarations(compiled(name), symbols));
    }

    @Test
    void normalFormSortsFieldsButNotMessages() throws IOException {
        String text = PROTO3 + "package p; message B { A y = 2; /* c */ map<int32,.p.B> x=1; } message A {}";

        assertThat(parse(text).canonicalText(true)).isEqualTo("""
                syntax = "proto3";
                package p;

                message B {
                  map<int32, B> x = 1;
                  A y = 2;
                }

                message A {
                }
                """);
        assertThat(descriptor(parse(ORDER.canonicalText(true)))
                        .getMessageType(0)
                        .getNestedTypeList())
                .extracting(DescriptorProto::getName)
                .containsExactly("Item", "ItemsBySkuEntry", "StatesEntry", "Refund");
    }

    @Test
    void normalFormSortsOptions() {
        String text = PROTO3 + "import 'confluent/meta.proto'; message M { bool a = 1 [%s, %s,"
                + " (confluent.field_meta) = {params: [{key: '%s', value: ''}, {key: '%s', value: ''}]}]; }";

        assertThat(parse(text.formatted("(y) = 1", "(x) = 2", "scale", "precision"))
                        .canonicalText(true))
                .isEqualTo(parse(text.formatted("(x) = 2", "(y) = 1", "precision", "scale"))
                        .canonicalText(true));
    }

    @Test
    void headerSuppliesExactlyTheIndexes() {
        Bytes data = Bytes.wrap(hex("0801"));
        assertThat(ORDER.payload(Bytes.wrap(hex("040006 ff")), data)).isEqualTo(Bytes.wrap(hex("040006 0801")));
        assertRejected(() -> ORDER.payload(Bytes.wrap(hex("0400")), data), "lacks");
    }

    @Test
    void explicitMapEntryIsTheSameAsAMap() {
        String explicit = "message M { repeated .M.AEntry a = 1;"
                + " message AEntry { option map_entry = true; string key = 1; int32 value = 2; } }";
        assertThat(parse(PROTO3 + explicit).canonicalText(false))
                .isEqualTo(parse(PROTO3 + "message M { map<string, int32> a = 1; }")
                        .canonicalText(false));
    }

    @Test
    void importsAreBuiltInOrReferencesAndUndeclaredOptionsStayInTheText() throws IOException {
        String text = PROTO3 + """
                import "0.proto"; import "google/type/money.proto";
                import "confluent/meta.proto"; import "confluent/types/decimal.proto";
                import "confluent/type/variant.proto";
                message M {
                  shop.v1.Order a = 1 [(confluent.field_meta).tags = "PII", (undeclared).x = {y: 1}];
                  google.type.Money b = 2;
                  confluent.type.Decimal c = 3;
                  confluent.type.Variant d = 4;
                }""";
        ProtobufSchema schema = parse(text, ORDER.toBase64Descriptor());

        assertThat(schema.canonicalText(false))
                .contains("[(confluent.field_meta) = {tags: \"PII\"}, (undeclared).x = { y : 1 }]");
        var options = descriptor(schema).getMessageType(0).getField(0).getOptions();
        assertThat(options.getUninterpretedOptionList()).isEmpty();
        assertThat(options.getUnknownFields().asMap()).containsOnlyKeys(1088);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            edition = "2023";                                     | editions are not supported
            import "pom.xml";                                     | add a reference
            message M { optional group G = 1 {} }                 | groups are not supported
            message M { optional N n = 1; }                       | M.n: "N" is not defined
            message M { optional int32 n = 1; reserved 1; }       | M.n: the number is reserved
            message M { map<float, M> n = 1; }                    | a map key must be
            message M { option map_entry = true; }                | needs a key and a value
            syntax = "proto3"; enum E { A = 1; }                  | the first value must be 0
            message M { /*                                        | line 1: unexpected character
            message M {                                           | unexpected end of file
            garbage                                               | neither .proto text nor
            """)
    void invalidSchemaIsRejected(String text, String problem) {
        assertRejected(() -> parse(text), problem);
    }

    @Test
    void hostileSchemasAreBounded() {
        assertRejected(() -> parse("message M { /* } */".repeat(20_000)), "nesting");
        assertRejected(() -> parse("message M {" + "map<".repeat(100_000)), "nesting");
        assertRejected(() -> parse("option (a) = " + "{a:'}' b".repeat(50_000)), "nesting");
        assertRejected(() -> parse("option (a)" + ".(b)".repeat(10_000) + "=1;"), "option name");
        assertRejected(() -> parse("package " + "a.".repeat(100_000) + "a;"), "longer than");
        assertRejected(() -> parse("message M {}".repeat(3000)), "split the file");
        assertRejected(() -> parse(PROTO3 + "message M {" + "optional M m = 1;".repeat(10_000) + "}"), "not unique");
        assertRejected(() -> parse("option (a) = 1;".repeat(30_000)), "too complex");
        assertThat(parse("//x\n".repeat(50_000) + "option go_package = '" + "a\\n".repeat(50_000) + "';")
                        .canonicalText(false))
                .hasSizeGreaterThan(150_000);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            Order        | {"amount":0,"items_by_sku":{},"states":{},"weights":[]}
            Order        | {"amount":-1,"gift_note":"","items_by_sku":{},"states":{},"card":"/w==","weights":["NaN"]}
            Order        | {"amount":1,"items_by_sku":{"é\\n":{"id":0}},"states":{"4294967295":"LOST"},"weights":[0.1]}
            Order.Item   | {"id":18446744073709551615}
            shop.v1.Rule | {"max":0.0,"tags":["1e999999999"],"params":{"2e999999999":""}}
            Known        | {"at":"2020-01-02T03:04:05.600Z","took":"-1.5s","count":0,"any":[],"mask":"aB,c"}
            Known        | {"data":{"a":[null,1.5,"s",{"b":false}]},"any":[]}
            Known        | {"any":[{"@type":"t/shop.v1.Order.Item","id":1}]}
            Known        | {"any":[{"@type":"t/google.protobuf.Duration","value":"10s"}]}
            """)
    void jsonRoundTrips(String message, String json) {
        byte[] payload = ORDER.fromJson(json, message);
        validate(ORDER, payload);
        assertThat(toJson(ORDER, payload)).isEqualTo(json);
    }

    @Test
    void indexesSelectTheMessage() {
        assertThat(ORDER.fromJson("{\"amount\":1}", "")).isEqualTo(hex("00 0801"));
        assertThat(ORDER.fromJson("{\"cents\":-1}", "Order.Refund")).isEqualTo(hex("040006 0801"));
        assertThat(toJson(ORDER, hex("040006 0801"))).as("Python's indexes").isEqualTo("{\"cents\":-1}");
        assertThat(toJson(ORDER, hex("040002 0801"))).as("JavaScript's indexes").isEqualTo("{\"cents\":-1}");
    }

    @Test
    void repeatedOccurrencesFollowTheEncodingRules() {
        // Two amounts, a card, two parts of a parent, an unpacked weight and an unknown field.
        assertThat(toJson(ORDER, hex("00 0801 0802 3200 2a020807 2a021a00 150000803f 7801")))
                .startsWith("{\"amount\":2,")
                .contains("\"parent\":{\"amount\":7,\"gift_note\":\"\"")
                .doesNotContain("card")
                .endsWith("\"weights\":[1.0]}");
    }

    @ParameterizedTest
    @CsvSource({
        "'', malformed",
        "01, index -1",
        "0206, index 3",
        "00 0a00, shop.v1.Order.amount: the wire type",
        "00 1a01ff, gift_note: the string is not valid UTF-8",
        "00 1affffffff07, malformed",
        "00 2a05, malformed",
        "00 1203000000, malformed",
        "00 0801 00, malformed",
        "00 7c, end of a group"
    })
    void invalidPayloadIsRejected(String payload, String problem) {
        assertRejected(() -> validate(ORDER, hex(payload)), problem);
        assertRejected(() -> toJson(ORDER, hex(payload)), problem);
    }

    @Test
    void requiredFieldsAreChecked() {
        assertThat(toJson(LEGACY, hex("00 0801"))).isEqualTo("{\"id\":1,\"kinds\":[],\"children\":{}}");
        assertRejected(() -> validate(LEGACY, hex("00 1200")), "Legacy.id: the required field is missing");
        assertRejected(() -> LEGACY.fromJson("{}", ""), "required");
    }

    @Test
    void hostileValuesAreBounded() {
        ProtobufSchema tree = parse(PROTO3 + "message M { repeated M m = 1; int32 " + "n".repeat(200) + " = 2; }");
        ByteString nested = ByteString.copyFrom(hex("1001"));
        for (int i = 0; i < 100; i++) {
            nested = BytesValue.of(nested).toByteString();
        }
        byte[] deep = ByteString.copyFrom(hex("00")).concat(nested).toByteArray();

        assertRejected(() -> validate(tree, deep), "nesting");
        assertRejected(() -> validate(tree, hex("00" + "7b".repeat(100_000))), "nesting");
        assertRejected(() -> toJson(tree, hex("00" + "0a00".repeat(4000))), "too large");
        assertRejected(() -> toJson(ORDER, hex("00" + "4200".repeat(20_000))), "too large");
        assertRejected(() -> tree.fromJson("{\"m\":[".repeat(10_000), ""), "nesting");
        assertRejected(() -> tree.fromJson("{} {}", ""), "exactly one");
        assertRejected(() -> ORDER.fromJson("{\"id\":\"1e99999999\"}", "Order.Item"), "huge");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            int32 a = 1; M m = 2; bool c = 3;   | uint64 b = 1; M m = 2; bool d = 4;  |
            string a = 1; M b = 2;              | bytes a = 1; bytes b = 2;           |
            repeated string a = 1; int32 b = 2; | string a = 1; repeated int32 b = 2; |
            int32 a = 1;                        | enum E { A = 0; } optional E a = 1; |
            M a = 1;                            | oneof o { M a = 1; M b = 2; }       |
            oneof o { M a = 1; M b = 2; }       | oneof p { M a = 1; M b = 2; }       |
            map<bool, M> a = 1;                 | reserved 1; string a = 2;           |
            int32 a = 1;                        | sint32 a = 1;                       | M.a:.*FIELD_TYPE_CHANGED
            bytes a = 1;                        | M a = 1;                            | M.a:.*FIELD_TYPE_CHANGED
            map<bool, M> a = 1;                 | map<bool, bool> a = 1;              | M.AEntry.value:.*TYPE_CHANGED
            repeated int32 a = 1;               | int32 a = 1;                        | M.a:.*CARDINALITY_CHANGED
            int32 code = 1;                     | int32 old = 1; string code = 3;     |
            int32 a = 1; int32 b = 2;           | int32 b = 1; int32 a = 2;           |
            int32 a = 1;                        | int32 a = 2;                        |
            int32 a = 1; string b = 2;          | string b = 1;                       | M.b:.*FIELD_TYPE_CHANGED
            M a = 1; M b = 2;                   | oneof o { M a = 1; M b = 2; }       | M.b:.*MOVED_TO_ONEOF
            oneof o { M a = 1; } M b = 2;       | oneof o { M a = 1; M b = 2; }       | M.b:.*MOVED_TO_ONEOF
            oneof o { M a = 1; M b = 2; }       | oneof o { M a = 1; }                | M.b:.*ONEOF_FIELD_REMOVED
            message N {}                        | M a = 1;                            | M.N:.*MESSAGE_REMOVED
            """)
    void compatibilityOfFields(String writer, String reader, @Nullable String problem) {
        assertThat(problems(parse(PROTO3 + "message M {" + reader + "}"), parse(PROTO3 + "message M {" + writer + "}")))
                .matches(problem == null ? "" : problem + "\\)");
    }

    @Test
    void compatibilityCoversPackagesAndImportedTypes() {
        String text = "import '0.proto'; message M { optional N n = 1; }";
        ProtobufSchema optional = parse(text, "message N { optional bool a = 1; }");
        ProtobufSchema required = parse(text, "message N { required bool a = 1; }");

        assertThat(problems(required, optional)).contains("N.a", "REQUIRED_FIELD_ADDED");
        assertThat(problems(optional, required)).isEmpty();
        assertThat(problems(ORDER, LEGACY)).contains("PACKAGE_CHANGED");
        assertRejected(() -> ORDER.problemsReading(ORDER, new Budget(1000)), "too complex");
    }

    private static String problems(ProtobufSchema reader, ProtobufSchema writer) {
        return String.join("\n", reader.problemsReading(writer, Budget.forCompatibility()));
    }

    private static FileDescriptorProto descriptor(ProtobufSchema schema) throws IOException {
        return FileDescriptorProto.parseFrom(Base64.getDecoder().decode(schema.toBase64Descriptor()));
    }

    private static Message declarations(FileDescriptorProto file, Symbols symbols) throws IOException {
        var bytes = file.toBuilder()
                .clearName()
                .clearDependency()
                .clearPublicDependency()
                .build()
                .toByteString();
        return DynamicMessage.parseFrom(FileDescriptorProto.getDescriptor(), bytes, symbols.extensions);
    }

    private static byte[] hex(String digits) {
        return HexFormat.of().parseHex(digits.replace(" ", ""));
    }

    private static void assertRejected(Runnable action, String problem) {
        assertThatThrownBy(action::run).isInstanceOf(SchemaException.class).hasMessageContaining(problem);
    }
}
