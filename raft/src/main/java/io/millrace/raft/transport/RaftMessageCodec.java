package io.millrace.raft.transport;

import io.millrace.raft.message.Message;
import io.millrace.raft.message.ReadOutcome;
import io.millrace.raft.model.Entry;
import io.millrace.raft.model.EntryType;
import io.millrace.raft.model.LogPosition;
import io.millrace.raft.model.NodeId;
import io.millrace.raft.model.Payload;
import io.millrace.raft.snapshot.CompactedLogId;
import io.millrace.raft.snapshot.SnapshotId;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.util.ArrayList;
import java.util.List;

/**
 * The binary encoding of a Raft {@link Message}: type (1 byte), from and to (4 each), term (8), then the remaining
 * fields in order. An entry is term (8), type (1), length (4) and payload. Its index is implied by its position.
 */
public final class RaftMessageCodec {
    private static final int ENTRY_BYTES = 13;
    private static final int FIELDS_BYTES_MAX = 80;
    /** A decoded entry is several times larger than an empty encoded one, so the frame size is not a sufficient limit. */
    private static final int ENTRIES_MAX = 1 << 18;

    /** The flags of {@link Message.AppendAccepted}. The second one needs feature level 7. */
    private static final int RECOVERED = 1;

    private static final int NO_COMMIT_NOTICES = 2;

    private RaftMessageCodec() {}

    private static int fieldBytesBound(Message message) {
        int entries = message instanceof Message.AppendRequest append
                ? append.entries().size()
                : 0;
        return FIELDS_BYTES_MAX + ENTRY_BYTES * entries;
    }

    /** Encodes a message as a list of buffers, without copying the payloads. */
    public static List<ByteBuffer> toBuffers(Message message) {
        List<ByteBuffer> buffers = new ArrayList<>();
        ByteBuffer fields = ByteBuffer.allocate(fieldBytesBound(message));
        int[] start = {0};
        write(message, fields, (payload, written) -> {
            buffers.add(written.slice(start[0], written.position() - start[0]));
            buffers.add(ByteBuffer.wrap(payload.array(), payload.arrayOffset(), payload.sizeBytes()));
            start[0] = written.position();
        });
        buffers.add(fields.slice(start[0], fields.position() - start[0]));
        return buffers;
    }

    /** Appends a payload after the bytes written so far, which end with its length. */
    private interface PayloadSink {
        void put(Payload payload, ByteBuffer written);
    }

    private static void write(Message message, ByteBuffer to, PayloadSink payloads) {
        to.put(typeOf(message));
        to.putInt(message.from().value()).putInt(message.to().value()).putLong(message.term());
        switch (message) {
            case Message.AppendRequest append -> {
                putPosition(to, append.previous());
                to.putLong(append.commitIndex()).putInt(append.entries().size());
                for (Entry entry : append.entries()) {
                    to.putLong(entry.term()).put(entry.type().code());
                    payloads.put(entry.payload(), to.putInt(entry.payload().sizeBytes()));
                }
            }
            case Message.LeadershipProbe probe -> to.putLong(probe.round());
            case Message.LeadershipConfirmed confirmed ->
                to.putLong(confirmed.round()).putLong(confirmed.incarnation());
            case Message.Superseded notice -> to.putLong(notice.incarnation());
            case Message.RebuildRequest request -> to.putLong(request.incarnation());
            case Message.ReadIndexRequest request -> to.putLong(request.readId());
            case Message.ReadIndexResponse response -> {
                to.putLong(response.readId());
                putOutcome(to, response.outcome());
            }
            case Message.Quiesce quiesce -> putPosition(to, quiesce.last());
            case Message.AppendAccepted accepted -> {
                to.putLong(accepted.matchIndex()).putLong(accepted.incarnation());
                to.put((byte) ((accepted.recovered() ? RECOVERED : 0)
                        | (accepted.wantsCommitNotices() ? 0 : NO_COMMIT_NOTICES)));
            }
            case Message.AppendRejected rejected -> {
                to.putLong(rejected.previousIndex());
                putPosition(to, rejected.hint());
                to.putLong(rejected.incarnation());
            }
            case Message.InstallSnapshot install -> {
                putSnapshotId(to, install.snapshot());
                to.putLong(install.offset());
                payloads.put(install.chunk(), to.putInt(install.chunk().sizeBytes()));
            }
            case Message.SnapshotReceived received -> {
                putSnapshotId(to, received.snapshot());
                to.putLong(received.bytes()).putLong(received.incarnation());
            }
            case Message.VoteRequest request -> {
                putPosition(to, request.lastPosition());
                to.put((byte) (request.byTransfer() ? 1 : 0));
            }
            case Message.PreVoteRequest request -> putPosition(to, request.lastPosition());
            case Message.VoteResponse response -> to.put((byte) (response.granted() ? 1 : 0));
            case Message.PreVoteResponse response -> to.put((byte) (response.granted() ? 1 : 0));
            case Message.TimeoutNow _, Message.Resigned _ -> {}
        }
    }

    private static byte typeOf(Message message) {
        return switch (message) {
            case Message.AppendRequest _ -> 1;
            case Message.AppendAccepted _ -> 2;
            case Message.AppendRejected _ -> 3;
            case Message.VoteRequest _ -> 4;
            case Message.VoteResponse _ -> 5;
            case Message.PreVoteRequest _ -> 6;
            case Message.PreVoteResponse _ -> 7;
            case Message.Quiesce _ -> 8;
            case Message.TimeoutNow _ -> 9;
            case Message.LeadershipProbe _ -> 10;
            case Message.LeadershipConfirmed _ -> 11;
            case Message.ReadIndexRequest _ -> 12;
            case Message.ReadIndexResponse _ -> 13;
            case Message.InstallSnapshot _ -> 14;
            case Message.SnapshotReceived _ -> 15;
            case Message.RebuildRequest _ -> 16;
            case Message.Resigned _ -> 17;
            case Message.Superseded _ -> 18;
        };
    }

