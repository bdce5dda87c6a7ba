package io.millrace.schema;

import static io.millrace.schema.SchemaFixtures.json;
import static io.millrace.schema.SchemaFixtures.pick;
import static io.millrace.schema.SchemaFixtures.problems;
import static io.millrace.schema.SchemaFixtures.repeat;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.databind.JsonNode;
import com.networknt.schema.Schema;
import com.networknt.schema.SchemaRegistry;
import com.networknt.schema.SchemaRegistryConfig;
import com.networknt.schema.SpecificationVersion;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.JsonTrees;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.util.BitSet;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.StringJoiner;
import java.util.regex.Matcher;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.EnumSource;
import org.junit.jupiter.params.provider.ValueSource;

class JsonSchemaTest {
    private static final String LATEST = "'$schema':'https://json-schema.org/draft/2020-12/schema',";

    @ParameterizedTest
    @EnumSource(SpecificationVersion.class)
    void everyDraftChecksSchemasAndPayloads(SpecificationVersion draft) {
        String text = "{'$schema':'" + draft.getDialectId()
                + "','additionalProperties':true,'properties':{'a':{'items':{'type':'string'}}}}";

        validate(schema(text), "{'a':['x'],'b':1}");
        assertThatThrownBy(() -> validate(schema(text), "{'a':[1]}"))
                .hasMessage("$.a[0]: integer found, string expected");
        assertThatThrownBy(() -> schema(text.replace("string", "text"))).hasMessageContaining("$.properties.a.items");
    }

    @ParameterizedTest
    @ValueSource(
            strings = {
                "http://127.0.0.1:1/a",
                "file:///dev/zero",
                "classpath:jsv-messages.properties",
                "classpath:draft-07/../jsv-messages.properties",
                "resource:draft-07/schema",
                "a.json",
                "http://json-schema.org/draft/../jsv-messages.properties"
            })
    void nothingIsOpened(String address) {
        assertThatThrownBy(() -> schema("{'$ref':'" + address + "'}")).hasMessageContaining("add a reference");
        assertThatThrownBy(() -> schema("{'$schema':'" + address + "'}")).hasMessageContaining("is unknown");
    }

    @Test
    void referencesResolveInDependencies() {
        String root = "{'$id':'http://example.com/a/root','items':{'$ref':'1.json'}}";
        String inner = "{'$id':'http://example.com/inner','definitions':{'n':{'type':'integer'}}}";
        String outer = "{'properties':{'n':{'$ref':'0.json#/definitions/n'},'self':{'$ref':'#'}}}";
        ParsedSchema schema = schema(root, inner, outer);
        ParsedSchema wider = schema(root, inner.replace("integer", "number"), outer);

        assertThatThrownBy(() -> validate(schema, "[{'self':{'n':0.5}}]")).hasMessageContaining("$[0].self.n");
        assertThat(problems(wider, schema)).isEmpty();
        assertThat(problems(schema, wider)).startsWith("$[*].n: the writer allows the type number");
        assertThat(schema.canonicalText(false)).isEqualTo(json(root));
        assertThatThrownBy(() -> schema("{'$ref':'#/missing'}")).hasMessageContaining("missing");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'pattern':'^(?!^[-+.]*$)[+-]?0*[0-9]*[.]?[0-9]*$' | '-1.50' | '+.'     | does not match
            'patternProperties':{'^(?!x)':false} | {'x':1}      | {'y':1}          | false
            'pattern':'^.{2,1000}$'          | 'ab'             | 'a'              | does not match
            'pattern':'(a'                   | 1                | 'a'              | not closed
            'pattern':'((a{999}){999}){999}' | 1                | 'a'              | does not match
            'pattern':'^\\\\u00e9\\\\u002e$' | 'é.'             | 'éa'             | does not match
            'multipleOf':2                   | 9007199254740994 | 9007199254740993 | multiple
            'multipleOf':0.1                 | 1e300            | 1e999999999      | exponent
            'uniqueItems':true               | [1,'1']          | [[1],[1.0]]      | uniqueItems
            'format':'email'                 | 'a'              | {'a':1,'a':2}    | Duplicate
            'items':{'$ref':'#/items'}       | []               | [1]              | cycle
            'additionalProperties':false     | {}               | {'#a':1}         | #a
            'additionalProperties':{'type':'null'} | {'#a':null} | {'#a':1}        | null expected
            '$dynamicAnchor':'n','type':'array','items':{'$dynamicRef':'#n'} | [[]] | [[1]] | array expected
            """)
    void payloads(String keywords, String valid, String invalid, String error) {
        ParsedSchema schema = schema("{" + LATEST + keywords + "}");

        validate(schema, valid);
        assertThatThrownBy(() -> validate(schema, invalid))
                .isInstanceOf(SchemaException.class)
                .hasMessageContaining(error);
    }

    /** networknt 2 alone differs from networknt 1 in each case. Stored schemas must keep their results and messages. */
    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'minimum':2,'type':'string' | 1 | $: integer found, string expected
            'not':{}                    | 1 | $: must not be valid to the schema "$.not" : {}
            'multipleOf':100            | 1 | $: must be multiple of 100
            'patternProperties':{'a':{'$id':'b','type':'null'}} | {'a':1} | $.a: integer found, null expected
            'properties':{'$ref':{'enum':[2],'type':'object'}} | {'$ref':1} | $['$ref']: violates enum [2]
            """)
    void messagesAreStable(String keywords, String value, String message) {
        assertThatThrownBy(() -> validate(schema("{" + LATEST + keywords + "}"), value))
                .hasMessage(message);
    }

