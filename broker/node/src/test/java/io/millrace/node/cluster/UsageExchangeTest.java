package io.millrace.node.cluster;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;

class UsageExchangeTest {
    private final UsageExchange sender = new UsageExchange();
    private final UsageExchange receiver = new UsageExchange();
    private final Map<String, Map<String, Long>> amounts = new HashMap<>(Map.of("a", Map.of("eve", 1L)));

    @Test
    void latestReportOfAKeyWinsAndDoesNotExpire() {
        sender.addSource(() -> amounts);
        sender.addSource(() -> Map.of("b", Map.of("eve", 2L)));
        sender.runRound(receiver::onReport);
        amounts.clear();
        sender.runRound(receiver::onReport);
        assertThat(receiver.latest("a")).isEqualTo(Map.of("eve", 1L));

        receiver.onReport(new UsageExchange.Report(Map.of("a", Map.of("bob", 3L))));

        assertThat(receiver.latest("a")).isEqualTo(Map.of("bob", 3L));
        assertThat(receiver.latest("b")).isEqualTo(Map.of("eve", 2L));
        assertThat(receiver.latest("c")).isEmpty();
    }

    @Test
    void changeIsSentAtOnceAndRepeatedForABrokerThatMissedIt() {
        List<UsageExchange.Report> sent = new ArrayList<>();
        sender.addSource(() -> amounts);
        sender.runRound(sent::add);
        amounts.put("a", Map.of("eve", 2L));
        for (int round = 2; round < 5; round++) {
            sender.runRound(sent::add);
        }
        assertThat(sent).hasSize(2);

        sender.runRound(receiver::onReport);

        assertThat(receiver.latest("a")).isEqualTo(Map.of("eve", 2L));
    }

    @Test
    void listenerSeesTheLocalAmountsOfTheSameRound() {
        List<Map<String, Long>> seen = new ArrayList<>();
        sender.addListener(() -> seen.add(sender.latest("a")));
        sender.addSource(() -> amounts);

        sender.runRound(dropped -> {});

        assertThat(seen).containsExactly(Map.of("eve", 1L));
    }
}
