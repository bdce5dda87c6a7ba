package io.millrace.client.serialization;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.fasterxml.jackson.core.type.TypeReference;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.millrace.protocol.Bytes;
import java.time.Instant;
import java.time.LocalDate;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;

class SerdesTest {
    record Invoice(Instant sent, LocalDate due, Optional<String> note) {}

    @Test
    void jsonHandlesTimesAndOptionals() {
        JsonSerde<Invoice> json = JsonSerde.of(Invoice.class);
        Invoice invoice = new Invoice(Instant.EPOCH, LocalDate.of(2027, 1, 31), Optional.of("paid"));

        Bytes written = json.serialize("invoices", invoice);

        assertThat(written.toUtf8()).contains("1970-01-01T00:00:00Z", "2027-01-31", "\"note\":\"paid\"");
        assertThat(json.deserialize("invoices", written)).isEqualTo(invoice);
    }

    record Order(String id, int quantity) {}

    @Test
    void byteArraysAreCopied() {
        byte[] array = {1, 2};
        Bytes bytes = Serdes.bytes().serialize("t", array);
        array[0] = 9;
        assertThat(Serdes.bytes().deserialize("t", bytes)).containsExactly(1, 2);
    }

    @Test
    void stringsAreStrictUtf8() {
        assertThat(Serdes.string().serialize("t", "größe")).isEqualTo(Bytes.utf8("größe"));
        assertThat(Serdes.string().deserialize("t", Bytes.utf8("größe"))).isEqualTo("größe");
        assertThatThrownBy(() -> Serdes.string().deserialize("t", Bytes.wrap(new byte[] {(byte) 0xff})))
                .isInstanceOf(SerializationException.class);
    }

    @Test
    void jsonIsReadFromASliceAndIgnoresUnknownProperties() {
        Bytes padded = Bytes.utf8("xx{\"id\":\"a\",\"quantity\":2,\"added\":true}yy");
        assertThat(JsonSerde.of(Order.class).deserialize("t", padded.slice(2, padded.size() - 2)))
                .isEqualTo(new Order("a", 2));
    }

    @Test
    void jsonSupportsGenericTypes() {
        JsonSerde<List<Order>> serde = JsonSerde.of(new ObjectMapper(), new TypeReference<List<Order>>() {});
        List<Order> orders = List.of(new Order("a", 2));
        assertThat(serde.deserialize("t", serde.serialize("t", orders))).isEqualTo(orders);
    }

    @Test
    void malformedJsonIsRejected() {
        for (String text : List.of("", "{", "{} trailing", "[1]")) {
            assertThatThrownBy(() -> JsonSerde.of(Order.class).deserialize("t", Bytes.utf8(text)))
                    .isInstanceOf(SerializationException.class);
        }
    }
}
