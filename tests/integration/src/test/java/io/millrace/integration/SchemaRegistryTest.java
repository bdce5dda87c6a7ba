package io.millrace.integration;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.grpc.ManagedChannel;
import io.grpc.ManagedChannelBuilder;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.GetSchemaRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfig.Compatibility;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.testkit.EmbeddedCluster;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** Tests the registry's gRPC API on three brokers. */
@Tag("slow")
@Timeout(120)
class SchemaRegistryTest {
    private static final String SUBJECT = "shop/orders-value";

    private final List<ManagedChannel> channels = new ArrayList<>();

    @Test
    void everyBrokerServesTheSameRegistry() throws Exception {
        try (EmbeddedCluster cluster = EmbeddedCluster.start(3);
                MillraceClient client = cluster.client()) {
            for (String address : cluster.bootstrap().split(",", -1)) {
                channels.add(
                        ManagedChannelBuilder.forTarget(address).usePlaintext().build());
            }
            for (int i = 0; i < 3; i++) {
                int broker = i;
                assertThatThrownBy(() -> text(broker, 1)).hasMessageContaining("NOT_FOUND");
            }
            assertThatThrownBy(() -> client.admin().describeTopic(TopicName.SCHEMAS))
                    .hasMessageContaining("no topic");

            registersConcurrently();
            checksCompatibility();

            var last = stub(0).registerSchema(avro("last", "'boolean'"));
            int leader = client.admin()
                    .describeTopic(TopicName.SCHEMAS)
                    .partitions()
                    .get(0)
                    .leader()
                    .orElseThrow();
            cluster.stopBroker(leader);
            int survivor = leader % 3;
            assertThat(text(survivor, last.getId())).contains("boolean");
            assertThat(stub(survivor).registerSchema(avro("next", "'bytes'")).getId())
                    .isEqualTo(last.getId() + 1);
        } finally {
            channels.forEach(ManagedChannel::shutdownNow);
        }
    }

    private void registersConcurrently() throws Exception {
        assertThat(concurrently(100, i -> withField("first"))).containsOnly(1);
        assertThat(concurrently(100, i -> withField("second"))).containsOnly(2);
        List<Integer> ids = concurrently(12, i -> withField("field" + i + "_"));
        for (int i = 0; i < ids.size(); i++) {
            assertThat(text(i + 1, ids.get(i))).contains("field" + i + "_");
        }
        assertThat(stub(1).listSubjectVersions(ListSubjectVersionsRequest.getDefaultInstance())
                        .getVersionsList())
                .hasSize(14);
    }

    private void checksCompatibility() {
        setLevel(Compatibility.NONE);
        Stream.of("'string'", "'long'").forEach(type -> stub(0).registerSchema(avro("n", type)));
        assertThat(levelsAllowing("'double'")).containsExactly("BACKWARD", "NONE");
        assertThat(levelsAllowing("'int'")).containsExactly("FORWARD", "NONE");
        assertThat(levelsAllowing("['long']")).containsExactly("BACKWARD", "FORWARD", "FULL", "NONE");
        assertThat(levelsAllowing("['long','string']")).containsExactly("BACKWARD", "BACKWARD_TRANSITIVE", "NONE");

        setLevel(Compatibility.FULL);
        assertThat(stub(1).registerSchema(avro("n", " 'string' ")).getVersion()).isEqualTo(1);
        var json = avro("n", "{}").toBuilder();
        json.getSchemaBuilder().setType(SchemaDefinition.Type.JSON);
        Map.of(
                        json.build(),
                        "schema type is JSON",
                        avro("n", "'int'"),
                        "cannot read version 2",
                        avro("n", "{"),
                        "Invalid schema",
                        avro(":.ctx:n", "'int'"),
                        "contexts are not supported")
                .forEach((request, problem) -> assertThatThrownBy(() -> stub(2).registerSchema(request))
                        .hasMessageContaining(problem));
    }

    private List<String> levelsAllowing(String type) {
        List<String> allowing = new ArrayList<>();
        var check = CheckSchemaRequest.newBuilder()
                .setSubject("n")
                .setSchema(avro("n", type).getSchema());
        for (Compatibility level : EnumSet.range(Compatibility.BACKWARD, Compatibility.NONE)) {
            setLevel(level);
            if (stub(1).checkSchema(check.build()).getProblemsCount() == 0) {
                allowing.add(level.name());
            }
        }
        return allowing;
    }

    private void setLevel(Compatibility level) {
        stub(2).alterSchemaConfig(AlterSchemaConfigRequest.newBuilder()
                .setConfig(SchemaConfig.newBuilder().setCompatibility(level))
                .build());
    }

    private List<Integer> concurrently(int count, IntFunction<RegisterSchemaRequest> request) throws Exception {
        List<Future<SubjectVersion>> calls = new ArrayList<>();
        for (int i = 0; i < count; i++) {
            calls.add(SchemaServiceGrpc.newFutureStub(channels.get(i % 3))
                    .withDeadlineAfter(60, TimeUnit.SECONDS)
                    .registerSchema(request.apply(i)));
        }
        List<Integer> ids = new ArrayList<>();
        for (Future<SubjectVersion> call : calls) {
            ids.add(call.get().getId());
        }
        return ids;
    }

    private String text(int broker, int id) {
        return stub(broker)
                .getSchema(GetSchemaRequest.newBuilder().setId(id).build())
                .getSchema()
                .getDefinition()
                .getText();
    }

    private SchemaServiceGrpc.SchemaServiceBlockingStub stub(int broker) {
        return SchemaServiceGrpc.newBlockingStub(channels.get(broker % 3));
    }

    private static RegisterSchemaRequest withField(String name) {
        return avro(
                SUBJECT, "{'type':'record','name':'R','fields':[{'name':'" + name + "','type':'int','default':0}]}");
    }

    private static RegisterSchemaRequest avro(String subject, String text) {
        return RegisterSchemaRequest.newBuilder()
                .setSubject(subject)
                .setSchema(SchemaDefinition.newBuilder().setText(text.replace('\'', '"')))
                .build();
    }
}
