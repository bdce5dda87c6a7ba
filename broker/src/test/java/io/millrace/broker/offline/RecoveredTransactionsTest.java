package io.millrace.broker.offline;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowable;
import static org.assertj.core.api.Assertions.tuple;

import com.google.protobuf.ByteString;
import io.millrace.broker.TestBroker;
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
import io.millrace.protocol.v1.PartitionRecoveryPlan;
import io.millrace.protocol.v1.ProduceRequest;
import io.millrace.protocol.v1.RecoverPartitionsRequest;
import io.millrace.protocol.v1.RecoveryAction;
import io.millrace.protocol.v1.Transaction;
import io.millrace.protocol.v1.TransactionServiceGrpc;
import io.millrace.raft.log.storage.FileStorage;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Recovers a broker on which a partition is older than its coordinator, and a coordinator than its participants. */
@Tag("slow")
@Timeout(120)
class RecoveredTransactionsTest {
    private static final String STALE = "stale";
    private static final String INTACT = "intact";

    @Test
    void laterCommitsExposeNoEarlierRecordsOrOffsets(@TempDir Path root) throws Exception {
        Path data = root.resolve("data");
        int coordinator;
        List<Path> copies;
        // Without the redo log, the directory of a running replica is complete.
        try (TestBroker broker = TestBroker.start(data, Map.of("millrace.redo-log-size", "0"))) {
            var admin = AdminServiceGrpc.newBlockingStub(broker.channel());
            for (String topic : List.of(STALE, INTACT)) {
                admin.createTopic(CreateTopicRequest.newBuilder()
                        .setName(topic)
                        .setPartitions(1)
                        .build());
            }
            Transaction aborted = begin(broker, "aborter");
            Transaction committed = begin(broker, "committer");
            Transaction abandoned = begin(broker, "forgotten");
            produce(broker, aborted, STALE, "aborted");
            produce(broker, committed, STALE, "committed");
            int count = admin.describeTopic(DescribeTopicRequest.newBuilder()
                            .setName(TopicName.TRANSACTIONS)
                            .build())
                    .getTopic()
                    .getPartitionsCount();
            coordinator = KeyPartitioner.forKey(Bytes.utf8("forgotten"), count);
            assertThat(List.of("aborter", "committer"))
                    .noneMatch(id -> KeyPartitioner.forKey(Bytes.utf8(id), count) == coordinator);
            copies = List.of(copy(data, STALE + "-0"), copy(data, TopicName.TRANSACTIONS + "-" + coordinator));

            TransactionServiceGrpc.newBlockingStub(broker.channel())
                    .abortTransaction(EndTransactionRequest.newBuilder()
                            .setTransaction(aborted)
                            .build());
            commit(broker, committed);
            produce(broker, abandoned, INTACT, "abandoned");
            commitOffset(broker, abandoned, STALE);
        }
        for (Path copy : copies) {
            FileStorage.move(copy, data.resolve("replicas").resolve(copy.getFileName()));
        }

        try (TestBroker broker = TestBroker.start(data, Map.of("millrace.transactions.orphan-check-interval", "1s"))) {
            var request = RecoverPartitionsRequest.newBuilder();
            request.addPartitionsBuilder().setTopic(STALE);
            request.addPartitionsBuilder().setTopic(TopicName.TRANSACTIONS).setPartition(coordinator);
            var admin = AdminServiceGrpc.newBlockingStub(broker.channel());
            Await.until(
                    "both replicas have found their loss",
                    () -> admin.recoverPartitions(request.setDryRun(true).build()).getPartitionsList().stream()
                            .noneMatch(plan -> plan.getAction() == RecoveryAction.RECOVERY_ACTION_KEEP));
            var stale = request.clone().setDryRun(false);
            stale.getPartitionsBuilderList().forEach(partition -> partition.setMinEndOffset(1_000));
            assertThat(admin.recoverPartitions(stale.build()).getPartitionsList())
                    .allMatch(plan -> plan.getAction() == RecoveryAction.RECOVERY_ACTION_BLOCKED);
            assertThat(admin.recoverPartitions(request.setDryRun(false).build())
                            .getPartitions(0)
                            .getTransactionsList())
                    .extracting(
                            PartitionRecoveryPlan.Transaction::getFirstOffset,
                            PartitionRecoveryPlan.Transaction::getCommitted)
                    .containsExactlyInAnyOrder(tuple(0L, false), tuple(1L, true));

            List<Throwable> rejections = new ArrayList<>();
            Map.of("aborter", STALE, "forgotten", INTACT).forEach((id, topic) -> {
                Transaction next = begin(broker, id);
                // Even a rejected write makes the partition a participant, which gets the commit marker.
                rejections.add(catchThrowable(() -> produce(broker, next, topic, "new")));
                commitOffset(broker, next, INTACT);
                commit(broker, next);
            });
            var groups = GroupServiceGrpc.newBlockingStub(broker.channel());
            List<String> intact = read(broker, INTACT); // waits for the check for orphaned transactions
            List<String> offsets =
                    groups
                            .fetchOffsets(FetchOffsetsRequest.newBuilder()
                                    .setGroup("g")
                                    .build())
                            .getOffsetsList()
                            .stream()
                            .map(offset -> offset.getTopic())
                            .toList();
            assertThat(List.of(read(broker, STALE), intact, offsets))
                    .as("rejected writes: %s", rejections)
                    .isEqualTo(List.of(List.of("committed", "new"), List.of("new"), List.of(INTACT)));
        }
    }

