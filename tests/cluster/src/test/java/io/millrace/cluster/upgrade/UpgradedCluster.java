package io.millrace.cluster.upgrade;

import io.millrace.client.MillraceClient;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.workload.LoadUser;
import io.millrace.testing.Await;
import io.millrace.testing.CommandWords;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Three secure brokers that each run an old build or this one, with the steps of {@code docs/guides/upgrade.md}. */
final class UpgradedCluster {
    static final List<Integer> IDS = List.of(1, 2, 3);

    /** The small metadata log makes each build read the snapshots of the other. */
    private static final String SETTINGS = "millrace { cleanup-interval = 1 s, cluster.metadata-log-size = 4 KiB }\n";

    private static final Pattern LOGGED_ERROR = Pattern.compile(" ERROR |(?i:serializ)");

    final ProcessCluster brokers;
    final MillraceClient client;
    private final Path oldBuild;
    private final Path directory;
    private final long startNanos = System.nanoTime();
    private int failures;

    /** Creates a stopped cluster. */
    UpgradedCluster(Path directory, Path oldBuild) throws IOException {
        Path storeDirectory = Files.createDirectory(directory.resolve("store"));
        this.directory = directory;
        this.oldBuild = oldBuild;
        String store = "millrace.remote-storage.url = \"" + storeDirectory.toUri() + "\"\n";
        this.brokers = ProcessCluster.secure(directory, IDS.size(), id -> SETTINGS + store);
        this.client = brokers.client();
    }

    /** Starts all brokers with the old build, and creates the {@link LoadUser}. */
    void bootstrap() throws Exception {
        brokers.useBuild(oldBuild);
        brokers.startAll();
        brokers.useBuild(ProcessCluster.HOME);
        LoadUser.create(brokers);
        log("the old cluster is running");
    }

    void startOld(int id) throws IOException {
        brokers.useBuild(oldBuild);
        brokers.start(id);
        brokers.useBuild(ProcessCluster.HOME);
    }

    void startNew(int id) throws IOException {
        brokers.start(id);
    }

    void stop(int id) throws InterruptedException {
        checkEqual("the exit code of broker " + id, brokers.stop(id), 0);
    }

    void checkConfig(int id) throws Exception {
        var result = brokers.run("broker", "start", "--config", "" + brokers.configOf(id), "--check-config");
        check(result.exitCode() == 0, "--check-config failed: " + result);
    }

    /** Waits for the condition that {@code cluster status} reports as OK. */
    void awaitHealthy() {
        IDS.forEach(brokers::awaitReady);
        Await.until("no broker reports a health problem", () -> IDS.stream().allMatch(this::isHealthy));
    }

    private boolean isHealthy(int id) {
        return brokers.page(id, "/api/v1/health")
                .filter(health -> health.required("problems").isEmpty())
                .isPresent();
    }

    /** Runs a command of this build as the super user, and checks its exit code and a part of its output. */
    void expect(int exitCode, String output, String command, Path... files) throws Exception {
        List<String> arguments = new ArrayList<>(List.of(CommandWords.split(command)));
        Stream.of(files).map(Path::toString).forEach(arguments::add);
        arguments.add("--user=" + ProcessCluster.ADMIN);
        arguments.add("--password-file=" + brokers.security().adminPasswordFile());
        arguments.add("--tls-ca=" + brokers.security().caFile());
        var result = brokers.run(arguments.toArray(String[]::new));
        String printed = result.out() + result.err();
        log(command + ": " + printed.lines().findFirst().orElse(""));
        check(
                result.exitCode() == exitCode && printed.contains(output),
                "expected exit code " + exitCode + " and '" + output + "', but got " + result);
    }

    private Path schemaFile() throws IOException {
        return Files.writeString(directory.resolve("payment.avsc"), """
                {"type": "record", "name": "Payment", "fields": [{"name": "amount", "type": "long"}]}
                """);
    }

    /** Uses a schema, and tiers a topic until its oldest records are only in the store. */
    void useSchemasAndTiering(String topic) throws Exception {
        Map<String, String> tiered = Map.of(
                "remote.storage.enable", "true",
                "remote.upload.interval.ms", "1000",
                "local.retention.ms", "1",
                "segment.ms", "2000");
        client.admin().alterTopic(topic, tiered, List.of());
        expect(0, "", "schema register payments-value", schemaFile());
        client.admin().createTopic("payments", 1, 3, Map.of("value.schema.validation", "payload"));
        expect(0, "", "produce payments --schema payments-value --file", brokers.write("{\"amount\": 250}\n"));
        expect(0, "{\"amount\":250}", "consume payments --from-beginning --until-end");
        for (int id : IDS) {
            Await.until(
                    "broker " + id + " has deleted an uploaded segment",
                    () -> brokers.partition(id, topic, 0)
                            .filter(status ->
                                    status.findPath("localStartOffset").asLong() > 0)
                            .isPresent());
        }
        log("the oldest records of " + topic + " are only in the store");
    }

    /** Retries can hide a message that the other build cannot parse, but the log shows it. */
    void checkLogs() {
        for (int id : IDS) {
            List<String> errors =
                    brokers.log(id).lines().filter(LOGGED_ERROR.asPredicate()).toList();
            checkEqual("the errors of broker " + id, errors, List.of());
        }
    }

    void log(String text) {
        System.out.printf("%6.1f s  %s%n", (System.nanoTime() - startNanos) / 1e9, text);
    }

    void checkEqual(String what, Object actual, Object expected) {
        check(actual.equals(expected), what + ": expected " + expected + ", but got " + actual);
    }

    /** Records a failure and continues, because a run takes minutes. */
    void check(boolean condition, String problem) {
        if (!condition) {
            failures++;
            log("FAILED: " + problem);
        }
    }

    /** Stops the brokers, and returns whether all checks have passed. */
    boolean finish() throws InterruptedException {
        for (int id : IDS) {
            stop(id);
        }
        log(failures == 0 ? "all checks passed" : failures + " checks failed");
        return failures == 0;
    }
}
