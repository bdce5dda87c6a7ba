package io.millrace.partition.hosting;

import akka.actor.typed.Behavior;
import akka.actor.typed.PostStop;
import akka.actor.typed.PreRestart;
import akka.actor.typed.SupervisorStrategy;
import akka.actor.typed.javadsl.AbstractBehavior;
import akka.actor.typed.javadsl.ActorContext;
import akka.actor.typed.javadsl.Behaviors;
import akka.actor.typed.javadsl.Receive;
import akka.actor.typed.javadsl.TimerScheduler;
import io.millrace.raft.log.CompactedLog;
import io.millrace.raft.log.CompactedLogSummary;
import io.millrace.raft.log.EntriesUnavailableException;
import io.millrace.raft.log.cache.OpenLogs;
import io.millrace.raft.log.cache.OpenLogs.OpenLog;
import io.millrace.raft.model.Entry;
import io.millrace.raft.runtime.RaftContext;
import java.io.IOException;
import java.nio.file.FileSystemException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.Iterator;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * A background scrubber that repeatedly reads all logs of a broker at a limited rate, so that corruption is found while
 * other replicas still have the data. It blocks and must run on {@link RaftContext#LOG_DISPATCHER}.
 *
 * <p>Reads go through the page cache, so corruption on disk is found only once a page is reloaded. After the first
 * error in a log, the scrubber moves to the next log, because that replica must be rebuilt anyway.
 */
public final class Scrubber extends AbstractBehavior<Scrubber.Command> {
    private static final int CHUNK_BYTES = 256 * 1024;
    /** The minimum cost charged per read, so that thousands of small logs are also rate-limited. */
    private static final int CHUNK_BYTES_MIN = 4 * 1024;

    public sealed interface Command {}

    /** The log of a passive replica. */
    @FunctionalInterface
    public interface PassiveLog {
        /** Opens the log for reading, or returns empty if that fails or the replica has woken. Blocks. */
        Optional<OpenLog> open();
    }

    private enum Next implements Command {
        INSTANCE
    }

    private final TimerScheduler<Command> timers;
    private final OpenLogs logs;
    private final Iterable<PassiveLog> passiveLogs;
    private final long bytesPerSecond;
    private final Duration interval;

    /** The replica being read or last read. The empty string sorts before every name. */
    private String replica = "";

    private Optional<OpenLog> open = Optional.empty();
    private long nextIndex;
    /** The rest of the passive logs, which a pass reads last. Null while it reads those of running replicas. */
    private @Nullable Iterator<PassiveLog> passive;

    /** The compacted log that is being read. It is read before the entries. */
    private @Nullable CompactedLogSummary compacted;

    private long compactedPosition;

    /**
     * Creates the scrubber's behavior.
     *
     * @param bytesPerSecond the read rate; must be positive
     * @param interval the pause before each pass
     */
    public static Behavior<Command> create(
            OpenLogs logs, Iterable<PassiveLog> passiveLogs, long bytesPerSecond, Duration interval) {
        Behavior<Command> scrubber = Behaviors.setup(context -> Behaviors.withTimers(
                timers -> new Scrubber(context, timers, logs, passiveLogs, bytesPerSecond, interval)));
        // A restart loses only the position in the current pass. The next pass begins after the usual pause.
        return Behaviors.supervise(scrubber).onFailure(SupervisorStrategy.restart());
    }

    private Scrubber(
            ActorContext<Command> context,
            TimerScheduler<Command> timers,
            OpenLogs logs,
            Iterable<PassiveLog> passiveLogs,
            long bytesPerSecond,
            Duration interval) {
        super(context);
        this.timers = timers;
        this.logs = logs;
        this.passiveLogs = passiveLogs;
        this.bytesPerSecond = bytesPerSecond;
        this.interval = interval;
        timers.startSingleTimer(Next.INSTANCE, interval);
    }

    @Override
    public Receive<Command> createReceive() {
        return newReceiveBuilder()
                .onMessageEquals(Next.INSTANCE, this::onNext)
                .onSignal(PreRestart.class, signal -> onStop())
                .onSignal(PostStop.class, signal -> onStop())
                .build();
    }

    private Behavior<Command> onStop() {
        open.ifPresent(this::closeIfPassive);
        return this;
    }

    private Behavior<Command> onNext() {
        if (open.isEmpty()) {
            open = nextLog();
            if (open.isEmpty()) {
                replica = "";
                passive = null;
                timers.startSingleTimer(Next.INSTANCE, interval);
                return this;
            }
            replica = open.get().member().entityId();
            nextIndex = open.get().log().firstIndex();
            compacted = open.get().log().compacted().summary().orElse(null);
            compactedPosition = 0;
        }
        OpenLog current = open.get();
        long bytes = Math.max(CHUNK_BYTES_MIN, readChunk(current));
        if (open.isEmpty()) {
            closeIfPassive(current);
        }
        timers.startSingleTimer(Next.INSTANCE, Duration.ofNanos(bytes * 1_000_000_000 / bytesPerSecond));
        return this;
    }

    private Optional<OpenLog> nextLog() {
        Optional<OpenLog> next = passive == null ? logs.after(replica) : Optional.empty();
        if (next.isEmpty() && passive == null) {
            passive = passiveLogs.iterator();
        }
        while (next.isEmpty() && passive != null && passive.hasNext()) {
            next = passive.next().open();
        }
        return next;
    }

    private void closeIfPassive(OpenLog finished) {
        try {
            if (passive != null) {
                finished.log().abandon();
            }
        } catch (IOException e) {
            getContext().getLog().warn("Cannot close the log of {}", finished.member(), e);
        }
    }

    /** Skips the rest of a file that was replaced. The cleaner or the leader has then just verified its contents. */
    private long readCompactedChunk(OpenLog from) throws IOException {
        long before = compactedPosition;
        try (CompactedLog file = from.log().compacted().open()) {
            if (file != null && file.summary().equals(compacted)) {
                compactedPosition = file.verify(before, CHUNK_BYTES);
                if (compactedPosition < file.summary().sizeBytes()) {
                    return compactedPosition - before;
                }
            }
        }
        compacted = null;
        nextIndex = from.log().firstIndex();
        return compactedPosition - before;
    }

    /** Reads the next chunk and returns its size. Finishes the log at its end or on an error. */
    private long readChunk(OpenLog from) {
        try {
            if (compacted != null) {
                return readCompactedChunk(from);
            }
            List<Entry> entries = from.log().read(nextIndex, Long.MAX_VALUE, CHUNK_BYTES);
            if (entries.isEmpty()) {
                open = Optional.empty();
                from.log().closeReadFiles(); // the log may otherwise be idle
                return 0;
            }
            nextIndex += entries.size();
            return entries.stream()
                    .mapToLong(entry -> entry.payload().sizeBytes())
                    .sum();
        } catch (EntriesUnavailableException e) {
            open = Optional.empty(); // closed or truncated in the meantime; the next pass reads its new state
        } catch (FileSystemException e) {
            open = Optional.empty();
            if (e instanceof NoSuchFileException) {
                from.onCorruption().accept("a log file is missing: " + e.getMessage());
            } // Other errors, such as too many open files, do not indicate corruption.
        } catch (IOException | RuntimeException e) {
            open = Optional.empty();
            from.onCorruption().accept(String.valueOf(e.getMessage()));
        }
        return 0;
    }
}
