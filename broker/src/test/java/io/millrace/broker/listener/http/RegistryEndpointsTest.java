package io.millrace.broker.listener.http;

import static org.assertj.core.api.Assertions.assertThat;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.google.protobuf.DescriptorProtos.FileDescriptorProto;
import io.millrace.broker.SingleBrokerTestBase;
import io.millrace.broker.listener.net.http1.Http1Text;
import io.millrace.errors.ClusterError;
import io.millrace.errors.RequestError;
import io.millrace.protocol.Version;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.charset.Charset;
import java.util.Base64;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Tests the translation of the registry's REST API. JSON is written with single quotes. See also .ci/schemas. */
@Tag("slow")
class RegistryEndpointsTest extends SingleBrokerTestBase {
    private static final ObjectMapper JSON = new ObjectMapper();
    private static final HttpClient CLIENT =
            HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1).build();
    private static final String TYPE = "application/vnd.schemaregistry.v1+json";
    private static final String INT = "{'schema':'\\'int\\''}";
    private static final String LONG = "{'schema':'\\'long\\''}";

    /** Sends a request of the form {@code METHOD PATH [BODY]}. */
    private static HttpResponse<String> send(String line, String... header) throws Exception {
        String[] parts = line.replace('\'', '"').split(" ", 3);
        var request = HttpRequest.newBuilder(broker.httpUri(parts[1]))
                .method(parts[0], HttpRequest.BodyPublishers.ofString(parts.length > 2 ? parts[2] : ""));
        if (parts.length > 2) {
            request.header("Content-Type", TYPE);
        }
        if (header.length > 0) {
            request.setHeader(header[0], header[1]);
        }
        return CLIENT.send(request.build(), HttpResponse.BodyHandlers.ofString());
    }

    private static JsonNode ok(String line) throws Exception {
        HttpResponse<String> response = send(line);
        assertThat(response.statusCode()).as("%s: %s", line, response.body()).isEqualTo(200);
        assertThat(response.headers().firstValue("Content-Type")).contains(TYPE);
        return JSON.readTree(response.body());
    }

    private static void expect(String line, String json) throws Exception {
        assertThat(ok(line)).as(line).isEqualTo(JSON.readTree(json.replace('\'', '"')));
    }

    private static void refused(int code, String line, String... header) throws Exception {
        HttpResponse<String> response = send(line, header);
        assertThat(JSON.readTree(response.body()).path("error_code").asText())
                .as("%s: %s", line, response.body())
                .isEqualTo("" + code)
                .startsWith("" + response.statusCode());
    }

    @Test
    void subjectWithASlashEvolvesAndIsDeleted() throws Exception {
        String subject = "/subjects/a%2Fb";
        JsonNode added = ok("POST " + subject + "/versions " + INT);
        JsonNode id = added.get("id");
        String content = "'guid':" + added.get("guid") + ",'schema':'\\'int\\''}";
        String first = "{'subject':'a/b','version':1,'id':" + id + "," + content;
        expect("GET /schemas/guids/" + added.get("guid").asText(), "{" + content);
        expect("POST " + subject + " " + INT, first);
        expect("GET " + subject + "/versions/latest", first);
        expect("GET /schemas/ids/" + id + "?subject=a%2Fb", "{" + content);
        expect("GET /schemas/ids/" + id + "/schema", "'int'");
        expect("GET /schemas/ids/" + id + "/subjects", "['a/b']");
        expect("GET /schemas/ids/" + id + "/versions", "[{'subject':'a/b','version':1}]");

        expect("POST /compatibility" + subject + "/versions " + LONG, "{'is_compatible':true}");
        ok("POST " + subject + "/versions " + LONG);
        assertThat(ok("POST /compatibility" + subject + "/versions/2?verbose=True " + INT)
                        .get("messages"))
                .hasSize(1);
        refused(409, "POST " + subject + "/versions {'schema':'\\'string\\''}");
        expect("GET " + subject + "/versions?offset=1&limit=-1", "[2]");
        expect("GET /schemas?subjectPrefix=a/&limit=1", "[" + first + "]");
        assertThat(ok("GET /schemas?subjectPrefix=a/")).hasSize(2);

        expect("DELETE " + subject + "/versions/latest", "2");
        expect("GET " + subject + "/versions?deletedOnly=true", "[2]");
        expect("GET /subjects?subjectPrefix=a/&deletedOnly=true", "[]");
        refused(40405, "DELETE " + subject + "?permanent=true");
        expect("DELETE " + subject, "[1]");
        expect("GET /schemas?subjectPrefix=a/", "[]");
        expect("GET /subjects?subjectPrefix=:*:a/&deleted=true", "['a/b']");
        expect("DELETE " + subject + "?permanent=true", "[1,2]");
    }

    @Test
    void protobufIsServedAsTextOrDescriptorWithItsReferences() throws Exception {
        ok("POST /subjects/part/versions {'schemaType':'PROTOBUF','schema':'message Part {}'}");
        String rest = "','schemaType':'PROTOBUF','references':[{'name':'p.proto','subject':'part','version':1}]}";
        String whole = "{'schema':'import \\'p.proto\\'; message Whole { optional Part part = 1; }" + rest;
        JsonNode added = ok("POST /subjects/whole/versions " + whole);
        JsonNode id = added.get("id");
        String descriptor = ok("GET /subjects/whole/versions/1?format=serialized")
                .get("schema")
                .asText();

        assertThat(FileDescriptorProto.parseFrom(Base64.getDecoder().decode(descriptor))
                        .getDependencyList())
                .containsExactly("p.proto");
        String serialized = "{'guid':" + added.get("guid") + ",'schema':'" + descriptor + rest;
        expect("GET /schemas/ids/" + id + "?format=serialized", serialized);
        expect("GET /schemas/guids/" + added.get("guid").asText() + "?format=serialized", serialized);
        // Serializers with use.schema.id do this.
        assertThat(ok("POST /subjects/whole {'schema':'" + descriptor + rest).get("id"))
                .isEqualTo(id);
        assertThat(send("GET /subjects/whole/versions/1/schema").body()).contains("message Whole");
        expect("GET /subjects/part/versions/1/referencedby", "[" + id + "]");
        refused(42206, "DELETE /subjects/part");
    }

    /** All endpoints with a JSON body share its decoding. */
    @ParameterizedTest
    @CsvSource({"UTF-8, 200, Zürich", "UTF-16LE, 200, Zürich", "ISO-8859-1, 400, not valid UTF-8"})
    void bodyIsReadLikeASavedFile(Charset encoding, int status, String expected) throws Exception {
        String mark = encoding.newEncoder().canEncode('\ufeff') ? "\ufeff" : "";
        String body = mark + "{'schema':'{\\'type\\':\\'int\\',\\'city\\':\\'Zürich\\'}'}\r\n".replace('\'', '"');
        String path = "/subjects/saved-" + encoding + "/versions";
        HttpRequest request = HttpRequest.newBuilder(broker.httpUri(path))
                .header("Content-Type", TYPE)
                .POST(HttpRequest.BodyPublishers.ofString(body, encoding))
                .build();

        HttpResponse<String> response = CLIENT.send(request, HttpResponse.BodyHandlers.ofString());

        assertThat(response.statusCode()).as(response.body()).isEqualTo(status);
        assertThat(status == 200 ? send("GET " + path + "/1").body() : response.body())
                .contains(expected);
    }

    @Test
    void firstSchemaIsCompatibleWithTheLatest() throws Exception {
        expect("POST /compatibility/subjects/new/versions/latest " + INT, "{'is_compatible':true}");
    }

    @Test
    void avroSchemaWithInlinedReferencesIsTheSameVersion() throws Exception {
        String kind = "{'type':'enum','name':'Kind','namespace':'n','symbols':['A']}";
        String in = "{'type':'record','name':'In','namespace':'n','y':1,'x':2,'fields':[{'name':'k','type':%s}]}";
        String out = "{'type':'record','name':'Out','fields':[{'name':'f','type':%s},{'name':'g','type':'n.In'}]}";
        String inlined = out.formatted(in.formatted(kind));
        ok("POST /subjects/n.Kind/versions " + avro(kind));
        ok("POST /subjects/n.In/versions " + avro(in.formatted("'Kind'"), "n.Kind"));
        JsonNode added = ok("POST /subjects/out/versions " + avro(out.formatted("'n.In'"), "n.In"));

        for (String query : List.of(" ", "?normalize=true ")) {
            assertThat(ok("POST /subjects/out" + query + avro(inlined))).isEqualTo(ok("GET /subjects/out/versions/1"));
            assertThat(ok("POST /subjects/out/versions" + query + avro(inlined)))
                    .isEqualTo(added);
        }
        refused(40403, "POST /subjects/out " + avro(inlined.replace("'A'", "'A','B'")));
        refused(40403, "POST /subjects/out " + avro(inlined.replace("'k'", "'other'")));
        ok("POST /subjects/out/versions " + avro(inlined.replace("'A'", "'A','B'")));
        expect("DELETE /subjects/out/versions/1", "1");
        refused(40403, "POST /subjects/out " + avro(inlined));
        assertThat(ok("POST /subjects/out?deleted=true " + avro(inlined)).get("id"))
                .isEqualTo(added.get("id"));
    }

    @Test
    void normalizationIgnoresTheOrderOfReferences() throws Exception {
        for (String name : List.of("P", "Q")) {
            ok("POST /subjects/" + name + "/versions " + avro("{'type':'fixed','size':1,'name':'" + name + "'}"));
        }
        String sorted = avro("['P','Q']", "P", "Q");
        String unsorted = avro("['P','Q']", "Q", "P");
        assertThat(ok("POST /subjects/pq/versions?normalize=true " + sorted))
                .isEqualTo(ok("POST /subjects/qp/versions?normalize=true " + unsorted));

        // A schema that is stored in another order is still found with normalize.
        JsonNode old = ok("POST /subjects/old/versions " + unsorted);
        assertThat(ok("POST /subjects/old/versions?normalize=true " + unsorted)).isEqualTo(old);
        refused(40403, "POST /subjects/old " + sorted);
    }

    /** Each reference names the first version of the subject with its name. */
    private static String avro(String text, String... references) {
        return Stream.of(references)
                .map(name -> "{'name':'" + name + "','subject':'" + name + "','version':1}")
                .collect(Collectors.joining(",", "{'schema':'" + text.replace("'", "\\'") + "','references':[", "]}"));
    }

    @Test
    void metadataNamesTheClusterAndTheRelease() throws Exception {
        assertThat(ok("GET /v1/metadata/id").at("/scope/clusters/kafka-cluster").asText())
                .isNotEmpty();
        assertThat(ok("GET /v1/metadata/version").get("version").asText()).isEqualTo(Version.TEXT);
    }

    @Test
    void settingsOfASubjectOverrideThoseOfTheRegistry() throws Exception {
        expect("GET /config/c?defaultToGlobal=true", "{'compatibilityLevel':'BACKWARD'}");
        expect("PUT /config/c {'compatibility':'full','normalize':true}", "{'compatibility':'FULL','normalize':true}");
        ok("PUT /config/c {'compatibility':'FULL','validateFields':false,'alias':null}");
        expect("GET /config", "{'compatibilityLevel':'BACKWARD'}");
        expect("DELETE /config/c", "{'compatibilityLevel':'FULL','normalize':true}");
        refused(40408, "GET /config/c");

        ok("POST /subjects/c/versions {'schema':'\\'float\\'','id':-1,'metadata':{'tags':{}},'ruleSet':null}");
        refused(42205, "PUT /mode/c {'mode':'IMPORT'}");
        expect("PUT /mode/c?force=true {'mode':'IMPORT'}", "{'mode':'IMPORT'}");
        assertThat(ok("POST /subjects/c/versions {'schema':'\\'bytes\\'','id':700,'version':7}")
                        .get("id")
                        .asInt())
                .isEqualTo(700);
        expect("GET /subjects/:.:c/versions", "[1,7]");
        expect("DELETE /mode/c", "{'mode':'IMPORT'}");
        refused(40409, "GET /mode/c");
    }

    @ParameterizedTest
    @CsvSource(
            delimiter = '|',
            value = {
                "40401|GET /subjects/x/versions",
                "40403|GET /schemas/ids/99999/versions",
                "40403|GET /schemas/ids/0/subjects",
                "42202|DELETE /subjects/x/versions/0",
                "42201|POST /subjects/x/versions {'schema':{}}",
                "42201|POST /subjects/x/versions {'schema':'{'}",
                "42201|POST /subjects/x/versions {'schema':'{}','schemaType':'UNRECOGNIZED'}",
                "42203|PUT /config {'compatibility':'SIDEWAYS'}",
                "42203|PUT /config {'normalize':'yes'}",
                "42205|PUT /config {'compatibility':'FULL','validateFields':true}",
                "42205|PUT /config/x {'compatibility':'FULL','validateNewSchemas':false}",
                "42205|PUT /mode/x {'mode':'READONLY','other':1}",
                "40403|GET /schemas/guids/00000000-0000-0000-0000-000000000001",
                "40403|GET /schemas/guids/x",
                "40401|POST /compatibility/subjects/x/versions/1 {'schema':'[]'}",
                "42201|POST /compatibility/subjects/x/versions/latest {'schema':'{'}",
                "42204|PUT /mode []",
                "42205|POST /subjects/x/versions {'schema':'{}','ruleSet':{'domainRules':[{'name':'encrypt'}]}}",
                "42208|GET /subjects/:.other:x/versions",
                "42208|DELETE /config/:.:",
                "400|POST /subjects/x {",
                "400|GET /subjects?limit=many",
                "405|DELETE /subjects",
                "501|GET /exporters"
            })
    void invalidRequestGetsTheStandardCode(int code, String line) throws Exception {
        refused(code, line);
    }

    @Test
    void webPagesCannotChangeTheRegistry() throws Exception {
        refused(415, "POST /subjects/x/versions " + INT, "Content-Type", "text/plain");
        refused(40301, "DELETE /subjects/x", "Origin", "http://evil.example");
        refused(40301, "DELETE /subjects/x", "Origin", broker.httpUri("").toString());
    }

    @Test
    void responseHasTheAcceptedType() throws Exception {
        assertThat(send("GET /schemas/types", "Accept", "application/json")
                        .headers()
                        .firstValue("Content-Type"))
                .contains("application/json");
    }

    @Test
    void temporaryErrorsKeepAStatusThatClientsRetry() {
        var request = Http1Text.request("GET /subjects");
        assertThat(Stream.of(ClusterError.BrokerNotReady.STOPPING, new RequestError.Overloaded("memory", 1))
                        .map(error -> ErrorResponses.of(request, error.asException())))
                .extracting(response -> response.status())
                .containsExactly(503, 429);
    }
}
