package io.millrace.node.cluster;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.common.net.PeriodicTask;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.common.serialization.SerialName;
import io.millrace.raft.transport.PeerMessaging;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The exchange of what each owner uses of a resource that is spread over the brokers, such as disk space
 * (docs/dev/requests.md#usage-of-other-brokers). Thread-safe.
 *
 * <p>A key names one part of a resource, such as the disk of broker 2. The broker that has the part reports it, and the
 * latest report wins. Reports do not expire, because the part still exists while its broker is down. The number of keys
 * must therefore be small.
 */
public final class UsageExchange {
    private static final String SERVICE = "owner-usage";
    private static final Duration INTERVAL = Duration.ofSeconds(1);

    /** A report that has not changed is repeated this rarely, for brokers that have missed it. */
    private static final int ROUNDS_PER_REPEAT = 5;

    /** @param amounts by key, and then by account; the empty account has what no principal owns */
    @SerialName("owner-usage.report")
    record Report(Map<String, Map<String, Long>> amounts) implements JacksonSerializable {}

    private final List<Supplier<Map<String, Map<String, Long>>>> sources = new CopyOnWriteArrayList<>();
    private final List<Runnable> listeners = new CopyOnWriteArrayList<>();
    private final Map<String, Map<String, Long>> latest = new ConcurrentHashMap<>();

    // Only the actor uses these.
    private Report sent = new Report(Map.of());
    private long rounds;

    /**
     * Adds a source of this broker's amounts, by key and then by account. It is called each second, and must not block.
     */
    public void addSource(Supplier<Map<String, Map<String, Long>>> source) {
        sources.add(source);
    }

    /** Adds a listener that runs each second, after the sources were read. It must not block. */
    public void addListener(Runnable listener) {
        listeners.add(listener);
    }

    /** Returns the amounts by account that any broker, including this one, has last reported for a key. */
    public Map<String, Long> latest(String key) {
        return latest.getOrDefault(key, Map.of());
    }

    public Behavior<Runnable> behavior() {
        return Behaviors.setup(context -> Behaviors.withTimers(timers -> {
            PeerMessaging messaging = PeerMessaging.of(context.getSystem());
            messaging.register(SERVICE, Report.class, this::onReport);
            Consumer<Report> send =
                    report -> messaging.<Report>refsTo(SERVICE).values().forEach(peer -> peer.tell(report));
            timers.startTimerWithFixedDelay(PeriodicTask.retrying(SERVICE, () -> runRound(send)), INTERVAL);
            return Behaviors.receiveMessage(round -> {
                round.run();
                return Behaviors.same();
            });
        }));
    }

    void onReport(Report report) {
        latest.putAll(report.amounts());
    }

    void runRound(Consumer<Report> send) {
        Map<String, Map<String, Long>> amounts = new HashMap<>();
        sources.forEach(source -> amounts.putAll(source.get()));
        Report report = new Report(amounts);
        onReport(report);
        if (++rounds % ROUNDS_PER_REPEAT == 0 || !report.equals(sent)) {
            sent = report;
            send.accept(report);
        }
        listeners.forEach(Runnable::run);
    }
}
