package io.millrace.node.cluster.controller;

import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.ReportedLoad;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.protocol.PartitionKey;
import java.util.HashMap;
import java.util.Map;

/**
 * The conversion of the counters of locally led partitions into rates. A sample only compares two counters of an idle
 * partition, and allocates nothing for it.
 */
final class LoadRates {
    /** Retention and compaction change the size of an idle partition, so it is read once in this many samples. */
    private static final int SAMPLES_PER_REFRESH = 12;

    private final ReportedLoad reported;
    private final Map<ReplicaId, PartitionRates> ratesByReplica = new HashMap<>();
    private long samples;
    private long previousSampleNanos;

    /** The rates of one partition since this broker became its leader. */
    private final class PartitionRates {
        private final PartitionKey key;
        private final LoadMeter meter;
        private final MovingRate in = new MovingRate();
        private final MovingRate out = new MovingRate();
        private final MovingRate requestRate = new MovingRate();
        private long bytesIn;
        private long bytesOut;
        private long requests;
        private long atNanos;
        private int lagging;
        private boolean idle;
        private long lastSample;

        PartitionRates(ReplicaId replica, LoadMeter meter, long nowNanos) {
            this.key = new PartitionKey(replica.topicId(), replica.partition());
            this.meter = meter;
            this.atNanos = nowNanos;
        }

        void sample(long nowNanos) {
            lastSample = samples;
            if (idle
                    && meter.requests() == requests
                    && meter.laggingMembers() == lagging
                    && samples % SAMPLES_PER_REFRESH != 0) {
                return;
            }
            if (idle) {
                advance(bytesIn, bytesOut, requests, previousSampleNanos); // The skipped samples had no traffic.
            }
            advance(meter.bytesIn(), meter.bytesOut(), meter.requests(), nowNanos);
            lagging = meter.laggingMembers();
            PartitionLoad load = new PartitionLoad(
                    key.partition(),
                    meter.sizeBytes(),
                    lagging,
                    Math.round(in.perSecond()),
                    Math.round(out.perSecond()),
                    Math.round(requestRate.perSecond()),
                    meter.isPassive());
            idle = load.bytesInPerSecond() + load.bytesOutPerSecond() + load.requestsPerSecond() == 0;
            reported.put(key, load);
        }

        private void advance(long totalIn, long totalOut, long totalRequests, long nowNanos) {
            double seconds = (nowNanos - atNanos) / 1e9;
            if (seconds > 0) {
                in.add(totalIn - bytesIn, seconds);
                out.add(totalOut - bytesOut, seconds);
                requestRate.add(totalRequests - requests, seconds);
            }
            bytesIn = totalIn;
            bytesOut = totalOut;
            requests = totalRequests;
            atNanos = nowNanos;
        }
    }

    LoadRates(ReportedLoad reported) {
        this.reported = reported;
    }

    /**
     * Updates the reported load with the locally led partitions and their traffic since the previous call.
     *
     * @param nowNanos the current monotonic time
     */
    void sample(LedPartitions led, long nowNanos) {
        samples++;
        led.forEach((replica, meter) -> {
            PartitionRates rates = ratesByReplica.get(replica);
            if (rates == null || !rates.meter.equals(meter)) { // A restarted replica counts from zero.
                rates = new PartitionRates(replica, meter, nowNanos);
                ratesByReplica.put(replica, rates);
            }
            rates.sample(nowNanos);
        });
        for (var all = ratesByReplica.values().iterator(); all.hasNext(); ) {
            PartitionRates rates = all.next();
            if (rates.lastSample != samples) {
                reported.remove(rates.key);
                all.remove();
            }
        }
        previousSampleNanos = nowNanos;
    }
}
