package io.millrace.raft.message;

import io.millrace.raft.core.RaftCore;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Role;
import io.millrace.raft.snapshot.Snapshot;
import io.millrace.raft.snapshot.SnapshotChunk;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.OptionalLong;

/**
 * The actions that the shell must perform after a step. {@link #hardState} must be durable before anything else
 * happens. Log writes may run concurrently with sending messages, because they count only after {@link Input.Durable}.
 *
 * @param hardState the state to persist before any other action
 * @param install a snapshot that replaces the whole log; only messages accompany it
 * @param storeChunk a chunk of the leader's compacted log to write to disk; report the result with
 *     {@link Input.ChunkStored}
 * @param truncateFrom the index from which to truncate the log, before {@link #append}
 * @param append the entries to append, in order
 * @param messages the messages to send
 * @param replicate the entries to read and send
 * @param sendSnapshot the snapshot chunks to read and send
 * @param truncatePrefixTo the index up to which the log prefix may be truncated at any later time; report the result with
 *     {@link Input.PrefixTruncated}
 * @param committed the new commit index
 * @param reads the results of read index requests
 * @param roleChange present if the role, term or leader has changed
 * @param result the result of the command in this step's input
 * @param deadlineMillis the latest time for the next {@link Input.TimePassed}, or {@link Long#MAX_VALUE} if none is
 *     needed
 */
public record Output(
        Optional<HardState> hardState,
        Optional<Snapshot> install,
        Optional<SnapshotChunk> storeChunk,
        OptionalLong truncateFrom,
        List<Entry> append,
        List<Message> messages,
        List<Replicate> replicate,
        List<SendSnapshot> sendSnapshot,
        OptionalLong truncatePrefixTo,
        OptionalLong committed,
        List<ReadResult> reads,
        Optional<RoleChange> roleChange,
        Optional<CommandResult> result,
        long deadlineMillis) {

    /**
     * A request to read entries and send them to {@code to}. Read from {@code firstIndex} up to {@code lastIndex} and
     * {@code maxBytes}, but at least one entry. Build the {@link Message.AppendRequest} with
     * {@link RaftCore#appendRequest}, and then step with {@link Input.Sent}. At most one request per member is
     * outstanding.
     */
    public record Replicate(
            NodeId to, long term, LogPosition previous, long firstIndex, long lastIndex, int maxBytes) {}

    /**
     * A request to send {@code to} a chunk of the snapshot at {@code position}, the start of the log. Build the
     * {@link Message.InstallSnapshot} with {@link RaftCore#installSnapshot}, and then step with
     * {@link Input.SnapshotSent}. At most one read of a snapshot or of entries is outstanding per member.
     */
    public record SendSnapshot(NodeId to, long term, LogPosition position, long offset) {}

    /** The result of an {@link Input.ReadIndex}. */
    public record ReadResult(long readId, ReadOutcome outcome) {}

    /**
     * A change of role, term or leader.
     *
     * @param leader the leader of {@code term}, if known
     * @param lastIndex the last index at the time of the change; for a new leader, the index of its no-op
     */
    public record RoleChange(Role role, long term, Optional<NodeId> leader, long lastIndex) {}

    /** Collects the output of one step. */
    public static final class Builder {
        private Optional<HardState> hardState = Optional.empty();
        private Optional<Snapshot> install = Optional.empty();
        private Optional<SnapshotChunk> storeChunk = Optional.empty();
        private OptionalLong truncateFrom = OptionalLong.empty();
        private List<Entry> append = List.of();
        private List<Message> messages = List.of();
        private List<Replicate> replicate = List.of();
        private List<SendSnapshot> sendSnapshot = List.of();
        private OptionalLong truncatePrefixTo = OptionalLong.empty();
        private OptionalLong committed = OptionalLong.empty();
        private Optional<CommandResult> result = Optional.empty();
        private List<ReadResult> reads = List.of();

        public void persist(HardState state) {
            hardState = Optional.of(state);
        }

        public void install(Snapshot snapshot) {
            install = Optional.of(snapshot);
        }

        public void storeChunk(SnapshotChunk chunk) {
            storeChunk = Optional.of(chunk);
        }

        public void truncateFrom(long index) {
            truncateFrom = OptionalLong.of(index);
        }

        public void append(List<Entry> entries) {
            append = append.isEmpty() ? entries : concat(append, entries);
        }

        public void send(Message message) {
            messages = messages.isEmpty() ? new ArrayList<>(4) : messages;
            messages.add(message);
        }

        public void replicate(Replicate request) {
            replicate = replicate.isEmpty() ? new ArrayList<>(4) : replicate;
            replicate.add(request);
        }

        public void sendSnapshot(SendSnapshot request) {
            sendSnapshot = sendSnapshot.isEmpty() ? new ArrayList<>(4) : sendSnapshot;
            sendSnapshot.add(request);
        }

        public void truncatePrefixTo(long index) {
            truncatePrefixTo = OptionalLong.of(index);
        }

        public void result(CommandResult value) {
            result = Optional.of(value);
        }

        public void committed(long index) {
            committed = OptionalLong.of(index);
        }

        public void completeRead(long readId, ReadOutcome outcome) {
            reads = reads.isEmpty() ? new ArrayList<>(4) : reads;
            reads.add(new ReadResult(readId, outcome));
        }

        public Output build(Optional<RoleChange> roleChange, long deadlineMillis) {
            return new Output(
                    hardState,
                    install,
                    storeChunk,
                    truncateFrom,
                    append,
                    messages,
                    replicate,
                    sendSnapshot,
                    truncatePrefixTo,
                    committed,
                    reads,
                    roleChange,
                    result,
                    deadlineMillis);
        }

        private static List<Entry> concat(List<Entry> first, List<Entry> second) {
            List<Entry> both = new ArrayList<>(first.size() + second.size());
            both.addAll(first);
            both.addAll(second);
            return both;
        }
    }
}
