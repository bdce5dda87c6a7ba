package io.millrace.requests.metrics;

import io.micrometer.core.instrument.FunctionCounter;
import io.micrometer.core.instrument.Gauge;
import io.micrometer.core.instrument.MeterRegistry;
import io.micrometer.core.instrument.Timer;
import io.millrace.partition.metrics.ReplicaMetrics;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.raft.routing.MemberId;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.LongAdder;

/** The metrics of the local replicas, including the metadata replica. */
public final class ReplicaMeters implements ReplicaMetrics {
    private final LongAdder proposals = new LongAdder();
    private final LongAdder proposedRequests = new LongAdder();
    private final LongAdder proposedRecords = new LongAdder();
    private final LongAdder proposedBytes = new LongAdder();
    private final LongAdder queuedBytes = new LongAdder();
    private final LongAdder replicatedBytes = new LongAdder();
    private final LongAdder catchUpBytes = new LongAdder();
    private final LongAdder throttledMillis = new LongAdder();
    private final LongAdder campaigns = new LongAdder();
    private final LongAdder elections = new LongAdder();
    private final Set<ReplicaId> quiescedReplicas = ConcurrentHashMap.newKeySet();
    private final Timer commits;
    private final Timer logFsyncs;

    ReplicaMeters(MeterRegistry registry) {
        counter(
                registry,
                "millrace.proposals",
                "Proposals made by leaders on this broker. Each is one Raft log entry.",
                proposals);
        counter(
                registry,
                "millrace.proposed.requests",
                "Produce requests in the proposals made by leaders on this broker. Divide by "
                        + "millrace_proposals_total for the requests per proposal.",
                proposedRequests);
        counter(
                registry,
                "millrace.proposed.records",
                "Records in the proposals made by leaders on this broker.",
                proposedRecords);
        counter(
                registry,
                "millrace.proposed.bytes",
                "Bytes in the proposals made by leaders on this broker.",
                proposedBytes);
        counter(
                registry,
                "millrace.replication.sent.bytes",
                "Bytes of log entries and snapshots that leaders on this broker have sent to followers.",
                replicatedBytes);
        counter(
                registry,
                "millrace.catch.up.sent.bytes",
                "Bytes sent to non-voting replicas that are catching up after a reassignment or rebuild.",
                catchUpBytes);
        FunctionCounter.builder("millrace.catch.up.throttled.seconds", throttledMillis, adder -> adder.sum() / 1_000.0)
                .description("Time that catch-up traffic was delayed by millrace.reassignment.throttle, summed over "
                        + "replicas.")
                .register(registry);
        counter(registry, "millrace.elections.started", "Elections started by replicas on this broker.", campaigns);
        counter(registry, "millrace.elections.won", "Elections won by replicas on this broker.", elections);
        Gauge.builder("millrace.partition.queue.bytes", queuedBytes::sum)
                .description("Bytes of records that leaders on this broker have accepted but not yet committed.")
                .register(registry);
        Gauge.builder("millrace.replicas.quiesced", quiescedReplicas::size)
                .description("Replicas on this broker that are quiesced because their partitions are idle.")
                .register(registry);
        this.commits = BrokerMetrics.timer(
                registry,
                "millrace.commit",
                "Time from proposing an entry on this broker to committing it, as defined by the topic's "
                        + "flush.policy.",
                0.5,
                1,
                2.5,
                5,
                10,
                25,
                50,
                100,
                250,
                1_000,
                5_000);
        this.logFsyncs = BrokerMetrics.fsyncTimer(
                registry, "millrace.log.fsync", "Time to fsync one partition's log, or the redo log.");
    }

    private static void counter(MeterRegistry registry, String name, String description, LongAdder adder) {
        FunctionCounter.builder(name, adder, LongAdder::sum)
                .description(description)
                .register(registry);
    }

    public boolean isQuiesced(ReplicaId replica) {
        return quiescedReplicas.contains(replica);
    }

    @Override
    public void proposed(long requests, long records, int sizeBytes) {
        proposals.increment();
        proposedRequests.add(requests);
        proposedRecords.add(records);
        proposedBytes.add(sizeBytes);
    }

    @Override
    public void committed(long nanos) {
        commits.record(nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void queued(long moreBytes) {
        queuedBytes.add(moreBytes);
    }

    @Override
    public void replicated(int sizeBytes) {
        replicatedBytes.add(sizeBytes);
    }

    @Override
    public void catchUpSent(int sizeBytes) {
        catchUpBytes.add(sizeBytes);
    }

    @Override
    public void throttled(long millis) {
        throttledMillis.add(millis);
    }

    @Override
    public void campaigned() {
        campaigns.increment();
    }

    @Override
    public void elected() {
        elections.increment();
    }

    @Override
    public void fsynced(long nanos) {
        logFsyncs.record(nanos, TimeUnit.NANOSECONDS);
    }

    @Override
    public void quiesced(MemberId member, boolean isQuiesced) {
        ReplicaId replica = ReplicaId.of(member);
        if (isQuiesced) {
            quiescedReplicas.add(replica);
        } else {
            quiescedReplicas.remove(replica);
        }
    }
}
