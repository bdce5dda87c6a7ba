package io.millrace.benchmarks.failover;

import static io.millrace.benchmarks.cluster.BenchMain.log;
import static io.millrace.benchmarks.cluster.SystemUnderTest.KAFKA;
import static io.millrace.benchmarks.cluster.SystemUnderTest.MILLRACE;
import static io.millrace.benchmarks.cluster.SystemUnderTest.MILLRACE_KAFKA;
import static io.millrace.benchmarks.failover.FailoverLoad.now;
import static java.util.Objects.requireNonNull;

import io.millrace.benchmarks.cluster.BenchMain;
import io.millrace.benchmarks.cluster.SystemUnderTest;
import io.millrace.benchmarks.failover.FailoverLoad.Operation;
import io.millrace.benchmarks.failover.WaitTimeline.Outage;
import io.millrace.benchmarks.report.SampleLog;
import io.millrace.benchmarks.servers.KafkaCluster;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.LocalTime;
import java.time.ZoneId;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.UUID;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.atomic.AtomicInteger;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.clients.consumer.OffsetAndMetadata;
import org.apache.kafka.common.ElectionType;
import org.apache.kafka.common.TopicPartition;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** The command line and main sequence of {@code bin/bench failover}. It runs in Millrace's directory. */
@Command(
        name = "bin/bench failover",
        mixinStandardHelpOptions = true,
        showDefaultValues = true,
        description = "Measures how long clients wait after a fault. The victim is the controller in the first run,"
                + " the lowest address in the second, and another broker in later runs.",
        footer = """

                Faults:
                  crash, idle-crash  kill -9 under load, or after 12 s without writes
                  freeze             SIGSTOP
                  isolate            the victim reaches clients, but no other broker
                  restart            SIGSTOP, and 15 s later another broker is killed and
                                     restarted; reported beyond a normal start
                  cut, one-way-cut   packets between the victim and one broker are dropped
                  controller         SIGSTOP of the controller, while topics are created

                Only if named, and as root, because the brokers then use loop devices:
                  hung-disk          the victim's data disk hangs, while topics are created
                  idle-hung-disk     the same, after 12 s without writes""")
@SuppressWarnings("NullAway.Init") // Set by picocli.
final class FailoverMain implements Callable<Integer> {
    private static final SystemUnderTest[] SYSTEMS = {MILLRACE, MILLRACE_KAFKA, KAFKA};
    private static final int READY_SECONDS = 120;
    /** Clients must work this long after their start, and after a fault. Earlier responses may predate the fault. */
    private static final int SETTLE_SECONDS = 5;

    private enum Fault {
        CRASH,
        IDLE_CRASH,
        FREEZE,
        ISOLATE,
        RESTART,
        CUT,
        ONE_WAY_CUT,
        CONTROLLER,
        HUNG_DISK,
        IDLE_HUNG_DISK;

        boolean needsDisks() {
            return this == HUNG_DISK || this == IDLE_HUNG_DISK;
        }

        boolean isCut() {
            return this == CUT || this == ONE_WAY_CUT;
        }

        @Override
        public String toString() {
            return name().toLowerCase(Locale.ROOT).replace('_', '-');
        }
    }

    @Option(names = "--faults", split = ",", paramLabel = "NAME", description = "The faults to inject.")
    private List<Fault> faults = List.copyOf(EnumSet.range(Fault.CRASH, Fault.CONTROLLER));

    @Option(names = "--systems", split = ",", paramLabel = "NAME", description = "millrace-kafka uses Kafka's client.")
    private List<SystemUnderTest> systems = List.of(SYSTEMS);

    @Option(names = "--runs", description = "Number of repetitions.")
    private int runs = 3;

    @Option(names = "--brokers", description = "Number of brokers, 3 to 9.")
    private int brokers = 3;

    @Option(names = "--seconds", description = "Duration of a cut or a hung disk, and the time limit of other faults.")
    private int seconds = 45;

    @Option(names = "--secure", description = "Use TLS and passwords with Millrace.")
    private boolean secure;

    @Option(names = "--out", required = true, hidden = true)
    private Path out;

    @Option(names = "--kafka-version", required = true, hidden = true)
    private String kafkaVersion;

    @Option(names = "--namespaces", hidden = true)
    private boolean namespaces;

    @Option(names = "--download-only", hidden = true)
    private boolean downloadOnly;

    private BrokerNetwork network;
    private int failures;

    /** Runs {@code bin/bench failover}. The exit code is 1 if a measurement could not be taken. */
    public static void main(String[] arguments) {
        Runtime.getRuntime()
                .addShutdownHook(
                        new Thread(() -> ProcessHandle.current().children().forEach(ProcessHandle::destroyForcibly)));
        System.exit(new CommandLine(new FailoverMain())
                .registerConverter(SystemUnderTest.class, label -> BenchMain.named(SYSTEMS, label))
                .registerConverter(Fault.class, label -> BenchMain.named(Fault.values(), label))
                .execute(arguments));
    }

