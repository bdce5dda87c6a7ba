package io.millrace.raft.sim;

import io.millrace.raft.log.table.LogBound;
import io.millrace.raft.message.HardState;
import io.millrace.raft.message.Message;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.runtime.RaftCommand;
import io.millrace.raft.sim.model.Property;
import java.io.IOException;
import java.util.Objects;
import java.util.Optional;
import java.util.function.Consumer;

/**
 * A member of a {@link SimulatedGroup} that its broker's process opens and closes. Any operation may reach an injected
 * power failure, which ends that process.
 */
public final class SupervisedMember {
    private interface RowOperation<T> {
        Optional<T> apply(LogBound row) throws IOException;
    }

    private final World world;
    private final Broker<?> broker;
    private final SimulatedMember member;

    SupervisedMember(World world, Broker<?> broker, SimulatedMember member) {
        this.world = world;
        this.broker = broker;
        this.member = member;
    }

    /** Sets the receiver of the messages that arrive while the member is closed. */
    public void onUndeliverable(Consumer<Message> receiver) {
        member.undeliverable = receiver;
    }

    // One run

    /** Removes the summary, opens the log and starts the member. */
    public void open(MemberSupervisor supervisor) {
        withRow(row -> {
            row.clearSummary();
            return Optional.empty();
        });
        if (broker.isResponsive()) {
            member.supervisor = supervisor;
            broker.run(member);
        }
    }

    /** Returns whether the member runs. It closes by itself when it agrees to passivate. */
    public boolean isOpen() {
        return member.replica() != null;
    }

    /** Closes the member, if it is open. A leader resigns first. */
    public void close() {
        RunningReplica replica = member.replica();
        if (replica != null) {
            replica.resign();
            member.close();
        }
    }

    /** Sends a command, which is dropped if the member is closed. */
    public void tell(RaftCommand command) {
        Optional.ofNullable(member.replica()).ifPresent(replica -> replica.tell(command));
    }

    /** Starts a linearizable read of the end offset, whose result only the checks see. */
    public void readEnd() {
        partition().readEnd();
    }

    public boolean isReading() {
        return partition().hasEndReads();
    }

    public long commitIndex() {
        return partition().offsets().commitIndex();
    }

    public long highWatermark() {
        return partition().offsets().highWatermark();
    }

    private SimulatedPartition partition() {
        return Objects.requireNonNull(member.replica()).partition();
    }

    // The disk

    /** Returns whether the member has neither files nor a journal, and has never lost them. */
    public boolean isNew() {
        return member.disk.storage().list().isEmpty()
                && member.journal.durable().equals(HardState.INITIAL);
    }

    /** Returns the last durable entry. */
    public LogPosition endOfLog() {
        return member.endOfLog();
    }

    public Optional<byte[]> storedSummary() {
        return withRow(LogBound::summary);
    }

    /** See {@link LogBound#setSummary}. */
    public boolean storeSummary(LogPosition last, byte[] summary) {
        return withRow(row -> Optional.of(row.setSummary(last, summary))).orElse(false);
    }

    /** Checks that the log ends with this entry, that it is committed, and that this offset follows it. */
    public void checkSummary(LogPosition last, long endOffset) {
        world.checks.check(
                last.equals(endOfLog()),
                Property.MESSAGES_MATCH_DISK,
                "%s of %s is passive at %s, but its log ends at %s",
                member.id,
                world.name,
                last,
                endOfLog());
        world.checks.highWatermark(member.id, last.index(), endOffset);
    }

    private <T> Optional<T> withRow(RowOperation<T> operation) {
        if (broker.process() == null) {
            return Optional.empty();
        }
        try {
            return operation.apply(broker.disk.boundOf(member.memberId.group()));
        } catch (IOException e) {
            broker.crashProcess(true);
            return Optional.empty();
        }
    }
}
