package io.millrace.node.replicas;

import static org.assertj.core.api.Assertions.assertThat;

import io.millrace.node.config.SettingsLoader;
import io.millrace.objectstore.ObjectStores;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class StoreCheckTest {
    private static final Set<Integer> BROKERS = Set.of(1, 2);

    @Test
    void unsharedDirectoryIsReportedByTheSecondCheck(@TempDir Path shared, @TempDir Path other) {
        StoreCheck first = check(shared, 1);
        check(other, 2).run("c", BROKERS, BROKERS, true);
        assertThat(first.run("c", BROKERS, BROKERS, false)).isTrue();
        assertThat(first.run("c", BROKERS, BROKERS, true)).isFalse();
        assertThat(first.problem()).isEmpty();
        first.run("c", BROKERS, BROKERS, true);
        assertThat(first.problem().orElseThrow()).contains("brokers [2]");

        assertThat(check(shared, 2).run("c", BROKERS, BROKERS, true)).isTrue();
        assertThat(first.run("c", BROKERS, BROKERS, true)).isTrue();
        assertThat(first.problem()).isEmpty();
    }

    @Test
    void directoryIsCreatedOnlyWhileNoTopicIsTiered(@TempDir Path parent) {
        StoreCheck check = check(parent.resolve("unmounted"), 1);
        assertThat(check.run("c", Set.of(1), Set.of(1), true)).isFalse();
        assertThat(check.problem().orElseThrow()).contains("unmounted");
        assertThat(check.run("c", Set.of(1), Set.of(1), false)).isTrue();
    }

    @Test
    void storeIsSharedOnceMostBrokersHaveWrittenToIt(@TempDir Path shared, @TempDir Path other) {
        Set<Integer> all = Set.of(1, 2, 3);
        StoreCheck second = check(shared, 2);
        StoreCheck isolated = check(other, 3);
        check(shared, 1).run("c", all, all, false);
        assertThat(second.isShared(all)).isFalse();
        second.run("c", all, all, true);
        assertThat(second.isShared(all)).isTrue();

        List.of(false, true, true).forEach(isInUse -> isolated.run("c", all, Set.of(3), isInUse));
        assertThat(isolated.isShared(all)).isFalse();
        assertThat(isolated.problem().orElseThrow()).contains("brokers [1, 2]");
    }

    @Test
    void startupCheckDoesNotTurnAMountPointIntoTheStore(@TempDir Path mountPoint) {
        var settings = Map.of("millrace.remote-storage.url", mountPoint.toUri().toString());
        try (var tiering =
                new BrokerTiering(SettingsLoader.load(Optional.empty(), Map.of(), settings), () -> "", List::of)) {
            tiering.requireWorkingStore();
        }
        assertThat(check(mountPoint, 1).run("c", Set.of(1), Set.of(1), true)).isFalse();
    }

    private static StoreCheck check(Path directory, int brokerId) {
        return new StoreCheck(
                new BrokerStore(ObjectStores.openMarked(directory.toUri().toString())), brokerId);
    }
}
