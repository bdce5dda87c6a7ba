package io.millrace.cluster.attack;

import static java.util.concurrent.TimeUnit.NANOSECONDS;

import io.millrace.client.MillraceClient;
import io.millrace.client.common.Credentials;
import io.millrace.cluster.ProcessCluster;
import io.millrace.protocol.security.Acl;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.security.Resource;
import io.millrace.testing.Await;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/** Secure broker processes with 256 MiB heaps and default settings, whose users each own a name prefix. */
final class TenantCluster implements AutoCloseable {
    private final Path directory;
    private final ProcessCluster processes;
    private final List<Integer> brokers;
    private final List<MillraceClient> clients = new CopyOnWriteArrayList<>();

    TenantCluster(Path directory, int size) throws IOException {
        this.directory = directory;
        this.processes = ProcessCluster.secure(directory, size, id -> "");
        this.brokers = IntStream.rangeClosed(1, size).boxed().toList();
    }

    ProcessCluster processes() {
        return processes;
    }

    void start() throws IOException {
        String heap =
                "-Xmx256m -XX:+HeapDumpOnOutOfMemoryError -XX:HeapDumpPath=" + ProcessCluster.forJavaOptions(directory);
        for (int id : brokers) {
            processes.start(id, heap + " " + BrokerMemory.JAVA_OPTIONS);
        }
        brokers.forEach(processes::awaitReady);
    }

    /** Returns a new client of the super user, which is closed with the cluster. */
    MillraceClient admin() {
        MillraceClient client = processes.client();
        clients.add(client);
        return client;
    }

    /** Returns a new client with the default timeouts, which is closed with the cluster at the latest. */
    MillraceClient clientOf(String user) {
        MillraceClient client = processes
                .clientBuilder()
                .credentials(Credentials.password(user, TenantConnection.PASSWORD))
                .build();
        clients.add(client);
        return client;
    }

    /** Creates a user with all rights on the resources whose names start with its own. */
    static void createTenant(MillraceClient admin, String user) {
        admin.security().createUser(user, TenantConnection.PASSWORD);
        admin.security()
                .createAcls(Stream.of(
                                Resource.topic(user),
                                Resource.group(user),
                                Resource.transactionalId(user),
                                Resource.subject(user))
                        .map(prefix -> Acl.allow(Principal.user(user), Operation.ALL, prefix)
                                .prefixed())
                        .toList());
    }

    /** Runs a step of a test. Fails with the step's name if it throws, and at once if a broker exits meanwhile. */
    void run(String step, Await.Attempt action) {
        run(step, new CompletableFuture<>(), action);
    }

    /** Runs a step beside a task that outlasts it. The step also fails at once if that task fails. */
    void run(String step, CompletableFuture<Void> background, Await.Attempt action) {
        long startNanos = System.nanoTime();
        CompletableFuture<Void> done = new CompletableFuture<>();
        Thread thread = new Thread(() -> complete(done, action), step);
        thread.start();
        Stream<CompletableFuture<?>> exits =
                brokers.stream().map(id -> processes.process(id).orElseThrow().onExit());
        try {
            CompletableFuture.anyOf(
                            Stream.concat(Stream.of(done, background), exits).toArray(CompletableFuture<?>[]::new))
                    .join();
        } catch (CompletionException e) {
            awaitHeapDumps();
            assertBrokersAreAlive(step);
            throw new AssertionError("Failed during " + step + ": " + e.getCause(), e.getCause());
        } finally {
            thread.interrupt();
        }
        assertBrokersAreAlive(step);
        System.out.println(step + " took " + NANOSECONDS.toMillis(System.nanoTime() - startNanos) + " ms");
    }

    private static void complete(CompletableFuture<Void> done, Await.Attempt action) {
        try {
            action.run();
            done.complete(null);
        } catch (Throwable e) {
            done.completeExceptionally(e);
        }
    }

    /** A broker that writes its heap dump is still running, so that its clients can fail first. */
    private void awaitHeapDumps() {
        for (int id : brokers) {
            if (processes.log(id).contains("Dumping heap to")) {
                processes.process(id).orElseThrow().onExit().join();
            }
        }
    }

    private void assertBrokersAreAlive(String step) {
        for (int id : brokers) {
            if (!processes.process(id).orElseThrow().isAlive()) {
                throw new AssertionError(
                        "Broker %d exited during %s. Its log and any heap dump are in %s. The log ends with:%n%s"
                                .formatted(id, step, directory, ProcessCluster.tail(processes.outputOf(id))));
            }
        }
    }

    @Override
    public void close() {
        try (processes) {
            clients.forEach(MillraceClient::close);
        }
    }
}
