package io.millrace.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.store.ObjectStores;
import java.nio.file.Path;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreCheckTest {
    private static final Set<Integer> BROKERS = Set.of(1, 2);

    @Test
    void unsharedDirectoryIsReportedByTheSecondCheck(@TempDir Path shared, @TempDir Path other) {
        StoreCheck first = check(shared, 1);
        check(other, 2).run("c", BROKERS, true);
        assertThat(first.run("c", BROKERS, false)).isTrue();
        assertThat(first.run("c", BROKERS, true)).isFalse();
        assertThat(first.problem()).isEmpty();
        first.run("c", BROKERS, true);
        assertThat(first.problem().orElseThrow()).contains("brokers [2]");

        assertThat(check(shared, 2).run("c", BROKERS, true)).isTrue();
        assertThat(first.run("c", BROKERS, true)).isTrue();
        assertThat(first.problem()).isEmpty();
    }

    @Test
    void directoryIsCreatedOnlyWhileNoTopicIsTiered(@TempDir Path parent) {
        StoreCheck check = check(parent.resolve("unmounted"), 1);
        assertThat(check.run("c", Set.of(1), true)).isFalse();
        assertThat(check.problem().orElseThrow()).contains("unmounted");
        assertThat(check.run("c", Set.of(1), false)).isTrue();
    }

    private static StoreCheck check(Path directory, int brokerId) {
        return new StoreCheck(
                new BrokerStore(ObjectStores.open(directory.toUri().toString())), brokerId);
    }
}
