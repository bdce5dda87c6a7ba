package io.millrace.controller.balance;

import io.millrace.protocol.PartitionKey;
import java.util.Collections;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * The state that the leader balancer keeps between cycles. A new controller starts without it and treats all brokers as
 * newly joined.
 *
 * @param balancing whether the last cycle left the brokers unbalanced
 * @param brokersChangedMillis when a broker last joined or left
 * @param lastMoveMillis the time of the last leadership transfer; older reports are stale
 * @param movedMillis the transfer time of each partition that is still in its cooldown
 */
public record BalanceHistory(
        boolean balancing, long brokersChangedMillis, long lastMoveMillis, Map<PartitionKey, Long> movedMillis) {
    public BalanceHistory {
        // Map.copyOf would take quadratic time, because the hash codes of partitions are close together.
        movedMillis = Collections.unmodifiableMap(new HashMap<>(movedMillis));
    }

    public static BalanceHistory startedAt(long nowMillis) {
        return new BalanceHistory(false, nowMillis, Long.MIN_VALUE, Map.of());
    }

    public BalanceHistory withBrokersChanged(long nowMillis) {
        return new BalanceHistory(balancing, nowMillis, lastMoveMillis, movedMillis);
    }

    public BalanceHistory withMoved(Set<PartitionKey> partitions, long nowMillis) {
        Map<PartitionKey, Long> more = new HashMap<>(movedMillis);
        partitions.forEach(partition -> more.put(partition, nowMillis));
        return new BalanceHistory(balancing, brokersChangedMillis, nowMillis, more);
    }

    BalanceHistory afterCycle(boolean unbalanced, long cooldownCutoffMillis) {
        Map<PartitionKey, Long> kept = movedMillis.entrySet().stream()
                .filter(moved -> moved.getValue() > cooldownCutoffMillis)
                .collect(Collectors.toMap(Map.Entry::getKey, Map.Entry::getValue));
        return new BalanceHistory(unbalanced, brokersChangedMillis, lastMoveMillis, kept);
    }

    boolean isInCooldown(PartitionKey partition, long cooldownCutoffMillis) {
        Long moved = movedMillis.get(partition);
        return moved != null && moved > cooldownCutoffMillis;
    }
}
