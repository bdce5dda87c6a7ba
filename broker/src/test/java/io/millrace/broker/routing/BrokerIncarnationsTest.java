package io.millrace.broker.routing;

import static org.assertj.core.api.Assertions.assertThat;

import org.junit.jupiter.api.Test;

class BrokerIncarnationsTest {
    private final BrokerIncarnations<String> incarnations = new BrokerIncarnations<>();

    @Test
    void brokerIsReachableWhileAnyIncarnationIs() {
        incarnations.update(2, "old", true);
        incarnations.update(2, "new", true);
        incarnations.update(2, "old", false);
        assertThat(incarnations.isReachable(2)).isTrue();

        incarnations.update(2, "new", false);
        assertThat(incarnations.isReachable(2)).isFalse();
        assertThat(incarnations.hasAny(2)).isTrue();
        assertThat(incarnations.isReachable(1)).isFalse();
    }

    @Test
    void removingOneIncarnationKeepsOtherWithSameId() {
        incarnations.update(2, "a", true);
        incarnations.update(2, "b", true);
        incarnations.remove(2, "b");
        assertThat(incarnations.isReachable(2)).isTrue();

        incarnations.remove(2, "a");
        incarnations.remove(3, "never seen");
        assertThat(incarnations.hasAny(2)).isFalse();
        assertThat(incarnations.isReachable(2)).isFalse();
    }
}
