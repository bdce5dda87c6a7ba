package io.millrace.cluster.soak;

import io.millrace.client.MillraceClient;
import io.millrace.client.producer.Producer;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.cluster.Percentiles;
import io.millrace.cluster.ProcessCluster;
import io.millrace.cluster.soak.application.Application;
import io.millrace.cluster.soak.application.ApplicationKind;
import io.millrace.cluster.soak.application.Tenant;
import io.millrace.protocol.Bytes;
import io.millrace.testing.Await;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;

/**
 * The load of the soak test. Each kind of application has a permanent tenant, whose clients and topics stay for the
 * whole run, and a sequence of temporary tenants. Half of the temporary tenants receive only after they have sent
 * everything. In some kinds, half of them use the topic of the permanent tenant. Thread-safe.
 */
final class Tenants implements AutoCloseable {
    /** The time between two temporary tenants of one kind. Each sends for half of this time. */
    private static final Duration TURNOVER = Duration.ofSeconds(40);

    private static final Duration SEND_INTERVAL = Duration.ofMillis(500);

    /** Longer than a session timeout or a lease, and shorter than the retention. */
    private static final Duration STALL_MAX = Duration.ofSeconds(90);

    /** The time for all brokers to learn of a new user. A client that is too early fails, and tries again. */
    private static final Duration PROVISIONING = Duration.ofSeconds(1);

    private final ProcessCluster cluster;
    private final boolean plantsLeak;
    private final MillraceClient operator;

    /** A producer that outlives the topics to which it writes. */
    private final Producer greeter;

    private final Consumer<String> log;
    private final List<Thread> threads = new ArrayList<>();
    private final CountDownLatch stopping = new CountDownLatch(1);

    private final List<String> violations = new CopyOnWriteArrayList<>();
    private final LongAdder finishedTenants = new LongAdder();
    private final LongAdder messages = new LongAdder();
    private final LongAdder duplicates = new LongAdder();
    private final LongAdder errors = new LongAdder();

    /** The latencies of the permanent tenants since the last sample, in ms, by protocol. */
    private final Map<String, List<Double>> acknowledgements = new TreeMap<>();

    private final Map<String, List<Double>> deliveries = new TreeMap<>();

    /** @param plantsLeak whether users stay after their applications have gone, as if the brokers ignored deletions */
    Tenants(ProcessCluster cluster, boolean plantsLeak, Consumer<String> log) {
        this.plantsLeak = plantsLeak;
        this.cluster = cluster;
        this.operator = cluster.client();
        this.greeter = operator.newProducer();
        this.log = log;
    }

    /** Creates the permanent tenants, and starts all applications. */
    void start() throws InterruptedException {
        ApplicationKind[] kinds = ApplicationKind.values();
        for (ApplicationKind kind : kinds) {
            String name = kind.label() + "_permanent";
            Tenant permanent = new Tenant(cluster, name, name, true);
            Application application = create(kind, permanent);
            Duration firstTenant = TURNOVER.multipliedBy(threads.size() / 2).dividedBy(kinds.length);
            addThread(name, () -> checkMessages(kind, permanent, application, () -> stopping.getCount() > 0, false));
            addThread(kind.label(), () -> runTemporaryTenants(kind, permanent, firstTenant));
        }
        threads.forEach(Thread::start);
    }

    private void addThread(String name, Await.Attempt work) {
        threads.add(Thread.ofPlatform().name(name).daemon().unstarted(() -> {
            try {
                work.run();
            } catch (Exception | AssertionError e) {
                violate(name, "the application has stopped: " + e);
            }
        }));
    }

    private void runTemporaryTenants(ApplicationKind kind, Tenant permanent, Duration delay)
            throws InterruptedException {
        long nextNanos = System.nanoTime() + delay.toNanos();
        for (int number = 0; !stopping.await(nextNanos - System.nanoTime(), TimeUnit.NANOSECONDS); number++) {
            nextNanos = System.nanoTime() + TURNOVER.toNanos();
            String name = "%s_%06d".formatted(kind.label(), number);
            boolean sharesTopic = kind.canShareTopic && number % 2 == 1;
            Tenant tenant = new Tenant(cluster, name, sharesTopic ? permanent.topic() : name, false);
            Application application = create(kind, tenant);
            long endNanos = System.nanoTime() + TURNOVER.dividedBy(2).toNanos();
            checkMessages(kind, tenant, application, () -> System.nanoTime() < endNanos, number % 4 >= 2);
            retry(tenant, () -> application.delete(operator));
            if (!plantsLeak) {
                retry(tenant, () -> tenant.delete(operator));
            }
            finishedTenants.increment();
        }
    }