    @ParameterizedTest
    @ValueSource(strings = {"^[a-z.]{1,256}$", "^.{1,512}$", "^([a-z0-9]{1,63}[.]){1,5}[a-z]{2,6}$"})
    void ordinaryPatternsAcceptManyStrings(String pattern) {
        ParsedSchema schema = schema("{'items':{'pattern':'" + pattern + "'}}");
        validate(schema, "[" + repeat(300, "'abcdefghijklmnop.com'") + "]");
        assertThatThrownBy(() -> validate(schema, "['']")).hasMessageContaining("does not match");
    }

    @Test
    void manyDecimalsOfPydanticFitTheBudget() {
        String pattern = "^(?!^[-+.]*$)[+-]?0*(?:[0-9]{0,8}|(?=[0-9.]{1,11}0*$)[0-9]{0,8}[.][0-9]{0,2}0*$)";
        validate(schema("{'items':{'pattern':'" + pattern + "$'}}"), "[" + repeat(20_000, "'THIS.25'") + "]");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            a~1b        | a/b
            ~01         | ~1
            a%7E1b      | a/b
            a+b%20c     | a+b c
            %C3%A9%25   | é%
            %2541       | %41
            100%        | 100%
            007         | 007
            99999999999 | 99999999999
            a%2Fb       | a/b
            """)
    void pointersFollowRfc6901(String token, String name) {
        String definitions = "'definitions':{'7':{},'a b c':{},'" + name + "':{'allOf':[{'type':'null'}]}}";
        String pointer = "#/definitions/" + token + "/allOf/0";
        for (ParsedSchema schema : List.of(
                schema("{'items':{'$ref':'" + pointer + "'}," + definitions + "}"),
                schema("{'items':{'$ref':'0.json" + pointer + "'}}", "{" + definitions + "}"))) {
            assertThatThrownBy(() -> validate(schema, "[1]")).hasMessageContaining("null expected");
        }
    }

    /** Each schema also has unevaluatedProperties: false. NEW stands for the property that the reader adds. */
    @ParameterizedTest
    @ValueSource(
            strings = {
                "'properties':{NEW'a':{}}",
                "'properties':{NEW'a':{}},'patternProperties':{'^x':{}},'allOf':[{'properties':{'c':{}}}]",
                "'$ref':'#/$defs/d','$defs':{'d':{'properties':{NEW'a':{}}}}",
                "'required':['k'],'oneOf':[{'properties':{NEW'k':{'const':1}}},{'properties':{'b':{},'k':{'const':2}}}]"
            })
    void unevaluatedPropertiesClosesAnObject(String keywords) {
        String text = "{" + LATEST + "'type':'object','unevaluatedProperties':false," + keywords + "}";
        ParsedSchema narrow = schema(text.replace("NEW", ""));
        ParsedSchema wide = schema(text.replace("NEW", "'b':{'type':'string'},"));

        assertThat(problems(wide, narrow)).isEmpty();
        assertThat(problems(narrow, wide)).contains("$.b: the writer allows this property");
    }

    @Test
    void unevaluatedItemsClosesATuple() {
        String text = "{" + LATEST + "'unevaluatedItems':false,'prefixItems':[{}NEW]}";
        ParsedSchema narrow = schema(text.replace("NEW", ""));
        ParsedSchema wide = schema(text.replace("NEW", ",{'type':'string'}"));

        assertThat(problems(wide, narrow)).isEmpty();
        assertThat(problems(narrow, wide)).contains("$[1]");
    }

    @Test
    void slowPatternsAreCharged() {
        String invalid = "{'pattern':'(?i)THIS" + "[B-\\u1c7f]".repeat(140) + "('}";
        assertThatThrownBy(() -> schema("{'anyOf':[" + repeat(20, invalid) + "]}"))
                .hasMessageContaining("too complex");
        assertThatThrownBy(() -> validate(schema("{'pattern':'.{1,500}b'}"), "'" + "a".repeat(5000) + "'"))
                .hasMessageContaining("too complex");
    }

    @ParameterizedTest
    @ValueSource(ints = {50, 3000})
    void exponentialReferencesAreBounded(int levels) {
        String text = "{'$ref':'#/$defs/d" + levels + "','$defs':{'d0':{'type':'integer'},"
                + repeat(levels, "'dTHIS':{'allOf':[{'$ref':'#/$defs/dPREVIOUS'},{'$ref':'#/$defs/dPREVIOUS'}]}")
                + "}}";
        ParsedSchema schema = schema(text);

        assertThatThrownBy(() -> validate(schema, "1")).hasMessageContaining(" too ");
        assertThat(schema.problemsReading(schema("{'type':'integer'}"), new Budget(1_000_000))
                        .toString())
                .contains("cannot be decided");
    }

    @Test
    @Tag("slow")
    void largeSchemasAndPayloadsFitTheBudgets() {
        String text = "{'additionalProperties':false,'properties':{"
                + repeat(3000, "'pTHIS':{'oneOf':[{'type':'null'},{'type':'integer'}]}") + "}}";

        assertThat(problems(schema(text.replace("integer", "number")), schema(text)))
                .isEmpty();
        validate(
                schema("{'uniqueItems':true,'items':{'oneOf':[{'type':'null'},{'type':'integer'}]}}"),
                "[" + repeat(50_000, "THIS") + "]");
    }

    @Test
    void aDeepChainOfChangesDoesNotOverflowTheStack() {
        String text = "{'$ref':'#/$defs/d200','$defs':{'d0':{'type':'integer'},"
                + repeat(200, "'dTHIS':{'properties':{'a':{'$ref':'#/$defs/dPREVIOUS'}}}") + "}}";

        assertThat(problems(schema(text.replace("integer", "number")), schema(text)))
                .contains("nesting");
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'type':'integer'    | 'type':'number'                              | type number
            'type':'string'     | 'oneOf':[{'type':'null'},{'type':'string'}]  | value null
            'enum':['a']        | 'enum':['a','b']                             | value "b"
            'exclusiveMinimum':1 | 'minimum':1                                 | exclusiveMinimum 1
            'required':['a']    | 'title':'T'                                  | "a" is required
            'pattern':'a'       | 'title':'T'                                  | cannot be decided
            'pattern':'(?=a)','maxLength':1 | 'pattern':'(?=a)'                | maxLength 1
            'properties':{'a':{'type':'string'}} | 'title':'T'                 | "additionalProperties": false
            'additionalProperties':false | 'additionalProperties':false,'properties':{'a':{}} | $.a: the writer allows
            'items':{'$ref':'#'},'maxItems':1 | 'items':{'$ref':'#'},'maxItems':2 | maxItems 1
            """)
    void wideningIsCompatibleAndNarrowingIsExplained(String narrow, String wide, String problem) {
        assertThat(problems(schema("{" + wide + "}"), schema("{" + narrow + "}")))
                .isEmpty();
        assertThat(problems(schema("{" + narrow + "}"), schema("{" + wide + "}")))
                .contains(problem);
    }

