import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.acl.AccessControlEntry;
import org.apache.kafka.common.acl.AclBinding;
import org.apache.kafka.common.acl.AclOperation;
import org.apache.kafka.common.acl.AclPermissionType;
import org.apache.kafka.common.config.ConfigResource;
import org.apache.kafka.common.resource.PatternType;
import org.apache.kafka.common.resource.ResourcePattern;
import org.apache.kafka.common.resource.ResourceType;
import org.apache.kafka.common.serialization.StringSerializer;

/**
 * The workload of .ci/mirror. It writes transactions to a plain and a compacted topic, and aborts every third, until
 * its standard input has data. The argument is Kafka's address.
 */
public final class MirrorSource {
    private static final TopicPartition LEDGER = new TopicPartition("mirrored-ledger", 0);
    private static final String TABLE = "mirrored-table";

    public static void main(String[] args) throws Exception {
        Map<String, Object> config = Map.of("bootstrap.servers", args[0], "transactional.id", "source");
        try (Admin admin = Admin.create(config);
                var producer = new KafkaProducer<>(config, new StringSerializer(), new StringSerializer())) {
            var compacted = Map.of("cleanup.policy", "compact", "segment.ms", "500", "min.cleanable.dirty.ratio", "0");
            var ledger = new NewTopic(LEDGER.topic(), 2, (short) 1).configs(Map.of("retention.ms", "86400000"));
            admin.createTopics(List.of(ledger, new NewTopic(TABLE, 1, (short) 1).configs(compacted))).all().get();
            admin.createAcls(List.of(
                    rule(AclPermissionType.ALLOW, "User:alice", "10.0.0.1"),
                    rule(AclPermissionType.ALLOW, "User:bob", "*"),
                    rule(AclPermissionType.DENY, "User:bob", "10.0.0.0/8"),
                    rule(AclPermissionType.DENY, "User:carol", "*"))).all().get();
            producer.initTransactions();
            createQueue(admin, producer);
            for (int round = 0; System.in.available() == 0; round++) {
                boolean aborts = round % 3 == 2;
                producer.beginTransaction();
                for (int i = 0; i < 50; i++) {
                    String value = (aborts ? "aborted-" : "committed-") + round + "-" + i;
                    var entry = new ProducerRecord<>(LEDGER.topic(), i % 2, "key-" + i, value);
                    entry.headers().add("round", Integer.toString(round).getBytes());
                    producer.send(entry);
                    producer.send(new ProducerRecord<>(TABLE, "key-" + (round + i), i % 7 == round % 7 ? null : value));
                }
                producer.flush();
                Thread.sleep(50); // limits the rate, and lets the mirror meet open transactions
                if (aborts) {
                    producer.abortTransaction();
                } else {
                    producer.commitTransaction();
                }
                if (round == 1) {
                    admin.deleteRecords(Map.of(LEDGER, RecordsToDelete.beforeOffset(5))).all().get();
                    admin.alterConsumerGroupOffsets("mirrored", Map.of(LEDGER, new OffsetAndMetadata(17))).all().get();
                    System.out.println("writing");
                }
            }
        }
    }

    /** Leaves a share group with 20 finished jobs, 100 waiting ones and a setting. */
    private static void createQueue(Admin admin, KafkaProducer<String, String> producer) throws Exception {
        var jobs = new TopicPartition("mirrored-jobs", 0);
        admin.createTopics(List.of(new NewTopic(jobs.topic(), 1, (short) 1))).all().get();
        producer.beginTransaction();
        for (int i = 0; i < 120; i++) {
            producer.send(new ProducerRecord<>(jobs.topic(), "job-" + i));
        }
        producer.commitTransaction();
        var group = new ConfigResource(ConfigResource.Type.GROUP, "mirrored-workers");
        var lock = new ConfigEntry("share.record.lock.duration.ms", "43210");
        var change = new AlterConfigOp(lock, AlterConfigOp.OpType.SET);
        admin.incrementalAlterConfigs(Map.of(group, List.of(change))).all().get();
        admin.alterShareGroupOffsets(group.name(), Map.of(jobs, 20L)).all().get();
    }

    private static AclBinding rule(AclPermissionType permission, String principal, String host) {
        return new AclBinding(
                new ResourcePattern(ResourceType.TOPIC, "mirrored-", PatternType.PREFIXED),
                new AccessControlEntry(principal, host, AclOperation.ALL, permission));
    }
}