    @Override
    public Integer call() throws Exception {
        Optional<String> problem = systems.contains(KAFKA) ? kafka(out).unavailableReason() : Optional.empty();
        if (problem.isPresent() || brokers < 3 || brokers > 9) {
            log("%s", problem.orElse("--brokers is " + brokers + ", but must be 3 to 9"));
            return 1;
        } else if (downloadOnly) {
            return 0;
        } else if (!namespaces) {
            log("skipping isolate, cut and one-way-cut: they need 'unshare', 'ip' and permission to create namespaces");
            faults = faults.stream()
                    .filter(fault -> !fault.isCut() && fault != Fault.ISOLATE)
                    .toList();
        }
        network = new BrokerNetwork(
                brokers, namespaces, Files.createDirectories(out).resolve("network.log"));
        network.create();
        measureAll(systems.stream().filter(system -> system != KAFKA).toList());
        measureAll(systems.stream().filter(system -> system == KAFKA).toList());
        new SampleLog(out).print();
        log("%d measurements failed", failures);
        return failures == 0 ? 0 : 1;
    }

    private KafkaCluster kafka(Path data) {
        return new KafkaCluster(kafkaVersion, Path.of("").toAbsolutePath(), data, FailoverCluster.BASE_PORT);
    }

    /** Measures systems that share a cluster, at the same time. A cluster that does not recover is replaced. */
    private void measureAll(List<SystemUnderTest> clients) {
        boolean isKafka = clients.contains(KAFKA);
        int total = clients.isEmpty() ? 0 : runs * faults.size();
        for (int step = 0; step < total; step++) {
            Path data = out.toAbsolutePath().resolve((isKafka ? "kafka-" : "millrace-") + step + "/data");
            log("starting %d brokers for %s", brokers, clients);
            try (var cluster = new FailoverCluster(
                    Path.of("."),
                    isKafka ? kafka(data) : null,
                    network,
                    data,
                    secure && !isKafka,
                    faults.stream().anyMatch(Fault::needsDisks))) {
                var settings = cluster.kafkaSettings();
                settings.putAll(Map.of("request.timeout.ms", 5_000, "default.api.timeout.ms", 10_000));
                for (; step < total; step++) {
                    try (Admin admin = Admin.create(settings)) {
                        measure(cluster, admin, clients, faults.get(step % faults.size()), step / faults.size());
                    }
                }
            } catch (Exception e) {
                failures++;
                log("cannot measure %s: %s", faults.get(step % faults.size()), e);
            }
        }
    }

    private void measure(FailoverCluster cluster, Admin admin, List<SystemUnderTest> clients, Fault fault, int run)
            throws Exception {
        await("all brokers", () -> {
            cluster.startMissing();
            admin.deleteTopics(admin.listTopics().names().get()).all().get();
            return admin.describeCluster().nodes().get().size() == brokers;
        });
        double normalStart = fault == Fault.RESTART ? normalStart(cluster, admin, clients) : 0;
        int controller = controller(admin, clients);
        List<Integer> rest =
                network.ids().stream().filter(id -> id != 1 && id != controller).toList();
        int victim = run == 0 || fault == Fault.CONTROLLER ? controller : run == 1 ? 1 : rest.get(run % rest.size());
        List<Integer> createOn =
                fault == Fault.CONTROLLER || fault.needsDisks() ? List.of(after(victim, 1)) : List.of();
        Map<SystemUnderTest, FailoverLoad> loads = new TreeMap<>();
        try {
            for (SystemUnderTest system : clients) {
                String topic = createTopic(admin, victim);
                String group = createGroup(admin, victim, topic);
                FailoverLoad load = loads.computeIfAbsent(system, key -> new FailoverLoad());
                if (system.usesKafkaClient()) {
                    load.startKafka(cluster, topic, group, createOn);
                } else {
                    load.startMillrace(cluster, topic, group, createOn);
                }
            }
            double warm = now() + SETTLE_SECONDS;
            await("the clients", () -> loads.values().stream().allMatch(load -> load.worksSince(warm)));
            if (fault == Fault.IDLE_CRASH || fault == Fault.IDLE_HUNG_DISK) {
                loads.values().forEach(FailoverLoad::pause);
                Thread.sleep(12_000);
            }
            log(
                    "%tT.%<tL run %d: %s, victim %d, controller %d",
                    LocalTime.now(ZoneId.systemDefault()), run + 1, fault, victim, controller);
            double start = inject(cluster, fault, victim);
            loads.values().forEach(load -> load.measureFrom(start));
            while (now() < start + normalStart + seconds
                    && (fault.isCut()
                            || fault.needsDisks() // Followers can commit for the victim until it withdraws.
                            || !loads.values().stream().allMatch(load -> load.worksSince(start + SETTLE_SECONDS)))) {
                Thread.sleep(100);
            }
            loads.forEach((system, load) -> report(fault, system.toString(), run + 1, load, normalStart));
        } finally {
            cluster.resumeDisks();
            network.repair();
            cluster.signal("CONT", victim);
            for (FailoverLoad load : loads.values()) {
                load.stop();
            }
        }
    }

