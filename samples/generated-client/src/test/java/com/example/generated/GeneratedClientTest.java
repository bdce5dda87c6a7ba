package com.example.generated;

import static org.junit.jupiter.api.Assertions.assertEquals;

import akka.actor.ActorSystem;
import akka.grpc.GrpcClientSettings;
import com.google.protobuf.ByteString;
import io.millrace.protocol.v1.AdminServiceClient;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.MessageServiceClient;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import java.net.URI;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** Calls an embedded broker with the generated code. This project has older Akka and gRPC versions than the broker. */
@ExtendWith(MillraceExtension.class)
class GeneratedClientTest {
    private final ActorSystem system = ActorSystem.create();

    @AfterEach
    void stop() {
        system.terminate();
    }

    @Test
    void writesAndReadsARecord(EmbeddedCluster cluster) {
        URI broker = URI.create("//" + cluster.bootstrap());
        var settings = GrpcClientSettings.connectToServiceAt(broker.getHost(), broker.getPort(), system)
                .withTls(false);
        var messages = MessageServiceClient.create(settings, system);
        var topic = CreateTopicRequest.newBuilder().setName("greetings").setPartitions(1);
        AdminServiceClient.create(settings, system)
                .createTopic(topic.build())
                .toCompletableFuture()
                .join();

        var produce = ProduceRequest.newBuilder().setTopic("greetings");
        produce.getRecordsBuilder().addRecordsBuilder().setValue(ByteString.copyFromUtf8("hello"));
        messages.produce(produce.build()).toCompletableFuture().join();

        var fetched =
                messages.fetch(FetchRequest.newBuilder().setTopic("greetings").build());
        assertEquals(
                "hello",
                fetched.toCompletableFuture().join().getRecords(0).getValue().toStringUtf8());
    }
}
