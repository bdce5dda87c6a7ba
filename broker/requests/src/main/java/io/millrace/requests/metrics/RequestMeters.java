package io.millrace.requests.metrics;

import io.micrometer.core.instrument.Counter;
import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.millrace.node.routing.PartitionRequest;
import io.millrace.node.routing.PartitionTarget;
import io.millrace.node.routing.RequestListener;
import io.millrace.partition.replica.api.PartitionReply;
import io.millrace.raft.log.LogSlice;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.LongSupplier;

/** The metrics of the client requests that this broker receives, whichever broker leads the partition. */
public final class RequestMeters implements RequestListener {
    private static final double[] LATENCIES_MILLIS = {1, 2.5, 5, 10, 25, 50, 100, 250, 1_000, 5_000};
    private final MeterRegistry registry;
    private final TopicMeters topics;
    private final Timer produce;
    private final Timer fetch;
    private final Timer produceThrottle;
    private final Timer fetchThrottle;
    private final Timer requestThrottle;
    private final Timer mutationThrottle;
    private final Counter connectionsOverQuota;
    private final LongAdder coordinated = new LongAdder();
    private final LongAdder followerFetchBytes = new LongAdder();
    private final LongAdder denials = new LongAdder();
    private volatile LongSupplier filterFailures = () -> 0;
    private volatile LongSupplier schemaRefusals = () -> 0;
    private final Map<String, LongAdder> errors = new ConcurrentHashMap<>();

    RequestMeters(MeterRegistry registry, TopicMeters topics) {
        this.registry = registry;
        this.topics = topics;
        this.produce = BrokerMetrics.timer(
                registry,
                "millrace.produce",
                "Time from validating a produce request to acknowledging it. Excludes failed requests.",
                LATENCIES_MILLIS);
        this.fetch = BrokerMetrics.timer(
                registry,
                "millrace.fetch",
                "Time from validating a partition fetch to responding, including the wait for records.",
                LATENCIES_MILLIS);
        this.produceThrottle = throttleTimer(registry, "produce");
        this.fetchThrottle = throttleTimer(registry, "fetch");
        this.requestThrottle = throttleTimer(registry, "request");
        this.mutationThrottle = throttleTimer(registry, "mutation");
        this.connectionsOverQuota = Counter.builder("millrace.quota.connections.rejected")
                .description(
                        "Handshakes and calls that were rejected because their principal had too many connections.")
                .register(registry);
        FunctionCounter.builder("millrace.group.requests", coordinated, LongAdder::sum)
                .description("Consumer group requests completed through this broker.")
                .register(registry);
        FunctionCounter.builder("millrace.kafka.follower.fetch.bytes", followerFetchBytes, LongAdder::sum)
                .description("Bytes that Kafka clients fetched from this broker for partitions that it follows.")
                .register(registry);
        FunctionCounter.builder("millrace.filter.failures", this, meters -> meters.filterFailures.getAsLong())
                .description("Times that a consumer's filter failed on a record, including missing fields.")
                .register(registry);
        FunctionCounter.builder("millrace.schema.rejected.records", this, meters -> meters.schemaRefusals.getAsLong())
                .description("Records that failed the schema validation of their topic.")
                .register(registry);
        FunctionCounter.builder("millrace.authorization.denials", denials, LongAdder::sum)
                .description("Requests and parts of requests that were denied. Excludes entries omitted from listings.")
                .register(registry);
    }

    private static Timer throttleTimer(MeterRegistry registry, String quota) {
        return Timer.builder("millrace.quota.throttle")
                .description("Time that requests waited because of a rate quota, for each kind of quota.")
                .tag("quota", quota)
                .register(registry);
    }

    public void recordProduceThrottle(long nanos) {
        produceThrottle.record(nanos, TimeUnit.NANOSECONDS);
    }

    public void recordFetchThrottle(long nanos) {
        fetchThrottle.record(nanos, TimeUnit.NANOSECONDS);
    }