    /** Injects the fault, and returns the time from which waits count. */
    private double inject(FailoverCluster cluster, Fault fault, int victim) throws Exception {
        double start = now();
        switch (fault) {
            case CRASH, IDLE_CRASH -> cluster.kill(victim);
            case FREEZE, CONTROLLER -> cluster.signal("STOP", victim);
            case HUNG_DISK, IDLE_HUNG_DISK -> cluster.hangDisk(victim);
            case ONE_WAY_CUT -> network.drop(victim, after(victim, 1));
            case CUT, ISOLATE -> {
                for (int distance = 1; distance < (fault == Fault.CUT ? 2 : brokers); distance++) {
                    network.drop(victim, after(victim, distance));
                    network.drop(after(victim, distance), victim);
                }
            }
            case RESTART -> {
                cluster.signal("STOP", victim);
                Thread.sleep(15_000);
                cluster.kill(after(victim, 1));
                cluster.startMissing();
                return now();
            }
        }
        return start;
    }

    private void report(Fault fault, String system, int run, FailoverLoad load, double normalStart) {
        Map<String, Outage> outages = new TreeMap<>();
        load.outages().forEach((operation, outage) -> {
            outages.put(operation.name().toLowerCase(Locale.ROOT).replace('_', ' '), outage);
            if (operation != Operation.NEW_PRODUCER && operation != Operation.CREATE_TOPIC) {
                outages.merge("running clients", outage, Outage::worst);
            }
        });
        SampleLog samples = new SampleLog(out);
        outages.forEach((name, outage) -> {
            double wait = Math.max(0, outage.seconds() - normalStart);
            log("  %s, %s: %.1f s", system, name, wait);
            samples.add(fault.toString(), name + ", longest wait, s", system, run, wait, outage.unfinished());
            samples.add(fault.toString(), name + ", later gaps over 1 s", system, run, (double) outage.laterGaps());
        });
    }

    /** Returns the seconds from the start of a killed broker in a healthy cluster to its first Metadata response. */
    private double normalStart(FailoverCluster cluster, Admin admin, List<SystemUnderTest> clients) throws Exception {
        int id = after(controller(admin, clients), 1);
        cluster.kill(id);
        await(
                "the crash to be detected",
                () -> admin.describeCluster().nodes().get().size() < brokers);
        var settings = cluster.kafkaSettings();
        settings.put("bootstrap.servers", cluster.address(id));
        settings.putAll(Map.of("reconnect.backoff.max.ms", 100, "metadata.recovery.strategy", "none"));
        try (var consumer = FailoverLoad.kafkaConsumer(settings)) {
            cluster.startMissing();
            double start = now();
            consumer.listTopics();
            log("a normal start takes %.1f s", now() - start);
            return now() - start;
        }
    }

    private static int controller(Admin admin, List<SystemUnderTest> clients) throws Exception {
        return clients.contains(KAFKA) // Kafka's DescribeCluster names a random broker.
                ? admin.describeMetadataQuorum().quorumInfo().get().leaderId()
                : admin.describeCluster().controller().get().id();
    }

    private int after(int broker, int distance) {
        return (broker - 1 + distance) % brokers + 1;
    }

    /** Creates a topic with evenly spread leaders. The victim leads partition 0, to which new producers write. */
    private String createTopic(Admin admin, int victim) throws Exception {
        String topic = "failover-" + UUID.randomUUID();
        Map<Integer, List<Integer>> replicas = new TreeMap<>();
        FailoverLoad.PARTITIONS.forEach(i ->
                replicas.put(i, List.of(after(victim, i), after(victim, i + 1), after(victim, i + 2))));
        await("the preferred leaders", () -> {
            if (!admin.listTopics().names().get().contains(topic)) {
                admin.createTopics(List.of(new NewTopic(topic, replicas))).all().get();
            }
            admin.electLeaders(ElectionType.PREFERRED, null).all().get();
            var described = admin.describeTopics(List.of(topic)).allTopicNames().get();
            return requireNonNull(described.get(topic)).partitions().stream()
                    .allMatch(each ->
                            each.isr().size() == 3 && each.replicas().get(0).equals(each.leader()));
        });
        return topic;
    }

    /** Creates groups until the victim is the coordinator of one, and returns that group. */
    private static String createGroup(Admin admin, int victim, String topic) throws Exception {
        AtomicInteger number = new AtomicInteger();
        var offsets = Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0));
        await("a group on broker " + victim, () -> {
            String group = topic + number.incrementAndGet();
            admin.alterConsumerGroupOffsets(group, offsets).all().get();
            admin.electLeaders(ElectionType.PREFERRED, null).all().get();
            var described = admin.describeConsumerGroups(List.of(group)).all().get();
            return requireNonNull(described.get(group)).coordinator().id() == victim;
        });
        return topic + number;
    }

    private static void await(String what, Callable<Boolean> condition) throws Exception {
        String error = "";
        for (double deadline = now() + READY_SECONDS; now() < deadline; Thread.sleep(200)) {
            try {
                if (condition.call()) {
                    return;
                }
            } catch (ExecutionException e) {
                error = "; last error: " + e.getCause();
            }
        }
        throw new IllegalStateException("Timed out after " + READY_SECONDS + " s waiting for " + what + error);
    }
}
