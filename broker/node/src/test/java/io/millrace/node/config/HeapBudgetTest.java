package io.millrace.node.config;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.withinPercentage;

import io.millrace.common.memory.HeapBudget;
import io.millrace.controller.api.PartitionAllowance;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.EnumMap;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class HeapBudgetTest {
    /** The limits depend on the heap of the process, so each size needs its own JVM. */
    @ParameterizedTest
    @ValueSource(longs = {256, 1_024, 32_768})
    void defaultLimitsFitIntoTheHeapTogether(long heapMib) throws Exception {
        Process process = new ProcessBuilder(
                        Path.of(System.getProperty("java.home"), "bin", "java").toString(),
                        "-Xms16m",
                        "-Xmx" + heapMib + "m",
                        "-XX:+UseG1GC",
                        "-XX:TieredStopAtLevel=1",
                        "-cp",
                        System.getProperty("java.class.path"),
                        HeapBudgetTest.class.getName())
                .redirectError(ProcessBuilder.Redirect.INHERIT)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);

        assertThat(process.waitFor()).as(output).isZero();
        long sum = output.lines()
                .mapToLong(line -> Long.parseLong(line.substring(line.indexOf('=') + 1)))
                .sum();
        assertThat(output.lines()).hasSize(HeapBudget.values().length);
        assertThat(sum + HeapBudget.IDLE_BYTES).as(output).isLessThanOrEqualTo(heapMib << 20);
    }

    /** The figures of docs/scale.md and docs/guides/tiered-storage.md. */
    @Test
    void gibOfHeapRunsMoreThan10000ReplicasOfWhich6500MayBeTiered() {
        PassivationSettings settings =
                SettingsLoader.load(Optional.empty(), Map.of(), Map.of()).passivation();
        // The pools divide what the base leaves, so the limits are scaled by that part.
        double scale = (HeapBudget.heapBytes() - HeapBudget.BASE_BYTES) / (double) ((1 << 30) - HeapBudget.BASE_BYTES);
        // Each assigned replica takes this memory, whether it runs or not.
        double assignedBytes = scale * PartitionAllowance.HEAP_BYTES_PER_PASSIVE_REPLICA;

        assertThat(settings.slots((long) (12_000 * assignedBytes)) / scale).isCloseTo(12_000, withinPercentage(5));
        assertThat(settings.slots((long) (56_000 * assignedBytes)) / scale)
                .as("active replicas beside 50,000 idle ones")
                .isGreaterThan(9_000);
        assertThat(settings.slots(HeapBudget.heapBytes()) / scale)
                .as("active replicas while the pools are full")
                .isCloseTo(1_300, withinPercentage(5));
        // The controller allows half of this maximum; see ControllerDecisionsTest.
        assertThat(settings.activeReplicasMax() / scale / 2).isCloseTo(6_500, withinPercentage(5));
    }

    /** Prints what each budget may hold with the default settings, including the minimums of small heaps. */
    public static void main(String[] arguments) {
        BrokerSettings settings = SettingsLoader.load(Optional.empty(), Map.of(), Map.of());
        var remote = settings.remoteStorage();
        Map<HeapBudget, Long> limits = new EnumMap<>(HeapBudget.class);
        // The limits without a setting are computed directly from their budgets.
        Arrays.stream(HeapBudget.values()).forEach(budget -> limits.put(budget, budget.bytes()));
        limits.put(HeapBudget.REPLICATION_RECEIVE, settings.cluster().receiveBytesMax());
        limits.put(HeapBudget.LOG_CACHE, settings.cache().bytes());
        limits.put(HeapBudget.COMPACTION, settings.compaction().keyTableBytes());
        limits.put(
                HeapBudget.TIERED_STORAGE, remote.cacheBytes() + remote.uploadThreads() * SettingsReader.UPLOAD_BYTES);
        limits.forEach((budget, bytes) -> System.out.println(budget + "=" + bytes));
    }
}
