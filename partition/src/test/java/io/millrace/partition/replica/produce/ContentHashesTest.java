package io.millrace.partition.replica.produce;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ContentHash;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.model.Payload;
import java.util.List;
import org.junit.jupiter.api.Test;

class ContentHashesTest {
    private static final Header ID = new Header("ce_id", Bytes.utf8("1"));

    @Test
    void hashWithoutAnEventTypeIsStable() {
        assertThat(List.of(hash(), hash(ID), hash(new Header("ce_type", null))))
                .containsOnly(new ContentHash(0x5e4df0632cddbef3L, 0x33f4e40c3250f9ddL));
    }

    @Test
    void eventsOfDifferentTypesDiffer() {
        assertThat(List.of(hash(), hash(type("")), hash(type("Placed")), hash(type("Paid"))))
                .doesNotHaveDuplicates();
    }

    @Test
    void eventsOfDifferentQualifiedTypesDiffer() {
        Header order = new Header("ce_qualifiedtype", Bytes.utf8("Order.Cancelled"));
        Header coupon = new Header("ce_qualifiedtype", Bytes.utf8("Coupon.Cancelled"));

        assertThat(hash(type("Cancelled"), order))
                .isEqualTo(hash(order, type("Cancelled")))
                .isNotEqualTo(hash(type("Cancelled"), coupon));
    }

    @Test
    void onlyTheLastTypeHeaderCounts() {
        assertThat(hash(type("Placed"), type("Paid"), ID)).isEqualTo(hash(type("Paid")));
    }

    private static Header type(String name) {
        return new Header("ce_type", Bytes.utf8(name));
    }

    /** Hashes the second record of a batch, to show that reading headers keeps the cursor's position. */
    private static ContentHash hash(Header... headers) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1_024);
        for (int i = 0; i < 2; i++) {
            assertThat(builder.tryAppend(0, Bytes.utf8("k"), Bytes.utf8("v"), List.of(headers)))
                    .isTrue();
        }
        Payload batch = Payload.wrap(builder.build(Compression.NONE).toByteArray());
        return ContentHashes.read(ContentHashes.of(batch, 1_024)).get(1);
    }
}
