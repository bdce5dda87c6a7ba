package com.example.orders;

import static org.junit.jupiter.api.Assertions.assertEquals;

import io.millrace.client.Admin;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.StoredRecord;
import io.millrace.testkit.EmbeddedCluster;
import io.millrace.testkit.MillraceExtension;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.ExtendWith;

/** An application that tests itself against a real broker, without starting one by hand. */
@ExtendWith(MillraceExtension.class)
class OrdersTest {
    @Test
    void anOrderIsPublished(EmbeddedCluster cluster) {
        try (MillraceClient client = cluster.client()) {
            client.admin().createTopic("orders", 1, Admin.REPLICATION_FACTOR_DEFAULT);

            new Orders(client).publish("customer-7", "one mill, please").join();

            List<StoredRecord> records = client.reader("orders", 0).fetch(0).join().records();
            assertEquals(1, records.size());
            assertEquals(Bytes.utf8("one mill, please"), records.get(0).value());
        }
    }
}
