package io.millrace.coordinator.group.state;

import static org.assertj.core.api.Assertions.assertThat;

import com.sun.management.ThreadMXBean;
import io.millrace.coordinator.group.state.TopicsSnapshot.Topic;
import java.lang.management.ManagementFactory;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class SubscriptionPatternsTest {
    private final SubscriptionPatterns patterns = new SubscriptionPatterns();

    @Test
    void patternsThatAreExpensiveToMatchAreRefused() {
        String dots = ".".repeat(300);
        assertThat(List.of(
                        ".?".repeat(490),
                        "(|.)".repeat(240),
                        ".*" + "ab".repeat(300),
                        "(?i).*" + "aA".repeat(150),
                        ".*" + ".{100}".repeat(3),
                        ".*[|]" + dots,
                        ".*\\|" + dots,
                        ".*(a|" + dots + ")",
                        "(.|" + dots + ")*",
                        "(.|" + dots + ")\\Q\\E*"))
                .allSatisfy(it -> assertThat(SubscriptionPatterns.validate(it)).isPresent());
    }

    @Test
    void longListsOfNamesAndPrefixesAreAccepted() {
        for (String format : List.of("shop\\.orders-%d", "(^orders-%d.*)", "\\Qorders.%d\\E")) {
            String list = IntStream.range(0, 50).mapToObj(format::formatted).collect(Collectors.joining("|"));
            assertThat(List.of(list, "^(?:" + list + ")$"))
                    .allSatisfy(
                            it -> assertThat(SubscriptionPatterns.validate(it)).isEmpty());
        }
    }

    @Test
    void matchesFollowTheTopicsAndThePatternsInUse() {
        patterns.update(Set.of(".1", ".2"), topics("b1", "b2", "c1", "d2"));
        patterns.update(Set.of(".1", "b."), topics("a1", "a2", "b2", "c1", "d2"));

        assertThat(patterns.matching(".1").map(Topic::name)).containsExactly("a1", "c1");
        assertThat(patterns.matching("b.").map(Topic::name)).containsExactly("b2");
        assertThat(patterns.matching(".2")).isEmpty();
    }

    @Test
    void rebalanceDoesNotCompileOrMatchKnownPatternsAgain() {
        Set<String> large =
                IntStream.range(0, 100).mapToObj(i -> ".?".repeat(400) + i).collect(Collectors.toSet());
        patterns.update(large, topics("a", "b"));
        ThreadMXBean threads = (ThreadMXBean) ManagementFactory.getThreadMXBean();
        long before = threads.getCurrentThreadAllocatedBytes();

        patterns.update(large, topics("a", "b"));

        assertThat(threads.getCurrentThreadAllocatedBytes() - before).isLessThan(500_000);
    }

    @Test
    void repetitionCannotMultiplyTheSizeOfAPattern() {
        assertThat(SubscriptionPatterns.validate("(" + ".?".repeat(400) + "){100}")
                        .orElseThrow())
                .contains("instructions");
        assertThat(SubscriptionPatterns.validate("orders-[a-z]{1,100}")).isEmpty();
    }

    private static TopicsSnapshot topics(String... names) {
        return new TopicsSnapshot(
                Stream.of(names)
                        .map(name -> new Topic(name, name.hashCode(), List.of(Set.of())))
                        .toList(),
                0);
    }

    @Test
    void ordinaryPatternsAreAccepted() {
        String tables =
                IntStream.range(0, 45).mapToObj("customer_orders_%d"::formatted).collect(Collectors.joining("|"));
        assertThat(List.of(
                        "(prod|test)\\.[^.]+\\.(" + tables + ")",
                        "(?i)^(\\w+\\.)*(" + tables + ")-v\\d{1,3}$",
                        "reply-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}",
                        "[a-zA-Z0-9._\\-]{1,249}"))
                .allSatisfy(it -> assertThat(SubscriptionPatterns.validate(it)).isEmpty());
    }
}
