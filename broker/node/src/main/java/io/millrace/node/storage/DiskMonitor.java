package io.millrace.node.storage;

import akka.actor.typed.Behavior;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.node.config.DiskReserve;
import io.millrace.protocol.ByteSize;
import io.millrace.raft.log.storage.DiskSpace;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;

/**
 * An actor that checks the free disk space periodically and logs each change of state. It may block on the file system.
 */
public final class DiskMonitor extends AbstractBehavior<DiskMonitor.Command> {
    /** The check interval. In this time a fast disk can fill about a quarter of the default reserve. */
    private static final Duration CHECK_INTERVAL = Duration.ofMillis(250);

    public sealed interface Command {}

    /** Triggers a check. Sent by the timer and by tests. */
    enum Check implements Command {
        INSTANCE
    }

    /** The source of the number of free bytes. */
    public interface FreeBytes {
        long get() throws IOException;
    }

    private final DiskReserve reserve;
    private final FreeBytes freeBytes;
    private final DiskReport report;
    private boolean lastCheckFailed;

    /** Returns the source for a directory. Only a result of 0, which may be an error, needs the slow file store. */
    public static FreeBytes freeBytesOf(Path directory) {
        return () -> {
            long bytes = directory.toFile().getUsableSpace();
            return bytes > 0 ? bytes : Files.getFileStore(directory).getUsableSpace();
        };
    }

    public static Behavior<Command> create(DiskReserve reserve, FreeBytes freeBytes, DiskReport report) {
        return Behaviors.setup(context ->
                Behaviors.withTimers(timers -> new DiskMonitor(context, timers, reserve, freeBytes, report)));
    }

    private DiskMonitor(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            DiskReserve reserve,
            FreeBytes freeBytes,
            DiskReport report) {
        super(context);
        this.reserve = reserve;
        this.freeBytes = freeBytes;
        this.report = report;
        timers.startTimerWithFixedDelay(Check.INSTANCE, Duration.ZERO, CHECK_INTERVAL);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Check.INSTANCE, this::onCheck)
                .build();
    }

    private Behavior<Command> onCheck() {
        long free;
        try {
            free = freeBytes.get();
        } catch (IOException e) {
            if (!lastCheckFailed) {
                lastCheckFailed = true;
                getContext().getLog().warn("Cannot determine the free disk space: {}", e.toString());
            }
            return this; // keep the last state; a failed disk is detected by its writes
        }
        lastCheckFailed = false;
        DiskSpace before = report.space();
        DiskSpace now = reserve.nextState(before, free);
        report.update(new DiskReport.State(now, free));
        if (now != before) {
            logChange(now, free);
        }
        return this;
    }

    private void logChange(DiskSpace now, long free) {
        String details = ByteSize.format(free) + " free, millrace.disk-reserve is " + ByteSize.format(reserve.bytes());
        switch (now) {
            case NORMAL -> getContext().getLog().info("The disk has enough free space again: {}", details);
            case LOW -> logFull("is nearly full; leaders on this broker reject new records", details);
            case EXHAUSTED -> logFull("is full; all replicas on this broker reject new records", details);
            case FULL -> logFull("has no reserve left; this broker also rejects commits and acknowledgements", details);
        }
    }

    private void logFull(String state, String details) {
        getContext().getLog().error("The disk {}. Fetches continue: {}", state, details);
    }
}
