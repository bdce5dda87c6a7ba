package io.millrace.cluster.chaos;

import io.millrace.cluster.ProcessCluster;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashSet;
import java.util.List;
import java.util.NavigableSet;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentSkipListSet;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;

/**
 * What people do besides the steady load of a chaos run. They watch the health. If asked to, they also write to idle
 * partitions, read the oldest records, change a topic, and delete users whose passwords must then stop working.
 */
final class OperatorLoad implements AutoCloseable {
    private static final String IDLE_TOPIC = "chaos-idle";
    private static final int IDLE_PARTITIONS = 6;
    private static final long REVOCATION_NANOS = TimeUnit.SECONDS.toNanos(30);

    private record DeletedUser(String name, long atNanos) {}

    private final ProcessCluster cluster;
    private final int brokers;
    private final ScheduledExecutorService threads = Executors.newScheduledThreadPool(4);
    private final NavigableSet<Long> unhealthyNanos = new ConcurrentSkipListSet<>();
    private final List<String> problems = new CopyOnWriteArrayList<>();
    private final List<String> written = new CopyOnWriteArrayList<>();
    private final Deque<DeletedUser> deleted = new ArrayDeque<>();
    private int rounds;
    private int changes;
    private int refusals;

    OperatorLoad(ProcessCluster cluster, int brokers) {
        this.cluster = cluster;
        this.brokers = brokers;
    }

    void watchHealth() {
        for (int broker = 1; broker <= brokers; broker++) {
            int id = broker;
            repeat(
                    3,
                    () -> cluster.get(id, "/api/v1/health")
                            .map(HttpResponse::body)
                            .filter(page -> page.contains("\"WARNING\"") || page.contains("\"CRITICAL\""))
                            .map(page -> unhealthyNanos.add(System.nanoTime())));
        }
    }

    /** Returns whether any broker reported a problem within this period. */
    boolean sawProblem(long fromNanos, long untilNanos) {
        return !unhealthyNanos.subSet(fromNanos, untilNanos).isEmpty();
    }

    void startRequests(boolean secure) {
        cluster.administer("topic", "create", IDLE_TOPIC, "-p", "" + IDLE_PARTITIONS, "-r", "" + brokers);
        repeat(4, () -> {
            rounds++;
            useTopic();
            return secure && useUsers();
        });
    }

    private void repeat(long seconds, Callable<?> task) {
        Runnable guarded = () -> {
            try {
                task.call();
            } catch (Exception e) {
                problems.add(e.toString());
            }
        };
        var _ = threads.scheduleWithFixedDelay(guarded, 0, seconds, TimeUnit.SECONDS);
    }

    private void useTopic() throws IOException {
        String value = "round " + rounds;
        if (succeeds("produce", IDLE_TOPIC, "-p", "" + rounds % IDLE_PARTITIONS, "--file", file(value))) {
            written.add(value);
        }
        changes += succeeds("topic", "alter", IDLE_TOPIC, "--config", "retention.ms=" + (86_400_000 + rounds)) ? 1 : 0;
        if (rounds % IDLE_PARTITIONS == 0) {
            readOldRecords();
        }
    }

    private boolean readOldRecords() {
        Set<String> missing = new HashSet<>(written);
        ProcessCluster.Result read = cluster.administer("consume", IDLE_TOPIC, "--until-end", "--timeout", "20s");
        read.out().lines().forEach(missing::remove);
        if (read.exitCode() == 0 && !missing.isEmpty()) {
            problems.add("the idle partitions lack " + missing);
        }
        return read.exitCode() == 0;
    }

    private boolean useUsers() throws IOException {
        String name = "leaver-" + rounds;
        String password = file("the password of a leaver");
        if (succeeds("user", "create", name, "--super-user", "--new-password-file", password)
                && succeeds("user", "delete", name)) {
            deleted.add(new DeletedUser(name, System.nanoTime()));
        }
        if (deleted.isEmpty() || System.nanoTime() - deleted.getFirst().atNanos() < REVOCATION_NANOS) {
            return false;
        }
        String user = deleted.removeFirst().name();
        String address = cluster.addresses().get(rounds % brokers);
        String command = "produce %s -b %s --user %s --timeout 2s".formatted(IDLE_TOPIC, address, user);
        List<String> arguments = new ArrayList<>(List.of(command.split(" ", -1)));
        arguments.addAll(List.of("--password-file", password, "--file", file(user)));
        if (cluster.administer(arguments.toArray(String[]::new)).exitCode() == 0) {
            problems.add("the deleted user " + user + " has written through " + address);
        }
        refusals++;
        return true;
    }

    private String file(String text) throws IOException {
        return cluster.write(text).toString();
    }

    private boolean succeeds(String... command) {
        List<String> arguments = new ArrayList<>(List.of(command));
        arguments.addAll(List.of("--timeout", "20s"));
        return cluster.administer(arguments.toArray(String[]::new)).exitCode() == 0;
    }

    /** Stops the load, prints a summary, and returns all problems. */
    List<String> finish() throws InterruptedException {
        threads.shutdown();
        threads.awaitTermination(3, TimeUnit.MINUTES);
        if (rounds > 0) {
            System.out.printf(
                    "operator: %d rounds, %d writes to idle partitions, %d topic changes, %d deleted users tried%n",
                    rounds, written.size(), changes, refusals);
            if (!readOldRecords()) {
                problems.add("the idle partitions cannot be read");
            }
        }
        return problems;
    }

    @Override
    public void close() {
        threads.shutdownNow();
    }
}