    @Test
    void aTaggedUnionCanGetAnotherBranch() {
        String branch = "{'type':'object','required':['kind'],'properties':{'kind':{'const':THIS}}}";

        assertThat(problems(
                        schema("{'oneOf':[" + repeat(31, branch) + "]}"),
                        schema("{'oneOf':[" + repeat(30, branch) + "]}")))
                .isEmpty();
    }

    /** Each family has schemas that differ in a few choices. The oracle is networknt without our changes. */
    @Test
    @Tag("slow")
    void compatibilityIsSoundAndValidationAgreesWithNetworknt() {
        var random = new Random(1);
        List<JsonNode> values = Stream.generate(() -> randomValue(random, 2))
                .distinct()
                .limit(120)
                .map(value -> JsonTrees.readValue(json(value)))
                .toList();
        var lazy = SchemaRegistryConfig.builder().preloadSchema(false).build();
        SchemaRegistry oracle = SchemaRegistry.withDefaultDialect(
                SpecificationVersion.DRAFT_7, builder -> builder.schemaRegistryConfig(lazy));
        int widenings = 0;
        for (int family = 0; family < Integer.getInteger("schema.families", 100); family++) {
            Map<ParsedSchema, BitSet> accepted = new LinkedHashMap<>();
            for (int member = 0; member < 6; member++) {
                var generator = new Generator(new Random(family * 7919L), random, family % 2 == 0);
                String text = generator.document();
                ParsedSchema schema = schema(text);
                Schema expected = oracle.getSchema(json(text));
                var bits = new BitSet();
                for (int i = 0; i < values.size(); i++) {
                    bits.set(i, expected.validate(values.get(i)).isEmpty());
                    assertThat(accepts(schema, values.get(i)))
                            .as("%s on %s", text, values.get(i))
                            .isEqualTo(bits.get(i));
                }
                accepted.put(schema, bits);
            }
            for (var reader : accepted.entrySet()) {
                for (var writer : accepted.entrySet()) {
                    if (problems(reader.getKey(), writer.getKey()).isEmpty()) {
                        assertThat(writer.getValue().stream()
                                        .filter(i -> !reader.getValue().get(i))
                                        .mapToObj(values::get))
                                .as(
                                        "%s reads %s",
                                        reader.getKey().canonicalText(false),
                                        writer.getKey().canonicalText(false))
                                .isEmpty();
                        widenings += reader.getValue().equals(writer.getValue()) ? 0 : 1;
                    }
                }
            }
        }
        assertThat(widenings).isGreaterThan(100);
    }

