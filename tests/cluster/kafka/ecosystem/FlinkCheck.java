import java.util.List;
import java.util.UUID;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.stream.IntStream;
import org.apache.flink.api.common.eventtime.WatermarkStrategy;
import org.apache.flink.api.common.functions.RichMapFunction;
import org.apache.flink.api.common.serialization.SimpleStringSchema;
import org.apache.flink.api.common.state.CheckpointListener;
import org.apache.flink.connector.base.DeliveryGuarantee;
import org.apache.flink.connector.kafka.sink.KafkaRecordSerializationSchema;
import org.apache.flink.connector.kafka.sink.KafkaSink;
import org.apache.flink.connector.kafka.sink.TransactionNamingStrategy;
import org.apache.flink.connector.kafka.source.KafkaSource;
import org.apache.flink.runtime.state.FunctionInitializationContext;
import org.apache.flink.runtime.state.FunctionSnapshotContext;
import org.apache.flink.streaming.api.checkpoint.CheckpointedFunction;
import org.apache.flink.streaming.api.environment.StreamExecutionEnvironment;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;

/**
 * A Flink job in a MiniCluster that copies numbers to two exactly-once sinks, one for each way of naming transactions.
 * Arguments: HOST:PORT, and optionally the pid of a broker to kill.
 */
public class FlinkCheck {
    private static final String ID = "flink-" + UUID.randomUUID();
    private static final AtomicLong completedCheckpoint = new AtomicLong();
    private static volatile boolean crashRequested;
    private static volatile boolean restored;
    private static int sent;

    /**
     * A function that fails subtask 0 after a checkpoint has completed, but before the chained sinks are notified. The
     * restored job must commit their open transactions with the saved producer ids and epochs. It also repeats the
     * commits of subtask 1.
     */
    static class Crash extends RichMapFunction<String, String> implements CheckpointedFunction, CheckpointListener {
        private long snapshot;
        private long notified;

        @Override
        public String map(String value) throws Exception {
            int subtask = getRuntimeContext().getTaskInfo().getIndexOfThisSubtask();
            if (crashRequested && subtask == 0 && snapshot > notified) {
                Checks.await("a checkpoint with open transactions", true, () -> completedCheckpoint.get() >= snapshot);
                restored = false;
                crashRequested = false;
                throw new IllegalStateException("planned failure");
            }
            return value;
        }

        @Override
        public void initializeState(FunctionInitializationContext context) {
            restored = context.isRestored();
        }

        @Override
        public void snapshotState(FunctionSnapshotContext context) {
            snapshot = context.getCheckpointId();
        }

        @Override
        public void notifyCheckpointComplete(long checkpoint) {
            notified = checkpoint;
            completedCheckpoint.accumulateAndGet(checkpoint, Math::max);
        }
    }

    public static void main(String[] args) {
        Checks.runAndExit(() -> {
            var admin = Admin.create(Checks.config(args[0]));
            var producer = new KafkaProducer<String, String>(Checks.config(args[0]));
            startJob(args[0], admin);
            sendDuringCheckpoints(producer);
            if (args.length > 1 && !ProcessHandle.of(Long.parseLong(args[1])).orElseThrow().destroyForcibly()) {
                throw new AssertionError("Could not kill the broker with pid " + args[1]);
            }
            sendDuringCheckpoints(producer);
            crashRequested = true;
            sendUntil(producer, "a restore from the checkpoint", () -> !crashRequested && restored);
            sendDuringCheckpoints(producer);

            Checks.await("committed offsets", (long) sent, () -> Checks.committedSum(admin, ID));
            for (var naming : TransactionNamingStrategy.values()) {
                Checks.await(
                        "each of " + sent + " records once, with " + naming,
                        IntStream.range(0, sent).boxed().toList(),
                        () -> Checks.sortedNumbers(args[0], ID + naming));
            }
        });
    }

    private static void startJob(String bootstrap, Admin admin) throws Exception {
        admin.createTopics(List.of(Checks.topic(ID, 6))).all().get();
        var environment = StreamExecutionEnvironment.createLocalEnvironment(2).enableCheckpointing(1000);
        var source = KafkaSource.<String>builder()
                .setBootstrapServers(bootstrap)
                .setTopics(ID)
                .setGroupId(ID)
                .setValueOnlyDeserializer(new SimpleStringSchema())
                .build();
        var numbers = environment.fromSource(source, WatermarkStrategy.noWatermarks(), ID).rebalance().map(new Crash());
        for (var naming : TransactionNamingStrategy.values()) {
            admin.createTopics(List.of(Checks.topic(ID + naming, 6))).all().get();
            numbers.sinkTo(KafkaSink.<String>builder()
                    .setBootstrapServers(bootstrap)
                    .setDeliveryGuarantee(DeliveryGuarantee.EXACTLY_ONCE)
                    .setTransactionalIdPrefix(ID + naming)
                    .setTransactionNamingStrategy(naming)
                    .setProperty("transaction.timeout.ms", "900000") // Kafka also refuses Flink's default of 1 hour
                    .setRecordSerializer(KafkaRecordSerializationSchema.<String>builder()
                            .setTopic(ID + naming)
                            .setKeySerializationSchema(new SimpleStringSchema())
                            .setValueSerializationSchema(new SimpleStringSchema())
                            .build())
                    .build());
        }
        environment.executeAsync();
    }

    private static void sendDuringCheckpoints(KafkaProducer<String, String> producer) throws Exception {
        long last = completedCheckpoint.get() + 4;
        sendUntil(producer, "checkpoint " + last, () -> completedCheckpoint.get() >= last);
    }

    private static void sendUntil(KafkaProducer<String, String> producer, String what, BooleanSupplier condition)
            throws Exception {
        Checks.await(what, true, () -> {
            for (int i = 0; i < 50; i++, sent++) {
                producer.send(new ProducerRecord<>(ID, "" + sent, "" + sent));
                Thread.sleep(10); // spreads the records, so that some arrive during a checkpoint
            }
            return condition.getAsBoolean();
        });
    }
}
