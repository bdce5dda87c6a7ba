package io.millrace.schema;

import static io.millrace.schema.SchemaFixtures.json;
import static io.millrace.schema.SchemaFixtures.pick;
import static io.millrace.schema.SchemaFixtures.problems;
import static io.millrace.schema.SchemaFixtures.repeat;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.millrace.protocol.Bytes;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.schema.format.Budget;
import io.millrace.schema.format.ParsedSchema;
import io.millrace.schema.format.SchemaException;
import java.io.IOException;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.stream.Stream;
import org.apache.avro.Schema;
import org.apache.avro.SchemaCompatibility;
import org.apache.avro.generic.GenericDatumReader;
import org.apache.avro.io.DecoderFactory;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class AvroSchemaTest {
    static final String ORDER = """
            {'type':'record','name':'Order','namespace':'shop','doc':'An order','z':1,'a':2,'fields':[
              {'name':'id','type':'long'},
              {'name':'note','type':{'type':'string','java-class':'no.such.Class'},'default':'é\\n'},
              {'name':'price','type':{'type':'fixed','name':'P','size':4,'logicalType':'decimal',
                'precision':6,'scale':2}},
              {'name':'raw','type':'bytes','default':'ÿ'},
              {'name':'state','type':{'type':'enum','name':'State','symbols':['A','B']},'default':'B'},
              {'name':'tags','type':{'type':'map','values':{'type':'array','items':['int','float','boolean']}},
                'default':{}},
              {'name':'rate','type':'double','default':'NaN'},
              {'name':'next','type':['null','Order'],'default':null}]}""";

    @Test
    void valuesRoundTripAndApacheAvroReadsThem() throws IOException {
        ParsedSchema schema = avro(ORDER);
        byte[] payload =
                schema.fromJson(json("{'id':-9223372036854775808,'price':-1.5,'tags':{'k':[1,0.1,true]}}"), "");

        String printed = schema.toJson(Bytes.wrap(payload), Budget.forPayload(0));

        assertThat(printed)
                .isEqualTo(json("{'id':-9223372036854775808,'note':'é\\n','price':-1.50,'raw':'/w==',"
                        + "'state':'B','tags':{'k':[1,0.1,true]},'rate':'NaN','next':null}"));
        assertThat(schema.fromJson(printed, "")).isEqualTo(payload);
        Object read = new GenericDatumReader<>(apache(ORDER.replace("java-class", "x")))
                .read(null, DecoderFactory.get().binaryDecoder(payload, null));
        assertThat(read.toString()).contains("-9223372036854775808", "[-1, -1, -1, 106]", "[1, 0.1, true]", "NaN");
        assertThat(avro("'bytes'").fromJson(json("'AQI='"), "")).containsExactly(1, 2);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            {'price':1}                           | field id: it is missing
            {'id':1,'price':1.001}                | field price: expected a number with precision 6
            {'id':1,'price':1e999999999}          | exponent
            {'id':1,'price':1,'typo':1}           | field typo:
            {'id':1,'price':1,'next':{'id':'1'}}  | field next.id: expected long
            """)
    void encodingErrorsNameTheField(String value, String error) {
        assertThatThrownBy(() -> avro(ORDER).fromJson(json(value), "")).hasMessageContaining(error);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            'int'                           | 0000               | bytes after
            'int'                           | ffffffff1f         | out of range
            'boolean'                       | 02                 | 0 or 1
            'string'                        | feffffff0f         | wrong length
            'string'                        | 01                 | wrong length
            'string'                        | 02ff               | UTF-8
            ['null','int']                  | 04                 | index
            {'type':'array','items':'null'} | feffffffffffff7f00 | too large
            {'type':'array','items':'int'}  | 01040200           | wrong size
            {'type':'record','name':'R','fields':[{'name':'r','type':'R'}]} | 00 | nesting
            """)
    void malformedPayloadsAreRejected(String schema, String hex, String error) {
        assertThatThrownBy(() -> avro(schema).validate(Bytes.wrap(HexFormat.of().parseHex(hex)), Budget.forPayload(0)))
                .isInstanceOf(SchemaException.class)
                .hasMessageContaining(error);
    }

    @Test
    void canonicalTextIsThatOfApacheAvroAndKeepsReferences() {
        assertThat(avro(ORDER).canonicalText(false)).isEqualTo(apache(ORDER).toString());
        assertThat(avro(ORDER).canonicalText(true))
                .isEqualTo(avro(ORDER.replace("'z':1,'a':2", "'a':2,'z':1")).canonicalText(true));
        assertThat(avro("[ 'null', 'shop.Order' ]", ORDER, ORDER).canonicalText(true))
                .isEqualTo(json("['null','shop.Order']"));
    }

    @Test
    void namedTypeCanBeWrappedInAnObject() {
        String text = "{'type':'record','name':'R','namespace':'shop','fields':[{'name':'a','type':@State@},"
                + "{'name':'b','type':['null',@R@,{'type':'array','items':@P@},{'type':'map','values':@Order@}]}]}";
        String wrapped = text.replaceAll("@(\\w+)@", "{'type':'$1'}");

        assertThat(avro(wrapped, ORDER).canonicalText(false))
                .isEqualTo(avro(text.replace('@', '\''), ORDER).canonicalText(false));
        assertThatThrownBy(() -> avro("{'type':'Missing'}")).hasMessageContaining("Missing is undefined");
    }

    @Test
    void invalidDefaultCountsAsNone() {
        String text = "{'type':'record','name':'R','namespace':'my-db.1x','fields':[%s]}";
        for (String field : List.of("'type':'string','default':null", "'type':'R','default':{}")) {
            ParsedSchema schema = avro(text.replace("%s", "{'name':'a'," + field + "}"));
            assertThat(schema.canonicalText(true)).contains(json(field), "my-db.1x");
            assertThat(problems(schema, avro(text.replace("%s", "")))).contains("default is invalid");
            assertThatThrownBy(() -> schema.fromJson("{}", "")).isInstanceOf(SchemaException.class);
        }
    }

    @Test
    void onlyIdenticalRedefinitionsAreAccepted() {
        String first = "{'type':'record','name':'X','fields':[{'name':'o','type':" + ORDER + "}]}";
        String second = first.replace("'X'", "'Y'");
        assertThat(problems(avro("['X','Y']", first, second), avro(second))).isEmpty();
        assertThat(avro(second, first).canonicalText(true)).contains("shop.Order");
        assertThatThrownBy(() -> avro("['X','Y']", first, second.replace("'long'", "'int'")))
                .hasMessageContaining("shop.Order has two definitions");
    }

    @Test
    void invalidSchemasAreRejected() {
        assertThatThrownBy(() -> avro("['shop.Order']")).hasMessageContaining("shop.Order is undefined");
        assertThatThrownBy(() -> avro("[{'type':'map','values':'shop.Order'}," + ORDER + "]"))
                .hasMessageContaining("define it first");
        assertThatThrownBy(() -> avro("[".repeat(100_000))).hasMessageContaining("nesting");
        assertThatThrownBy(() -> avro(" ".repeat(Schemas.TEXT_BYTES_MAX + 1))).hasMessageContaining("the limit is");
    }

    @Test
    void aLongChainWithExponentiallyManyPathsIsComparedOnce() {
        String types = "[{'type':'record','name':'R0','fields':[{'name':'x','type':'int'}]},"
                + repeat(
                        4000,
                        "{'type':'record','name':'RTHIS','fields':[{'name':'a','type':'RPREVIOUS'},"
                                + "{'name':'b','type':'RPREVIOUS'}]}")
                + "]";

        assertThat(problems(avro("'R4000'", types), avro("'R4000'", types.replace("'int'", "'long'"))))
                .isEqualTo("R0.x: TYPE_MISMATCH: long cannot be read as int");
    }

    @Test
    void compatibilityAgreesWithApacheAvro() {
        var random = new Random(1);
        List<String> texts = Stream.generate(() -> randomType(random, 2))
                .distinct()
                .limit(120)
                .toList();
        List<ParsedSchema> ours = texts.stream().map(AvroSchemaTest::avro).toList();
        List<Schema> theirs = texts.stream().map(AvroSchemaTest::apache).toList();
        for (int reader = 0; reader < texts.size(); reader++) {
            for (int writer = 0; writer < texts.size(); writer++) {
                var expected =
                        SchemaCompatibility.checkReaderWriterCompatibility(theirs.get(reader), theirs.get(writer));
                assertThat(problems(ours.get(reader), ours.get(writer)).isEmpty())
                        .as("%s reads %s", texts.get(reader), texts.get(writer))
                        .isEqualTo(expected.getResult().getIncompatibilities().isEmpty());
            }
        }
    }

    private static String randomType(Random random, int depth) {
        String type = switch (random.nextInt(depth == 0 ? 2 : 6)) {
            case 0 -> pick(random, "'int'", "'long'", "'double'", "'string'", "'bytes'");
            case 1 ->
                "{'name':'E',"
                        + pick(
                                random,
                                "'type':'fixed','size':1}",
                                "'type':'fixed','size':2}",
                                "'type':'enum','symbols':['A']}",
                                "'type':'enum','symbols':['A','B']}",
                                "'type':'enum','symbols':['B'],'default':'B'}");
            case 2 ->
                pick(random, "{'type':'array','items':", "{'type':'map','values':") + randomType(random, depth - 1)
                        + "}";
            default -> {
                String name = pick(random, "R", "R", "S") + depth;
                yield "{'type':'record','name':'%s','aliases':['R%d'],'fields':[{'name':%s,'type':%s}%s]}"
                        .formatted(
                                name,
                                depth,
                                pick(random, "'a'", "'a'", "'b','aliases':['a']"),
                                randomType(random, depth - 1),
                                pick(random, "", ",{'name':'c','type':['null','" + name + "'],'default':null}"));
            }
        };
        return random.nextInt(3) == 0 ? "['null'," + type + "]" : type;
    }

    private static ParsedSchema avro(String text, String... dependencies) {
        return SchemaFixtures.parse(SchemaDefinition.Type.AVRO, text, dependencies);
    }

    private static Schema apache(String text) {
        return new Schema.Parser().parse(json(text));
    }
}