    public void recordRequestThrottle(long nanos) {
        requestThrottle.record(nanos, TimeUnit.NANOSECONDS);
    }

    public void recordMutationThrottle(long nanos) {
        mutationThrottle.record(nanos, TimeUnit.NANOSECONDS);
    }

    public void observeFilterFailures(LongSupplier count) {
        filterFailures = count;
    }

    public void observeSchemaRefusals(LongSupplier count) {
        schemaRefusals = count;
    }

    public void recordConnectionOverQuota() {
        connectionsOverQuota.increment();
    }

    @Override
    public void onResponse(PartitionTarget target, PartitionRequest request, PartitionReply reply, long nanos) {
        if (reply instanceof PartitionReply.Produced produced) {
            TopicMeters.Counters counters = topics.of(target.topic());
            counters.produceRequests.increment();
            counters.produceRecords.add(produced.recordCount());
            counters.produceBytes.add(
                    request instanceof PartitionRequest.Produce typed
                            ? typed.batches().sizeBytes()
                            : 0);
            produce.record(nanos, TimeUnit.NANOSECONDS);
        } else if (reply instanceof PartitionReply.Fetched fetched && request instanceof PartitionRequest.Fetch typed) {
            TopicMeters.Counters counters = topics.of(target.topic());
            LogSlice batches = fetched.batches();
            counters.fetchRequests.increment();
            if (!batches.isEmpty()) {
                counters.fetchRecords.add(batches.recordCount(typed.offset()));
                counters.fetchBytes.add(batches.sizeBytes());
                followerFetchBytes.add(typed.mode().kafkaClient() && typed.allowsFollower() ? batches.sizeBytes() : 0);
            }
            fetch.record(nanos, TimeUnit.NANOSECONDS);
        } else if (request instanceof PartitionRequest.Coordinate) {
            coordinated.increment();
        }
    }

    @Override
    public void onDelivered(String topic, int records, long bytes) {
        TopicMeters.Counters counters = topics.of(topic);
        counters.fetchRequests.increment();
        counters.fetchRecords.add(records);
        counters.fetchBytes.add(bytes);
    }

    /** Counts an error that was returned to a client, either for a request or for a part of it. */
    public void recordError(String reason) {
        errors.computeIfAbsent(reason, this::registerErrorCounter).increment();
    }

    /** Returns how often an error has been returned to clients. */
    public long errorCount(String reason) {
        LongAdder count = errors.get(reason);
        return count == null ? 0 : count.sum();
    }

    public Traffic traffic() {
        var latency = produce.takeSnapshot();
        return new Traffic(
                System.currentTimeMillis(),
                topics.total(counters -> counters.produceRecords),
                topics.total(counters -> counters.produceBytes),
                topics.total(counters -> counters.fetchRecords),
                topics.total(counters -> counters.fetchBytes),
                latency.count(),
                Arrays.stream(latency.histogramCounts())
                        .map(bucket -> new Traffic.Bucket(bucket.bucket(TimeUnit.MILLISECONDS), (long) bucket.count()))
                        .toList());
    }

    public void recordDenial() {
        denials.increment();
    }

    /** Creates the series, so that the first failure is visible as an increase. */
    public void registerAuthenticationFailures(List<String> mechanisms) {
        mechanisms.forEach(this::authenticationFailures);
    }

    public void recordAuthenticationFailure(String mechanism) {
        authenticationFailures(mechanism).increment();
    }

    private Counter authenticationFailures(String mechanism) {
        return Counter.builder("millrace.authentication.failures")
                .description("Attempts to authenticate that failed, by mechanism. Excludes failed TLS handshakes.")
                .tag("mechanism", mechanism)
                .register(registry);
    }

    private LongAdder registerErrorCounter(String reason) {
        LongAdder adder = new LongAdder();
        FunctionCounter.builder("millrace.request.errors", adder, LongAdder::sum)
                .description("Requests and parts of requests that failed, by the reason returned to the client.")
                .tag("reason", reason)
                .register(registry);
        return adder;
    }
}
