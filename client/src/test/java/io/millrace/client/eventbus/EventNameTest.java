package io.millrace.client.eventbus;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class EventNameTest {
    @Test
    void defaultNameHasTheEnclosingClassesButNoPackage() {
        assertThat(EventName.of(Map.Entry.class)).isEqualTo(new EventName("Entry", "Map.Entry"));
        assertThat(EventName.of(Map.class)).isEqualTo(new EventName("Map", "Map"));
    }

    @ParameterizedTest
    @CsvSource({
        "Cancelled, Order.Cancelled, true",
        "Cancelled, Coupon.Cancelled, false",
        "Cancelled, Cancelled, false",
        "Cancelled, , true",
        "Order.Cancelled, , true",
        "Coupon.Cancelled, , false",
        "Paid, , false"
    })
    void qualifiedTypesDecideIfBothNamesHaveOne(String type, String qualifiedType, boolean expected) {
        EventName order = new EventName("Cancelled", "Order.Cancelled");
        EventName other = new EventName(type, qualifiedType);

        assertThat(order.matches(other)).isEqualTo(expected);
        assertThat(other.matches(order)).isEqualTo(expected);
    }
}
