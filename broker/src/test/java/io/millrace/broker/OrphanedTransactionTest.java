package io.millrace.broker;

import static org.assertj.core.api.Assertions.assertThat;

import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import com.google.protobuf.ByteString;
import io.millrace.coordinator.format.GroupCommand;
import io.millrace.coordinator.group.state.GroupMessages;
import io.millrace.coordinator.group.state.OffsetAndMetadata;
import io.millrace.coordinator.runtime.CommonMessages;
import io.millrace.node.capacity.Owner;
import io.millrace.node.routing.PartitionGateway;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.RequestListener;
import io.millrace.node.routing.RequestRouter;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.KeyPartitioner;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.BeginTransactionRequest;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.EndTransactionRequest;
import io.millrace.protocol.v1.FetchOffsetsRequest;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.PartitionCommit;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.Transaction;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.raft.model.Payload;
import io.millrace.testing.Await;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Tests the check for orphaned transactions. Orphans cannot be created through the API, so the test uses a router. */
@Tag("slow")
@Timeout(120)
class OrphanedTransactionTest {
    private static final String NAME = "orders";
    private static final long ORPHAN = 1L << 50;

    @Test
    void orphansAreAbortedAndALiveTransactionIsNot(@TempDir Path directory) throws Exception {
        try (TestBroker broker =
                TestBroker.start(directory, Map.of("millrace.transactions.orphan-check-interval", "50ms"))) {
            var admin = AdminServiceGrpc.newBlockingStub(broker.channel());
            var messages = MessageServiceGrpc.newBlockingStub(broker.channel());
            var groups = GroupServiceGrpc.newBlockingStub(broker.channel());
            var transactions = TransactionServiceGrpc.newBlockingStub(broker.channel());
            Topic topic = admin.createTopic(CreateTopicRequest.newBuilder()
                            .setName(NAME)
                            .setPartitions(1)
                            .build())
                    .getTopic();
            Transaction live = transactions
                    .beginTransaction(BeginTransactionRequest.newBuilder()
                            .setTransactionalId(NAME)
                            .setTimeoutMillis(600_000)
                            .build())
                    .getTransaction();
            messages.produce(ProduceRequest.newBuilder()
                    .setTopic(NAME)
                    .setPartition(0)
                    .setTransaction(live)
                    .setRecordBatches(ByteString.copyFrom(batch(live.getProducerId(), live.getProducerEpoch(), "live")))
                    .build());
            groups.commitOffsets(CommitOffsetsRequest.newBuilder()
                    .setGroup(NAME)
                    .setTransaction(live)
                    .addOffsets(PartitionCommit.newBuilder().setTopic(NAME).setOffset(1))
                    .build());

            PartitionTarget partition = new PartitionTarget(NAME, topic.getId(), 0);
            send(
                    broker,
                    partition,
                    new PartitionRequest.Produce(Payload.wrap(batch(ORPHAN, 0, "orphan")), 1, Payload.EMPTY, 1));
            sendOrphanedOffset(
                    broker,
                    admin.describeTopic(DescribeTopicRequest.newBuilder()
                                    .setName(TopicName.GROUPS)
                                    .build())
                            .getTopic(),
                    partition);

            // The live transaction is older, so every check that has found an orphan has seen it too.
            Await.untilAsserted(() ->
                    assertThat(broker.http("/metrics").body()).contains("millrace_transactions_orphaned_total 2.0"));
            transactions.commitTransaction(
                    EndTransactionRequest.newBuilder().setTransaction(live).build());

            var fetched =
                    messages.fetch(FetchRequest.newBuilder().setTopic(NAME).build());
            assertThat(fetched.getRecordsList())
                    .extracting(record -> record.getValue().toStringUtf8())
                    .containsExactly("live");
            assertThat(fetched.getLastStableOffset()).isEqualTo(4);
            assertThat(groups.fetchOffsets(FetchOffsetsRequest.newBuilder()
                                    .setGroup(NAME)
                                    .setRequireStable(true)
                                    .build())
                            .getOffsetsList())
                    .extracting(offset -> offset.getOffset())
                    .containsExactly(1L);
        }
    }

    private static byte[] batch(long producerId, int epoch, String value) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1 << 10).transactional(producerId, (short) epoch, 0);
        builder.tryAppend(System.currentTimeMillis(), null, Bytes.utf8(value), List.of());
        return builder.build().toByteArray();
    }

    private static void sendOrphanedOffset(TestBroker broker, Topic groups, PartitionTarget partition) {
        var offset = GroupMessages.partitionOffset(partition.key(), NAME, new OffsetAndMetadata(2, ""));
        var commit = GroupCommand.TransactionalCommit.newBuilder()
                .setCommit(GroupCommand.Commit.newBuilder().setGroup(NAME).addOffsets(offset))
                .setProducerId(ORPHAN)
                .setTransactionNumber(1);
        Payload command = CommonMessages.call(
                GroupCommand.newBuilder().setTransactionalCommit(commit).build(), Owner.NONE, "");
        int index = KeyPartitioner.forKey(Bytes.utf8(NAME), groups.getPartitionsCount());
        send(
                broker,
                new PartitionTarget(groups.getName(), groups.getId(), index),
                new PartitionRequest.Coordinate(command, 0, false, true));
    }

    private static void send(TestBroker broker, PartitionTarget target, PartitionRequest request) {
        ActorRef<RequestRouter.Command> router = ActorRefResolver.createExtension(
                        broker.broker().system())
                .resolveActorRef(broker.broker().system().address() + "/user/request-router-0");
        PartitionGateway gateway = new PartitionGateway(
                        List.of(router), NodeWiring::monotonicMillis, () -> 1 << 20, () -> 1, RequestListener.NONE)
                .as(Owner.NONE);
        gateway.send(target, request, gateway.nowMillis() + 60_000)
                .response()
                .toCompletableFuture()
                .join();
    }
}
