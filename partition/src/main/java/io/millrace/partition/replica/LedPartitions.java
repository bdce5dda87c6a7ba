package io.millrace.partition.replica;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;

/** The partitions that this broker leads, with their load meters. Thread-safe. */
public final class LedPartitions {
    private final Map<ReplicaId, LoadMeter> led = new ConcurrentHashMap<>();

    void leads(ReplicaId replica, LoadMeter meter) {
        led.put(replica, meter);
    }

    void leadsNoMore(ReplicaId replica) {
        led.remove(replica);
    }

    public void forEach(BiConsumer<ReplicaId, LoadMeter> each) {
        led.forEach(each);
    }
}
