package io.millrace.samples.transactions;

import io.millrace.client.MillraceClient;
import io.millrace.client.consumer.Consumer;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.client.consumer.ConsumerSettings;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.samples.Sample;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.PreparedStatement;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.stream.IntStream;

/**
 * A sample that applies each record to a database exactly once. A Millrace transaction cannot include a database, so
 * the consumer stores its offset in the same database transaction as its results, and resumes from there.
 */
public final class DatabaseOffsetsSample {
    private static final TopicPartition DEPOSITS = new TopicPartition("sample-deposits", 0);

    private DatabaseOffsetsSample() {}

    public static void main(String[] args) {
        Sample.run(args, client -> {
            try (Connection database = DriverManager.getConnection("jdbc:h2:mem:")) {
                run(client, database);
            } catch (SQLException e) {
                throw new IllegalStateException(e);
            }
        });
    }

    private static void run(MillraceClient client, Connection database) throws SQLException {
        Sample.createTopic(client, DEPOSITS.topic(), 1);
        update(database, "CREATE TABLE account (balance BIGINT)");
        update(database, "CREATE TABLE progress (next_offset BIGINT)");
        update(database, "INSERT INTO account VALUES (0)");
        update(database, "INSERT INTO progress VALUES (?)", Sample.endOffset(client, DEPOSITS.topic(), 0));
        database.setAutoCommit(false);
        Sample.write(
                client,
                IntStream.rangeClosed(1, 100)
                        .mapToObj(amount -> ProducerRecord.of(DEPOSITS.topic(), Bytes.utf8(Integer.toString(amount))))
                        .toList());

        consume(client, database, 3);
        System.out.println("Balance after the crash: " + query(database, "SELECT balance FROM account"));
        consume(client, database, Integer.MAX_VALUE);
        long balance = query(database, "SELECT balance FROM account");
        System.out.println("Balance after the restart: " + balance);
        Sample.require(balance == 5050, "each deposit is applied once");
    }

    /** Applies deposits up to the end of the partition, or simulates a crash after the given number of commits. */
    private static void consume(MillraceClient client, Connection database, int commitsUntilCrash) throws SQLException {
        try (Consumer consumer = client.newConsumer(ConsumerSettings.DEFAULT.withPollRecordsMax(10))) {
            long stored = query(database, "SELECT next_offset FROM progress");
            consumer.assign(List.of(DEPOSITS));
            consumer.seek(DEPOSITS, stored);
            int commits = 0;
            while (consumer.lag(DEPOSITS).orElse(1) > 0) {
                for (ConsumerRecord record : consumer.poll(Duration.ofSeconds(1))) {
                    long amount = Long.parseLong(
                            Objects.requireNonNull(record.value()).toUtf8());
                    update(database, "UPDATE account SET balance = balance + ?", amount);
                }
                if (commits++ == commitsUntilCrash) {
                    database.rollback(); // A database does this when its client crashes.
                    return;
                }
                // The condition fences a second instance that has read the same records.
                long position = consumer.position(DEPOSITS).orElse(stored);
                if (update(database, "UPDATE progress SET next_offset = ? WHERE next_offset = ?", position, stored)
                        == 0) {
                    database.rollback();
                    throw new IllegalStateException("Another instance is consuming " + DEPOSITS);
                }
                database.commit();
                stored = position;
            }
        }
    }

    private static int update(Connection database, String sql, long... parameters) throws SQLException {
        try (PreparedStatement statement = database.prepareStatement(sql)) {
            for (int i = 0; i < parameters.length; i++) {
                statement.setLong(i + 1, parameters[i]);
            }
            return statement.executeUpdate();
        }
    }

    private static long query(Connection database, String sql) throws SQLException {
        try (Statement statement = database.createStatement();
                ResultSet result = statement.executeQuery(sql)) {
            result.next();
            return result.getLong(1);
        }
    }
}
