package io.millrace.grpc;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.ActorSystem;
import akka.grpc.GrpcClientSettings;
import akka.stream.javadsl.Sink;
import akka.stream.javadsl.Source;
import com.google.protobuf.ByteString;
import io.millrace.client.common.HostPort;
import io.millrace.protocol.v1.AdminServiceClient;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.MessageServiceClient;
import io.millrace.protocol.v1.ProduceStreamRequest;
import io.millrace.protocol.v1.ProduceStreamResponse;
import io.millrace.testing.Ports;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.ExtendWith;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The application in {@code samples/akka-application} also tests TLS, streams and the loss of a broker. */
@Tag("slow")
@Timeout(180)
@ExtendWith(MillraceExtension.class)
class MillraceGrpcTest {
    private static final ActorSystem SYSTEM = ActorSystem.create();

    @AfterAll
    static void stop() {
        SYSTEM.terminate();
    }

    @ParameterizedTest
    @ValueSource(strings = {"netty", "akka-http"})
    void akkasOwnSettingsWork(String backend, EmbeddedCluster cluster) {
        HostPort broker = HostPort.parse(cluster.bootstrap());
        var settings = GrpcClientSettings.connectToServiceAt(broker.host(), broker.port(), SYSTEM)
                .withTls(false)
                .withBackend(backend);

        assertRoundTrip(settings, backend);
    }

    @Test
    void brokersThatAreDownAreSkipped(EmbeddedCluster cluster) {
        String bootstrap = "127.0.0.1:" + Ports.reserveOne() + "," + cluster.bootstrap();

        assertRoundTrip(MillraceGrpc.settings(bootstrap, SYSTEM), "skipped");
    }

    private static void assertRoundTrip(GrpcClientSettings settings, String topic) {
        AdminServiceClient.create(settings, SYSTEM)
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName(topic)
                        .setPartitions(1)
                        .build())
                .toCompletableFuture()
                .join();
        var messages = MessageServiceClient.create(settings, SYSTEM);
        ByteString value = ByteString.copyFromUtf8("x".repeat(200_000));
        var request = ProduceStreamRequest.newBuilder();
        request.getRequestBuilder()
                .setTopic(topic)
                .getRecordsBuilder()
                .addRecordsBuilder()
                .setValue(value);

        var responses =
                messages.produceStream(Source.repeat(request.build()).take(3)).runWith(Sink.seq(), SYSTEM);
        assertThat(responses.toCompletableFuture().join()).hasSize(3).allMatch(ProduceStreamResponse::hasResponse);

        var fetched = messages.fetch(FetchRequest.newBuilder().setTopic(topic).build());
        assertThat(fetched.toCompletableFuture().join().getRecordsList())
                .hasSize(3)
                .allMatch(record -> record.getValue().equals(value));
    }
}