    /**
     * Decodes a message without copying the payloads.
     *
     * @param from a heap buffer that the payloads refer to; it must not be modified afterwards
     * @throws IllegalArgumentException if the buffer does not hold exactly one message
     */
    public static Message readWithoutCopy(ByteBuffer from) {
        int bytes = from.remaining();
        Message message;
        try {
            message = readFields(from);
        } catch (BufferUnderflowException e) {
            throw new IllegalArgumentException("Raft message is truncated after " + bytes + " bytes", e);
        }
        if (from.hasRemaining()) {
            throw new IllegalArgumentException("Raft message is followed by " + from.remaining() + " extra bytes");
        }
        return message;
    }

    private static Message readFields(ByteBuffer from) {
        byte type = from.get();
        NodeId sender = new NodeId(from.getInt());
        NodeId to = new NodeId(from.getInt());
        long term = from.getLong();
        return switch (type) {
            case 1 -> readAppend(from, sender, to, term);
            case 2 -> readAccepted(from, sender, to, term);
            case 3 -> new Message.AppendRejected(sender, to, term, from.getLong(), getPosition(from), from.getLong());
            case 4 -> new Message.VoteRequest(sender, to, term, getPosition(from), from.get() == 1);
            case 5 -> new Message.VoteResponse(sender, to, term, from.get() == 1);
            case 6 -> new Message.PreVoteRequest(sender, to, term, getPosition(from));
            case 7 -> new Message.PreVoteResponse(sender, to, term, from.get() == 1);
            case 8 -> new Message.Quiesce(sender, to, term, getPosition(from));
            case 9 -> new Message.TimeoutNow(sender, to, term);
            case 10 -> new Message.LeadershipProbe(sender, to, term, from.getLong());
            case 11 -> new Message.LeadershipConfirmed(sender, to, term, from.getLong(), from.getLong());
            case 12 -> new Message.ReadIndexRequest(sender, to, term, from.getLong());
            case 13 -> new Message.ReadIndexResponse(sender, to, term, from.getLong(), getOutcome(from));
            case 14 ->
                new Message.InstallSnapshot(
                        sender, to, term, getSnapshotId(from), from.getLong(), LengthPrefixed.sharePayload(from));
            case 15 ->
                new Message.SnapshotReceived(sender, to, term, getSnapshotId(from), from.getLong(), from.getLong());
            case 16 -> new Message.RebuildRequest(sender, to, term, from.getLong());
            case 17 -> new Message.Resigned(sender, to, term);
            case 18 -> new Message.Superseded(sender, to, term, from.getLong());
            default -> throw new IllegalArgumentException("Unknown Raft message type " + type);
        };
    }

    private static Message readAccepted(ByteBuffer from, NodeId sender, NodeId to, long term) {
        long matchIndex = from.getLong();
        long incarnation = from.getLong();
        byte flags = from.get();
        return new Message.AppendAccepted(
                sender, to, term, matchIndex, incarnation, (flags & RECOVERED) != 0, (flags & NO_COMMIT_NOTICES) == 0);
    }

    private static Message readAppend(ByteBuffer from, NodeId sender, NodeId to, long term) {
        LogPosition previous = getPosition(from);
        long commitIndex = from.getLong();
        int count = from.getInt();
        if (count < 0 || count > ENTRIES_MAX || count > from.remaining() / ENTRY_BYTES) {
            throw new IllegalArgumentException(
                    "Invalid entry count " + count + " with " + from.remaining() + " bytes left");
        }
        List<Entry> entries = new ArrayList<>(count);
        for (int i = 1; i <= count; i++) {
            long entryTerm = from.getLong();
            EntryType entryType = EntryType.ofCode(from.get());
            entries.add(new Entry(previous.index() + i, entryTerm, entryType, LengthPrefixed.sharePayload(from)));
        }
        return new Message.AppendRequest(sender, to, term, previous, entries, commitIndex);
    }

    /** Writes the code of a refusal reason, or 0 followed by the read index. */
    private static void putOutcome(ByteBuffer to, ReadOutcome outcome) {
        switch (outcome) {
            case ReadOutcome.Rejected refused -> to.put(refused.reason().code());
            case ReadOutcome.Ready ready -> to.put((byte) 0).putLong(ready.index());
        }
    }

    private static ReadOutcome getOutcome(ByteBuffer from) {
        byte code = from.get();
        return code == 0
                ? new ReadOutcome.Ready(from.getLong())
                : new ReadOutcome.Rejected(ReadOutcome.Reason.ofCode(code));
    }

    private static void putSnapshotId(ByteBuffer to, SnapshotId id) {
        putPosition(to, id.position());
        to.putInt(id.sizeBytes()).putInt(id.crc());
        to.putLong(id.compactedLog().tag()).putLong(id.compactedLog().sizeBytes());
    }

    private static SnapshotId getSnapshotId(ByteBuffer from) {
        return new SnapshotId(
                getPosition(from), from.getInt(), from.getInt(), new CompactedLogId(from.getLong(), from.getLong()));
    }

    private static void putPosition(ByteBuffer to, LogPosition position) {
        to.putLong(position.index()).putLong(position.term());
    }

    private static LogPosition getPosition(ByteBuffer from) {
        return new LogPosition(from.getLong(), from.getLong());
    }
}
