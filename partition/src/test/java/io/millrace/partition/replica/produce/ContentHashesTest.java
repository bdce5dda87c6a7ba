package io.millrace.partition.replica.produce;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.partition.producer.ContentHash;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.record.RecordBatchBuilder;
import io.millrace.raft.model.Payload;
import java.util.List;
import java.util.Optional;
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

    @Test
    void onlyTheLastValueOfTheNamedHeaderIdentifiesARecord() {
        Header other = new Header("ce_id", Bytes.utf8("2"));

        assertThat(idHash("ce_id", batch("a", ID)))
                .isEqualTo(idHash("ce_id", batch("b", other, ID, type("Paid"))))
                .isNotEqualTo(idHash("ce_id", batch("a", other)))
                .isNotEqualTo(idHash("id", batch("a", new Header("id", ID.value()))));
    }

    @Test
    void recordWithoutAnIdHasNoHash() {
        assertThat(List.of(
                        idHash("ce_id", batch("a")),
                        idHash("ce_id", batch("a", new Header("ce_id", null))),
                        idHash("ce_id", batch("a", new Header("ce_id", Bytes.utf8(""))))))
                .containsOnly(ContentHash.NONE);
    }

    @Test
    void leaderUsesSentHashesOnlyIfTheyFollowItsOwnSetting() {
        Payload batch = batch("a", ID, type("Paid"));
        Payload other = batch("b");
        List<Optional<String>> settings = List.of(Optional.empty(), Optional.of("ce_id"), Optional.of("ce_type"));
        for (Optional<String> sender : settings) {
            for (Optional<String> leader : settings) {
                // The sent hashes are those of another batch, so the result shows which ones were used.
                assertThat(ContentHashes.readOrCompute(ContentHashes.of(other, sender, 1_024), batch, 1, leader))
                        .isEqualTo(ContentHashes.readOrCompute(
                                Payload.EMPTY, sender.equals(leader) ? other : batch, 1, leader));
            }
        }
    }

    private static ContentHash idHash(String name, Payload batch) {
        return ContentHashes.read(ContentHashes.of(batch, Optional.of(name), 1_024))
                .get(0);
    }

    private static Payload batch(String value, Header... headers) {
        RecordBatchBuilder builder = new RecordBatchBuilder(1_024);
        assertThat(builder.tryAppend(0, null, Bytes.utf8(value), List.of(headers)))
                .isTrue();
        return Payload.wrap(builder.build(Compression.LZ4).toByteArray());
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
