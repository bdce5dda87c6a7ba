package io.millrace.copy.replay;

import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.protocol.v1.ScheduledMessage;
import java.util.function.Consumer;

/** A receiver of exported items. The records of a partition arrive in their order. */
public interface ExportSink {
    /** What has written a record. It shows whether the new primary writes that record again by itself. */
    enum Writer {
        /** A producer, with or without a transaction. */
        CLIENT,
        /** A transaction that also committed consumer offsets. Its application processes that input again. */
        PIPELINE,
        /** A route, the scheduler or a queue. */
        BROKER,
        /** A transaction of which the standby may have had only a part. The export of the failback has all of it. */
        PARTIAL_TRANSACTION
    }

    /** A version of a subject. Its components are the format of export files. */
    record Schema(SchemaVersion version, SchemaSource source) {}

    void addSchema(Schema schema);

    void addRecord(TopicPartition partition, StoredRecord record, Writer writer);

    void addScheduled(ScheduledMessage message);

    /** Returns the number of items that the argument writes. */
    static long count(Consumer<ExportSink> content) {
        var counter = new ExportSink() {
            long items;

            @Override
            public void addSchema(Schema schema) {
                items++;
            }

            @Override
            public void addRecord(TopicPartition partition, StoredRecord record, Writer writer) {
                items++;
            }

            @Override
            public void addScheduled(ScheduledMessage message) {
                items++;
            }
        };
        content.accept(counter);
        return counter.items;
    }
}
