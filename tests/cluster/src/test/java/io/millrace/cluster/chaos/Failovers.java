package io.millrace.cluster.chaos;

import com.fasterxml.jackson.databind.JsonNode;
import io.millrace.cluster.Percentiles;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.chaos.audit.Audit;
import io.millrace.cluster.workload.Load;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;

/** A run that repeatedly kills a partition's leader and measures how long no record is acknowledged. */
final class Failovers implements AutoCloseable {
    private static final int BROKERS = 3;
    private static final Duration WARM_UP = Duration.ofSeconds(15);
    /** How long a killed leader stays down. Its restart would compete for CPU with the failover. */
    private static final Duration DOWNTIME = Duration.ofSeconds(5);
    /** The maximum lag of an in-sync replica under load, which covers the entries in flight. */
    private static final long LAG_ENTRIES_MAX = 200;

    private final ProcessCluster cluster;

    Failovers(Path directory) throws IOException {
        this.cluster = new ProcessCluster(directory, BROKERS, id -> "");
    }

    /** Runs the failovers and returns whether the audit passed. The timings are only printed. */
    boolean run(int kills, int recordsPerSecond) throws Exception {
        cluster.startAll();
        try (Load load = new Load(cluster.addresses(), 1, BROKERS)) {
            load.start(recordsPerSecond);
            Thread.sleep(WARM_UP.toMillis());
            List<Double> gaps = new ArrayList<>();
            List<Double> withRestart = new ArrayList<>();
            for (int kill = 1; kill <= kills; kill++) {
                awaitInSync();
                int leader = cluster.awaitLeader(Load.topic(), 0);
                long killedNanos = System.nanoTime();
                cluster.kill(leader);
                int before = load.acknowledged();
                Thread.sleep(DOWNTIME.toMillis());
                Await.until("a new leader acknowledges records", () -> load.acknowledged() > before + recordsPerSecond);
                gaps.add(load.longestGapMillis(killedNanos, System.nanoTime()));
                cluster.start(leader);
                cluster.awaitReady(leader);
                awaitInSync();
                withRestart.add(load.longestGapMillis(killedNanos, System.nanoTime()));
                System.out.printf(
                        "kill %2d of %d: leader %d; longest gap %6.0f ms, including its recovery %6.0f ms%n",
                        kill, kills, leader, gaps.get(kill - 1), withRestart.get(kill - 1));
            }
            load.stop();
            Audit.Findings found = load.audit(0);
            print("longest gap without an acknowledgement", gaps);
            print("longest gap until the killed broker is in sync", withRestart);
            System.out.printf("acknowledged %d, duplicates %d%n", load.acknowledged(), found.duplicates());
            found.problems().forEach(System.out::println);
            System.out.println(
                    found.isOk() ? "VERDICT: nothing acknowledged was lost, changed or reordered" : "VERDICT: BROKEN");
            return found.isOk();
        }
    }

    private static void print(String what, List<Double> values) {
        System.out.printf(
                "%-46s p50 %6.0f ms   p90 %6.0f ms   max %6.0f ms   n=%d%n",
                what,
                Percentiles.of(values, 0.5),
                Percentiles.of(values, 0.9),
                Percentiles.of(values, 1),
                values.size());
    }

    private void awaitInSync() {
        Await.until("all replicas are in sync", () -> {
            for (int broker = 1; broker <= BROKERS; broker++) {
                if (cluster.partition(broker, Load.topic(), 0)
                        .map(Failovers::inSync)
                        .orElse(false)) {
                    return true;
                }
            }
            return false;
        });
    }

    private static boolean inSync(JsonNode page) {
        int close = 0;
        for (JsonNode peer : page.path("peers")) {
            boolean follows =
                    !peer.path("probing").asBoolean() && peer.path("lagEntries").asLong() <= LAG_ENTRIES_MAX;
            close += follows && peer.path("responseWaitMillis").asLong() < 1_000 ? 1 : 0;
        }
        return page.path("leader").isInt() && close == BROKERS - 1;
    }

    @Override
    public void close() {
        cluster.close();
    }
}
