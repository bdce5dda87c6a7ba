package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.protocol.protobuf.AclConversions;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.CreateAclsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.FetchStreamRequest;
import io.millrace.protocol.v1.FetchStreamResponse;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests that one principal cannot exhaust the in-memory capacities of a real broker. */
@Tag("slow")
@Timeout(120)
class BrokerFairShareTest {
    private static TestBroker broker;

    @BeforeAll
    static void start(@TempDir Path directory) throws Exception {
        broker = TestBroker.startSecure(
                directory,
                Map.of("millrace.client.max-connections-per-address", "20", "millrace.client.pending-requests", "10"));
    }

    @AfterAll
    static void stop() {
        broker.close();
    }

    private static RawGrpcStream connect(String user) throws IOException {
        return RawGrpcStream.openAs(broker, user, "FetchStream");
    }

    @Test
    void connectionsOfOnePrincipalLeaveSomeForOthersAtTheSameAddress() throws Exception {
        List<RawGrpcStream> held = new ArrayList<>();
        do {
            held.add(connect("mallory"));
        } while (held.size() < 20 && held.get(held.size() - 1).isAccepted());

        assertThat(held).hasSizeBetween(17, 19);
        try (RawGrpcStream bob = connect("bob")) {
            assertThat(bob.isAccepted()).isTrue();
        }
        assertThat(broker.http("/api/v1/health").body()).contains("connections_per_address", "User:mallory");
        assertThat(broker.http("/metrics").body())
                .contains("grpc_calls", "response_bytes", "connection_bytes", "request_bytes");
        for (RawGrpcStream connection : held) {
            connection.close();
        }
    }

    @Test
    void waitingFetchesOfOnePrincipalLeaveSomeForOthers() throws Exception {
        var _ = AdminServiceGrpc.newBlockingStub(broker.channel())
                .createTopic(CreateTopicRequest.newBuilder()
                        .setName("t")
                        .setPartitions(1)
                        .setReplicationFactor(1)
                        .build());
        var unusedToo = SecurityServiceGrpc.newBlockingStub(broker.channel())
                .createAcls(CreateAclsRequest.newBuilder()
                        .addAcls(AclConversions.toProto(
                                Acl.allow(Principal.ANY_USER, Operation.READ, Resource.topic("t"))))
                        .build());
        try (RawGrpcStream eve = connect("eve");
                RawGrpcStream bob = connect("bob")) {
            for (int id = 1; id <= 11; id++) {
                eve.send(fetch(id, 30_000));
            }
            for (int rejected = 0; rejected < 2; rejected++) {
                assertThat(eve.receive(FetchStreamResponse.parser()).toString()).contains("OVERLOADED", "fair share");
            }

            bob.send(fetch(1, 0));
            assertThat(bob.receive(FetchStreamResponse.parser()).hasResponse()).isTrue();
        }
    }

    private static FetchStreamRequest fetch(int id, int waitMillis) {
        return FetchStreamRequest.newBuilder()
                .setCorrelationId(id)
                .setRequest(SingleBrokerTestBase.fetch("t", 0, 0).setMaxWaitMillis(waitMillis))
                .build();
    }
}
