package io.millrace.cluster.upgrade;

import static io.millrace.cluster.upgrade.UpgradedCluster.IDS;

import io.millrace.client.MillraceClient;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.consumer.FetchedRecords;
import io.millrace.client.consumer.OffsetAndMetadata;
import io.millrace.client.consumer.PartitionReader;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionSettings;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.client.queue.QueueConsumer;
import io.millrace.client.queue.QueueMessage;
import io.millrace.cluster.workload.Load;
import io.millrace.cluster.workload.LoadUser;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/** An upgrade from 1.0.0 with a full stop. The clients, and their open transactions, outlive the stop. */
final class FullStopUpgrade {
    private static final TopicPartition ORDERS = new TopicPartition("orders", 0);

    private final UpgradedCluster cluster;
    private final MillraceClient client;
    private final Producer producer;

    FullStopUpgrade(UpgradedCluster cluster) {
        this.cluster = cluster;
        this.client = cluster.client;
        this.producer = client.newProducer();
    }

    void run() throws Exception {
        configureAllOldSettings();
        cluster.bootstrap();
        writeTopics();
        consumeOrders();
        begin("committed").commitTransaction();
        begin("aborted").abortTransaction();
        TransactionalProducer open = begin("open");
        begin("abandoned");
        client.scheduler()
                .schedule(record("reminders", "k", "tomorrow"), Duration.ofDays(1))
                .join();
        awaitValues("routed", "acknowledged", "waiting");
        awaitValues("table", "kept", "latest");
        List<Object> before = describeState();
        cluster.checkConfig(1);

        // After an attempted rolling upgrade, the broker can return to 1.0.0.
        cluster.stop(3);
        cluster.startNew(3);
        cluster.awaitRefusal(3, "runs Millrace 1.0.0, which cannot form a cluster with this version");
        cluster.startOld(3);
        cluster.awaitHealthy();

        client.scheduler()
                .schedule(record("reminders", "k", "soon"), Duration.ofSeconds(20))
                .join();
        IDS.forEach(id -> cluster.brokers.process(id).orElseThrow().destroy());
        for (int id : IDS) {
            // 1.0.0 can reach its shutdown timeout, and then exits with code 1.
            cluster.log("broker " + id + " has stopped with exit code " + cluster.brokers.stop(id));
        }
        for (int id : IDS) {
            cluster.startNew(id);
        }
        cluster.awaitHealthy();
        cluster.expect(0, "feature level 1", "cluster features");

        awaitValues("reminders", "soon");
        cluster.checkEqual("the state", describeState(), before);
        checkUser();
        checkTopics();
        awaitValues("ledger", "committed");
        open.commitTransaction();
        client.transactionalProducer("abandoned").inTransaction(next -> send(next, "ledger", "k", "new"));
        awaitValues("ledger", "committed", "open", "new");
        cluster.raiseLevel();
        cluster.useLevel2("ledger");
        awaitValues("ledger", "committed", "open", "new");
        cluster.checkLogs();
        cluster.checkOldBuildIsRefused(/* alsoWithoutData= */ false);
    }

    /** Sets every setting of 1.0.0 to its default of that time, so that a removed name or a new limit shows. */
    private void configureAllOldSettings() throws IOException {
        String reference = Files.readString(cluster.oldBuild.resolve("broker/src/main/resources/reference.conf"));
        int start = reference.indexOf("\nmillrace {");
        String defaults = reference.substring(start, reference.indexOf("\n}", start)) + "\n}\n";
        for (int id : IDS) {
            Path file = cluster.brokers.configOf(id);
            Files.writeString(file, defaults + Files.readString(file));
        }
    }

    private void writeTopics() {
        for (String topic : List.of("orders", "routed", "ledger", "reminders", Load.topic())) {
            client.admin().createTopic(topic, 1, 3);
        }
        var compacted = Map.of("cleanup.policy", "compact", "segment.ms", "1", "min.cleanable.dirty.ratio", "0");
        client.admin().createTopic("table", 1, 3, compacted);
        client.routes().create("europe", "orders", "routed", "key == 'eu'", true);
        send(producer, "table", "a", "kept");
        send(producer, "table", "b", "replaced");
        send(producer, "table", "b", "latest");
        send(producer, "orders", "eu", "acknowledged");
        send(producer, "orders", "us", "rejected");
    }

