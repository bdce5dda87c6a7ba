package io.millrace.raft.runtime;

import akka.actor.typed.ActorRef;
import io.millrace.raft.log.SegmentedLog;
import io.millrace.raft.model.Entry;
import java.io.IOException;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;

/**
 * The part of a {@link RaftMember} that starts its appends. One that fits into the redo log needs no disk operation of
 * its own, so it happens on the member's thread. All others go to the {@link LogWriter}
 * (docs/dev/storage.md#the-redo-log).
 */
final class LogAppender {
    /** The notice that {@link #takeDurable} has a result. One notice covers all appends that share an fsync. */
    enum Logged implements RaftCommand.Internal {
        INSTANCE
    }

    private final SegmentedLog log;
    private final ActorRef<LogWriter.Command> writer;
    private final ActorRef<RaftCommand> member;
    private final AtomicReference<LogWriter.@Nullable Durable> logged = new AtomicReference<>();

    /** The epoch of the files. While the member's is higher, a truncation or a reset waits for the writer. */
    private long storedEpoch;

    private long nextNoticeMillis = Long.MIN_VALUE;

    LogAppender(SegmentedLog log, ActorRef<LogWriter.Command> writer, ActorRef<RaftCommand> member) {
        this.log = log;
        this.writer = writer;
        this.member = member;
    }

    /** Has the effect of {@link LogWriter.Write}. */
    void append(long epoch, OptionalLong truncateFrom, List<Entry> entries, long nowMillis) {
        Optional<SegmentedLog.SharedAppend> shared =
                epoch == storedEpoch && truncateFrom.isEmpty() ? tryShared(entries) : Optional.empty();
        if (shared.isEmpty()) {
            writer.tell(new LogWriter.Write(epoch, truncateFrom, entries));
            return;
        }
        SegmentedLog.SharedAppend append = shared.get();
        long startNanos = System.nanoTime();
        var _ = append.durable().whenComplete((done, failure) -> {
            if (failure != null) {
                writer.tell(LogWriter.Shared.FAILED);
                return;
            }
            log.recentFsyncs().add(append.last().index(), startNanos, System.nanoTime() - startNanos);
            if (logged.getAndSet(new LogWriter.Durable(epoch, append.last())) == null) {
                member.tell(Logged.INSTANCE);
            }
        });
        if (append.isWriteDue()) {
            writer.tell(LogWriter.Shared.WRITE_DUE);
        }
        if (nowMillis >= nextNoticeMillis) {
            nextNoticeMillis = nowMillis + LogWriter.SHARED_NOTICE_MILLIS;
            writer.tell(LogWriter.Shared.APPENDED);
        }
    }

    private Optional<SegmentedLog.SharedAppend> tryShared(List<Entry> entries) {
        try {
            return log.appendShared(entries);
        } catch (IOException e) {
            return Optional.empty(); // The log has failed. The writer finds the same, and reports it.
        }
    }

    /** Returns the latest durable append. Call it once for each {@link Logged}. */
    LogWriter.Durable takeDurable() {
        return Objects.requireNonNull(logged.getAndSet(null));
    }

    /** Records that the files have reached an epoch. */
    void onStored(long epoch) {
        storedEpoch = epoch;
    }
}