    private Application create(ApplicationKind kind, Tenant tenant) throws InterruptedException {
        Application application = kind.of(tenant);
        retry(tenant, () -> tenant.create(operator));
        var _ = stopping.await(PROVISIONING.toMillis(), TimeUnit.MILLISECONDS);
        retry(tenant, () -> application.create(operator));
        if (!kind.protocol.equals("SQS")) { // The name of a FIFO queue differs from that of its tenant.
            Bytes greeting = Bytes.utf8(MessageChecker.messageOf("operator", 0, 0));
            retry(tenant, () -> greeter.sendSync(ProducerRecord.of(tenant.topic(), Bytes.utf8("greeting"), greeting)));
        }
        return application;
    }

    /** Repeats an administrative change, whose outcome can be unknown after a broker was killed. */
    private void retry(Tenant tenant, Await.Attempt change) {
        Await.untilAsserted(() -> {
            try {
                change.run();
            } catch (Exception e) {
                reportError(tenant, e);
                var _ = stopping.await(MessageChecker.RETRY_DELAY.toMillis(), TimeUnit.MILLISECONDS);
                throw new AssertionError(e);
            }
        });
    }

    private void checkMessages(
            ApplicationKind kind,
            Tenant tenant,
            Application application,
            BooleanSupplier isSending,
            boolean receivesLate)
            throws InterruptedException {
        MessageChecker.Listener listener = new MessageChecker.Listener() {
            @Override
            public void acknowledged(Duration latency) {
                messages.increment();
                addLatency(acknowledgements, kind, tenant, latency);
            }

            @Override
            public void delivered(Duration latency, boolean isDuplicate) {
                duplicates.add(isDuplicate ? 1 : 0);
                addLatency(deliveries, kind, tenant, latency);
            }

            @Override
            public void failed(Exception error) {
                reportError(tenant, error);
            }

            @Override
            public void violated(String description) {
                violate(tenant.name(), description);
            }
        };
        new MessageChecker(tenant.name(), application, listener, SEND_INTERVAL, STALL_MAX).run(isSending, receivesLate);
    }

    private void reportError(Tenant tenant, Exception error) {
        errors.increment();
        log.accept(tenant.name() + ": " + error + (error.getCause() == null ? "" : ", caused by " + error.getCause()));
    }

    private void violate(String name, String description) {
        violations.add(name + ": " + description);
        log.accept("VIOLATION " + name + ": " + description);
    }

    private synchronized void addLatency(
            Map<String, List<Double>> latencies, ApplicationKind kind, Tenant tenant, Duration latency) {
        if (tenant.isPermanent()) {
            latencies.computeIfAbsent(kind.protocol, _ -> new ArrayList<>()).add(latency.toNanos() / 1e6);
        }
    }

    /** Adds the latencies since the previous call to the measurements. */
    synchronized void sampleLatencies(Measurements measurements, double progress) {
        deliveries.forEach((protocol, millis) ->
                measurements.add(Quantity.DELIVERY, protocol, progress, Percentiles.of(millis, 0.5)));
        acknowledgements.forEach((protocol, millis) ->
                measurements.add(Quantity.ACKNOWLEDGEMENT, protocol, progress, Percentiles.of(millis, 0.99)));
        deliveries.clear();
        acknowledgements.clear();
    }

    /** Returns the totals so far, as text. */
    String totals() {
        return "%d tenants have come and gone; %d messages, %d repeated deliveries, %d errors of clients"
                .formatted(finishedTenants.sum(), messages.sum(), duplicates.sum(), errors.sum());
    }

    /** Stops sending, waits for the last messages, and returns the broken guarantees of the whole run. */
    List<String> finish() throws InterruptedException {
        stopping.countDown();
        for (Thread thread : threads) {
            if (!thread.join(Await.TIMEOUT.multipliedBy(2))) {
                violate(thread.getName(), "the application hangs in " + List.of(thread.getStackTrace()));
            }
        }
        return List.copyOf(violations);
    }

    @Override
    public void close() {
        stopping.countDown();
        operator.close();
    }
}
