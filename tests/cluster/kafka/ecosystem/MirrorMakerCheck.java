import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.AlterConfigOp;
import org.apache.kafka.clients.admin.ConfigEntry;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.RecordsToDelete;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.clients.producer.KafkaProducer;
import org.apache.kafka.clients.producer.ProducerRecord;
import org.apache.kafka.common.TopicPartition;
import org.apache.kafka.common.config.ConfigResource;

/** A check of both directions of MirrorMaker 2. Arguments: the addresses of the clusters "kafka" and "millrace". */
public class MirrorMakerCheck {
    public static void main(String[] args) {
        Checks.runAndExit(() -> {
            var flows = List.of(new Flow("kafka", args[0], args[1]), new Flow("millrace", args[1], args[0]));
            for (var flow : flows) flow.prepare();
            System.out.println("prepared");
            for (var flow : flows) flow.verify("86400000");
            for (var flow : flows) flow.change("172800000");
            for (var flow : flows) flow.verify("172800000");
        });
    }

    /** One direction. Its topic and its group have the same name. */
    record Flow(String alias, String from, String to, Admin source, Admin target, String name) {
        Flow(String alias, String from, String to) {
            this(alias, from, to, admin(from), admin(to), "mirrored-" + UUID.randomUUID());
        }

        /** Deletes 40 of 100 records, so that the group's offset has to be translated. */
        void prepare() throws Exception {
            source.createTopics(List.of(Checks.topic(name, 1).configs(Map.of("retention.ms", "86400000")))).all().get();
            produce(0);
            var partition = new TopicPartition(name, 0);
            source.deleteRecords(Map.of(partition, RecordsToDelete.beforeOffset(40))).all().get();
            source.alterConsumerGroupOffsets(name, Map.of(partition, new OffsetAndMetadata(100))).all().get();
        }

        void change(String retention) throws Exception {
            var set = new AlterConfigOp(new ConfigEntry("retention.ms", retention), AlterConfigOp.OpType.SET);
            source.incrementalAlterConfigs(Map.of(resource(name), List.of(set))).all().get();
            source.createPartitions(Map.of(name, NewPartitions.increaseTo(2))).all().get();
            produce(1);
        }

        void verify(String retention) throws Exception {
            var copy = resource(alias + "." + name);
            Checks.await("records from " + alias, contents(from, name), () -> contents(to, copy.name()));
            Checks.await("retention.ms=" + retention + " from " + alias, retention, () ->
                    target.describeConfigs(List.of(copy)).all().get().get(copy).get("retention.ms").value());
            Checks.await("the translated offset from " + alias, 60L, () -> Checks.committedSum(target, name));
            Checks.await("a checkpoint from " + alias, true, () ->
                    Checks.records(to, alias + ".checkpoints.internal").stream().anyMatch(r -> r.key().contains(name)));
            Checks.await("a heartbeat from " + alias, false, () -> Checks.records(to, alias + ".heartbeats").isEmpty());
        }

        private void produce(int partition) throws Exception {
            try (var producer = new KafkaProducer<String, String>(Checks.config(from))) {
                for (int i = 0; i < 100; i++) {
                    var record = new ProducerRecord<>(name, partition, "key-" + i, i % 10 == 0 ? null : "value-" + i);
                    record.headers().add("number", new byte[] {(byte) i});
                    producer.send(record).get();
                }
            }
        }
    }

    private static Admin admin(String bootstrap) {
        return Admin.create(Checks.config(bootstrap));
    }

    private static ConfigResource resource(String topic) {
        return new ConfigResource(ConfigResource.Type.TOPIC, topic);
    }

    private static List<String> contents(String bootstrap, String topic) {
        return Checks.records(bootstrap, topic).stream()
                .map(r -> "%d %d %s %s %s".formatted(r.partition(), r.timestamp(), r.key(), r.value(), r.headers()))
                .sorted()
                .toList();
    }
}