    private record Generator(Random shape, Random mutations, boolean latest) {
        private static final String[] LEAVES = """
                'type':'integer' 'type':'number' 'type':'object' 'type':'array' 'type':['string','null'] 'const':N
                'enum':[N,'a',null] 'minimum':N 'maximum':N.5 'exclusiveMinimum':N 'exclusiveMaximum':N 'multipleOf':2
                'multipleOf':0.5 'minLength':N 'maxLength':N 'pattern':'a' 'pattern':'b' 'minItems':N 'maxItems':N
                'uniqueItems':true 'required':['a'] 'required':['b'] 'maxProperties':N 'additionalProperties':false
                'items':{'$ref':'#'} 'properties':{'a':{'$ref':'#'}} 'dependencies':{'a':['b']} REF REF""".split("\\s+", -1);
        private static final String[] NESTED = """
                'allOf':[@,@] 'anyOf':[@,@] 'oneOf':[@,@] 'not':@ 'if':@,'then':@,'else':@ 'items':@ 'contains':@ TUPLE
                'properties':{'a':@} 'properties':{'a':@,'b':@} 'additionalProperties':@ 'patternProperties':{'a':@}
                'patternProperties':{'b':@},'additionalProperties':@ 'propertyNames':@
                'allOf':[{REF}],'unevaluatedProperties':false 'properties':{'a':@},'unevaluatedProperties':@
                'anyOf':[{'properties':{'a':@}},{'properties':{'b':@}}],'unevaluatedProperties':false
                'unevaluatedProperties':false 'unevaluatedItems':@""".split("\\s+", -1);

        String document() {
            return "{" + (latest ? LATEST : "") + keywords(2).replace("REF", "'$ref':'#/definitions/d'")
                    + ",'definitions':{'d':{" + keywords(1).replace("REF", "'title':''") + "}}}";
        }

        private String keywords(int depth) {
            var keywords = new StringJoiner(",");
            for (int left = shape.nextInt(2 + depth / 2); left >= 0; left--) {
                var own = new Random(shape.nextLong() + (mutations.nextInt(7) == 0 ? mutations.nextLong() : 0));
                String text = pick(own, depth > 0 && own.nextInt(3) > 0 ? NESTED : LEAVES)
                        .replace("TUPLE", latest ? "'prefixItems':[@],'items':@" : "'items':[@],'additionalItems':@")
                        .replaceAll("\\bN\\b", Integer.toString(own.nextInt(2) + mutations.nextInt(4) / 3));
                var nested = new Generator(own, mutations, latest);
                while (text.contains("@")) {
                    text = text.replaceFirst("@", Matcher.quoteReplacement("{" + nested.keywords(depth - 1) + "}"));
                }
                keywords.add(text);
            }
            return keywords.toString();
        }
    }

    private static String randomValue(Random random, int depth) {
        if (depth == 0 || random.nextBoolean()) {
            return pick(
                    random, "null", "true", "-1", "0", "1", "2", "3", "0.5", "1.25", "''", "'a'", "'bb'", "[]", "{}");
        }
        return pick(random, "[X]", "[X,Y]", "{'a':X}", "{'b':X}", "{'ab':X}", "{'c':X}", "{'a':X,'b':Y}")
                .replace("X", randomValue(random, depth - 1))
                .replace("Y", randomValue(random, depth - 1));
    }

    private static boolean accepts(ParsedSchema schema, JsonNode value) {
        try {
            validate(schema, value.toString());
            return true;
        } catch (SchemaException e) {
            return false;
        }
    }

    private static void validate(ParsedSchema schema, String value) {
        schema.validate(Bytes.utf8(json(value)), Budget.forPayload(value.length()));
    }

    private static ParsedSchema schema(String text, String... dependencies) {
        return SchemaFixtures.parse(SchemaDefinition.Type.JSON, text, dependencies);
    }
}