    /** A queue and a group finish the first two of three orders. */
    private void consumeOrders() {
        try (QueueConsumer queue = client.queue("workers", "orders")) {
            receive(queue, 0).ack().join();
            receive(queue, 1).reject("poison").join();
        }
        consume(0, 2);
        send(producer, "orders", "eu", "waiting");
    }

    private void checkTopics() throws Exception {
        consume(2, 3);
        try (QueueConsumer queue = client.queue("workers", "orders")) {
            receive(queue, 2).ack().join();
        }
        awaitValues("orders.dlq", "rejected");
        awaitValues("table", "kept", "latest");
        send(producer, "table", "b", "new");
        awaitValues("table", "kept", "new");
        send(producer, "orders", "eu", "new");
        awaitValues("routed", "acknowledged", "waiting", "new");
        cluster.expect(0, "", "route resume europe --take-ownership");
        send(producer, "orders", "eu", "owned");
        awaitValues("routed", "acknowledged", "waiting", "new", "owned");
        awaitValues("orders", "acknowledged", "rejected", "waiting", "new", "owned");
    }

    private void checkUser() {
        Optional<Path> caFile = Optional.of(cluster.brokers.security().caFile());
        try (MillraceClient user = LoadUser.client(cluster.brokers.addresses().get(0), caFile)) {
            send(user.newProducer(), Load.topic(), "k", "allowed");
            var visible = user.admin().listTopics(false).stream().map(TopicDescription::name);
            cluster.checkEqual("the topics that the user may see", visible.toList(), List.of(Load.topic()));
        }
    }

    private List<Object> describeState() {
        return List.of(
                client.admin().describeCluster().clusterId(),
                client.security().listUsers(),
                Set.copyOf(client.security().listAcls()),
                client.scheduler().list("reminders", 10));
    }

    /** Begins a transaction that writes its transactional id to the ledger. */
    private TransactionalProducer begin(String id) {
        var transaction =
                client.transactionalProducer(id, TransactionSettings.DEFAULT.withTimeout(Duration.ofMinutes(15)));
        transaction.initTransactions();
        transaction.beginTransaction();
        send(transaction, "ledger", "k", id);
        return transaction;
    }

    private void consume(long startOffset, long endOffset) {
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withGroup("billing"))) {
            consumer.subscribe("orders");
            cluster.checkEqual(
                    "the group's offset", consumer.poll(Await.TIMEOUT).get(0).offset(), startOffset);
            consumer.commitSync(Map.of(ORDERS, new OffsetAndMetadata(endOffset, "")));
        }
    }

    private QueueMessage receive(QueueConsumer queue, long offset) {
        QueueMessage message = queue.receive(1, Await.TIMEOUT).get(0);
        cluster.checkEqual("the queue's offset", message.record().offset(), offset);
        return message;
    }

    /** Waits until a topic has exactly these committed values. */
    private void awaitValues(String topic, String... expected) {
        PartitionReader reader = client.reader(topic, 0);
        Await.until(topic + " has " + List.of(expected), () -> {
            List<String> values = new ArrayList<>();
            long end = reader.offsets().join().latest();
            for (long next = 0; next < end; ) {
                FetchedRecords fetched = reader.fetch(next).join();
                fetched.records()
                        .forEach(each ->
                                values.add(Objects.requireNonNull(each.value()).toUtf8()));
                next = fetched.nextOffset();
            }
            return values.equals(List.of(expected));
        });
        cluster.log(topic + " has " + List.of(expected));
    }

    private static void send(Producer producer, String topic, String key, String value) {
        producer.send(record(topic, key, value)).join();
    }

    private static ProducerRecord record(String topic, String key, String value) {
        return ProducerRecord.of(topic, Bytes.utf8(key), Bytes.utf8(value));
    }
}
