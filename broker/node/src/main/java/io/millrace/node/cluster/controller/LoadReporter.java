package io.millrace.node.cluster.controller;

import akka.actor.typed.ActorRef;
import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.Behaviors;
import io.millrace.controller.api.ControllerCommand;
import io.millrace.controller.balance.BrokerLoad;
import io.millrace.partition.metrics.LedPartitions;
import java.time.Duration;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;

/** An actor that periodically reports this broker's led partitions and their throughput to the controller. */
public final class LoadReporter {
    private LoadReporter() {}

    /** Triggers a report. */
    public enum Tick {
        INSTANCE
    }

    /**
     * Creates the behavior.
     *
     * @param diskFull whether local leaders reject writes for lack of disk space
     * @param monotonicNanos a monotonic clock
     */
    public static Behavior<Tick> create(
            int brokerId,
            LedPartitions led,
            BooleanSupplier diskFull,
            ActorRef<ControllerCommand> controller,
            Duration interval,
            LongSupplier monotonicNanos) {
        return Behaviors.withTimers(timers -> {
            timers.startTimerWithFixedDelay(Tick.INSTANCE, interval);
            LoadRates rates = new LoadRates();
            return Behaviors.receiveMessage(tick -> {
                controller.tell(new ControllerCommand.ReportLoad(new BrokerLoad(
                        brokerId, diskFull.getAsBoolean(), rates.sample(led, monotonicNanos.getAsLong()))));
                return Behaviors.same();
            });
        });
    }
}