    private static Path copy(Path data, String partition) throws IOException {
        Path log = OfflineLog.replicasIn(data.resolve("replicas")).stream()
                .filter(path -> path.getFileName().toString().startsWith(partition + "~"))
                .findFirst()
                .orElseThrow();
        Path copy = Files.createDirectory(data.resolveSibling(log.getFileName()));
        for (String file : FileStorage.in(log).list()) {
            Files.copy(log.resolve(file), copy.resolve(file));
        }
        return copy;
    }

    private static Transaction begin(TestBroker broker, String id) {
        return TransactionServiceGrpc.newBlockingStub(broker.channel())
                .beginTransaction(BeginTransactionRequest.newBuilder()
                        .setTransactionalId(id)
                        .setTimeoutMillis(600_000)
                        .build())
                .getTransaction();
    }

    private static void produce(TestBroker broker, Transaction transaction, String topic, String value) {
        var request =
                ProduceRequest.newBuilder().setTopic(topic).setPartition(0).setTransaction(transaction);
        var batch = new RecordBatchBuilder(1 << 10)
                .transactional(transaction.getProducerId(), (short) transaction.getProducerEpoch(), 0);
        batch.tryAppend(System.currentTimeMillis(), null, Bytes.utf8(value), List.of());
        MessageServiceGrpc.newBlockingStub(broker.channel())
                .produce(request.setRecordBatches(
                                ByteString.copyFrom(batch.build().toByteArray()))
                        .build());
    }

    private static void commitOffset(TestBroker broker, Transaction transaction, String topic) {
        GroupServiceGrpc.newBlockingStub(broker.channel())
                .commitOffsets(CommitOffsetsRequest.newBuilder()
                        .setGroup("g")
                        .setTransaction(transaction)
                        .addOffsets(PartitionCommit.newBuilder().setTopic(topic).setOffset(1))
                        .build());
    }

    private static void commit(TestBroker broker, Transaction transaction) {
        TransactionServiceGrpc.newBlockingStub(broker.channel())
                .commitTransaction(EndTransactionRequest.newBuilder()
                        .setTransaction(transaction)
                        .build());
    }

    private static List<String> read(TestBroker broker, String topic) {
        var messages = MessageServiceGrpc.newBlockingStub(broker.channel());
        var request = FetchRequest.newBuilder().setTopic(topic).setMaxWaitMillis(5_000);
        List<String> values = new ArrayList<>();
        for (long end = 1; request.getOffset() < end; ) {
            var fetched = messages.fetch(request.build());
            fetched.getRecordsList()
                    .forEach(record -> values.add(record.getValue().toStringUtf8()));
            request.setOffset(fetched.getNextOffset());
            end = fetched.getHighWatermark();
        }
        return values;
    }
}
