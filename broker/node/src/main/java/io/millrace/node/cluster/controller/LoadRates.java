package io.millrace.node.cluster.controller;

import io.millrace.controller.balance.PartitionLoad;
import io.millrace.controller.balance.TopicLoad;
import io.millrace.partition.metrics.LedPartitions;
import io.millrace.partition.metrics.LoadMeter;
import io.millrace.partition.routing.ReplicaId;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** The conversion of the counters of locally led partitions into rates. */
public final class LoadRates {
    private Map<ReplicaId, PartitionRates> ratesByReplica = new HashMap<>();

    /** The rates of one partition since this broker became its leader. */
    private static final class PartitionRates {
        private final MovingRate in = new MovingRate();
        private final MovingRate out = new MovingRate();
        private final MovingRate requestRate = new MovingRate();
        private long bytesIn;
        private long bytesOut;
        private long requests;
        private long atNanos;

        PartitionRates(LoadMeter meter, long nowNanos) {
            remember(meter, nowNanos);
        }

        private void remember(LoadMeter meter, long nowNanos) {
            bytesIn = meter.bytesIn();
            bytesOut = meter.bytesOut();
            requests = meter.requests();
            atNanos = nowNanos;
        }

        void update(LoadMeter meter, long nowNanos) {
            double seconds = (nowNanos - atNanos) / 1e9;
            if (seconds > 0) {
                in.add(meter.bytesIn() - bytesIn, seconds);
                out.add(meter.bytesOut() - bytesOut, seconds);
                requestRate.add(meter.requests() - requests, seconds);
                remember(meter, nowNanos);
            }
        }
    }

    /**
     * Returns the locally led partitions with their rates, updated by the traffic since the previous call.
     *
     * @param nowNanos the current monotonic time
     */
    public List<TopicLoad> sample(LedPartitions led, long nowNanos) {
        Map<ReplicaId, PartitionRates> current = new HashMap<>();
        Map<Long, List<PartitionLoad>> byTopic = new TreeMap<>();
        led.forEach((replica, meter) -> {
            PartitionRates known = ratesByReplica.get(replica);
            PartitionRates rates = known == null ? new PartitionRates(meter, nowNanos) : known;
            rates.update(meter, nowNanos);
            current.put(replica, rates);
            byTopic.computeIfAbsent(replica.topicId(), topic -> new ArrayList<>())
                    .add(new PartitionLoad(
                            replica.partition(),
                            meter.sizeBytes(),
                            meter.laggingMembers(),
                            Math.round(rates.in.perSecond()),
                            Math.round(rates.out.perSecond()),
                            Math.round(rates.requestRate.perSecond())));
        });
        ratesByReplica = current;
        List<TopicLoad> topics = new ArrayList<>();
        byTopic.forEach((topic, partitions) -> topics.add(new TopicLoad(topic, partitions)));
        return topics;
    }
}
