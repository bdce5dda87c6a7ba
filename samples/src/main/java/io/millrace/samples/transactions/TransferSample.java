package io.millrace.samples.transactions;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.producer.TransactionalProducer;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.Set;

/** A sample that writes a debit and a credit to two topics in one transaction. Consumers see both or neither. */
public final class TransferSample {
    private static final String DEBITS = "sample-debits";
    private static final String CREDITS = "sample-credits";

    private TransferSample() {}

    public static void main(String[] args) {
        Sample.run(args, TransferSample::run);
    }

    private static void run(MillraceClient client) {
        Sample.createTopic(client, DEBITS, 1);
        Sample.createTopic(client, CREDITS, 1);
        try (TransactionalProducer producer = client.transactionalProducer("sample-transfers");
                Consumer consumer = client.newConsumer()) {
            producer.initTransactions(); // Aborts a transaction that an earlier run left open.
            consumer.assign(List.of(new TopicPartition(DEBITS, 0), new TopicPartition(CREDITS, 0)));
            consumer.assignment()
                    .forEach(partition -> consumer.seek(partition, Sample.endOffset(client, partition.topic(), 0)));

            // The debit reaches the log, but the transfer is canceled.
            producer.beginTransaction();
            producer.sendSync(entry(DEBITS, "alice", 999));
            producer.abortTransaction();

            // The commit waits for both records, and fails if either has failed.
            producer.inTransaction(transaction -> {
                var unusedDebit = transaction.send(entry(DEBITS, "alice", 25));
                var unusedCredit = transaction.send(entry(CREDITS, "bob", 25));
            });

            List<String> entries = new ArrayList<>();
            while (entries.size() < 2) {
                for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
                    entries.add(record.topic() + " "
                            + Objects.requireNonNull(record.value()).toUtf8());
                }
            }
            System.out.println(entries);
            Sample.require(
                    Set.copyOf(entries).equals(Set.of(DEBITS + " 25", CREDITS + " 25")),
                    "only the committed transfer is visible");
        }
    }

    private static ProducerRecord entry(String topic, String account, int amount) {
        return ProducerRecord.of(topic, Bytes.utf8(account), Bytes.utf8(Integer.toString(amount)));
    }
}
