package io.millrace.partition.replica.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.javadsl.Adapter;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerDescription;
import io.millrace.partition.producer.SequenceVerdict;
import io.millrace.partition.raft.log.cache.OffsetAndTimestamp;
import io.millrace.partition.raft.message.Message;
import io.millrace.partition.raft.message.ReadOutcome;
import io.millrace.partition.raft.model.Entry;
import io.millrace.partition.raft.model.EntryType;
import io.millrace.partition.raft.model.LogPosition;
import io.millrace.partition.raft.model.NodeId;
import io.millrace.partition.raft.model.Payload;
import io.millrace.partition.raft.routing.ReplicaId;
import io.millrace.partition.raft.routing.ReplicaMessage;
import io.millrace.partition.raft.routing.ReplicaMessage.PeerMessage;
import io.millrace.partition.raft.snapshot.CompactedLogId;
import io.millrace.partition.raft.snapshot.SnapshotId;
import io.millrace.partition.replica.ReplicaGroup;
import java.io.NotSerializableException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;
import java.util.Set;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;

class ReplicaSerializerTest {
    private static ActorTestKit kit;

    @BeforeAll
    static void startSystem() {
        kit = ActorTestKit.create("serializer", ReplicaGroup.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    private static List<Message> raftMessages() {
        NodeId one = new NodeId(1);
        NodeId two = new NodeId(2);
        LogPosition position = new LogPosition(Long.MAX_VALUE - 5, 3);
        SnapshotId snapshot = new SnapshotId(position, 170_000, -9);
        return List.of(
                new Message.PreVoteRequest(one, two, 4, position),
                new Message.PreVoteResponse(one, two, 4, true),
                new Message.VoteRequest(one, two, 4, position),
                new Message.VoteRequest(one, two, 4, position, true),
                new Message.TimeoutNow(one, two, 4),
                new Message.VoteResponse(one, two, 4, false),
                new Message.Quiesce(one, two, 4, position),
                new Message.Resigned(one, two, 4),
                new Message.LeadershipProbe(one, two, 4, 9),
                new Message.LeadershipConfirmed(one, two, 4, 9, 77),
                new Message.RebuildRequest(one, two, 4, 77),
                new Message.ReadIndexRequest(one, two, 4, -7),
                new Message.ReadIndexResponse(one, two, 4, -7, new ReadOutcome.Ready(12)),
                new Message.ReadIndexResponse(one, two, 4, -7, new ReadOutcome.Rejected(ReadOutcome.Reason.OVERLOADED)),
                new Message.AppendRequest(
                        one,
                        two,
                        4,
                        new LogPosition(7, 2),
                        List.of(
                                new Entry(8, 3, EntryType.NOOP, Payload.EMPTY),
                                new Entry(9, 4, EntryType.DATA, Payload.wrap(new byte[] {0, 1, 2, 3, 4}, 1, 3))),
                        6),
                new Message.AppendRequest(one, two, 4, LogPosition.ZERO, List.of(), 0),
                new Message.InstallSnapshot(one, two, 4, snapshot, 70_000, Payload.wrap(new byte[100_000], 5, 90_000)),
                new Message.InstallSnapshot(one, two, 4, snapshot, 170_000, Payload.EMPTY),
                new Message.InstallSnapshot(
                        one,
                        two,
                        4,
                        snapshot.withCompactedLog(new CompactedLogId(-3, 9L << 32)),
                        5L << 32,
                        Payload.EMPTY),
                new Message.SnapshotReceived(one, two, 4, snapshot, 5L << 32, 77),
                new Message.SnapshotReceived(one, two, 4, snapshot, 70_000, 77),
                new Message.AppendAccepted(one, two, 4, 9, -3),
                new Message.AppendAccepted(one, two, 4, 9, -3, false),
                new Message.AppendRejected(one, two, 4, 9, position, 77));
    }

    private static PartitionReply rejected(SequenceVerdict verdict) {
        return new PartitionReply.SequenceRejected(1, new ProducerBatch(2, (short) 3, 4, 5), verdict);
    }

    private static List<Object> messages() {
        TestProbe<PartitionReply> replies = kit.createTestProbe();
        TestProbe<PeerMessage> peers = kit.createTestProbe();
        Payload payload = Payload.wrap(new byte[100_000]);
        List<Object> all = new java.util.ArrayList<>(List.of(
                ReplicaMessage.Open.INSTANCE,
                new PartitionCommand.Produce(1, payload, 3, replies.getRef()),
                new PartitionCommand.Produce(1, payload, 3, Payload.EMPTY, 0, true, false, replies.getRef()),
                new PartitionCommand.Produce(1, payload, 0, Payload.EMPTY, 0, false, true, replies.getRef()),
                new PartitionReply.Produced(1, 2, 3, false, List.of(), Optional.of(new WriteTimings(4, 5, 6, 7))),
                new PartitionCommand.Produce(1, payload, 3, Payload.wrap(new byte[48]), replies.getRef()),
                new PartitionCommand.Fetch(2, 3, 4, 5, 6, replies.getRef()),
                new PartitionCommand.Fetch(2, 3, 4, 5, 6, new ReadMode(true, false), replies.getRef()),
                new PartitionCommand.Fetch(2, 3, 4, 5, 6, new ReadMode(true, true, true), replies.getRef()),
                new PartitionCommand.Produce(1, payload, 3, Payload.EMPTY, 9, replies.getRef()),
                new PartitionCommand.DescribeProducers(1, replies.getRef()),
                new PartitionReply.Producers(1, List.of(new ProducerDescription(2, (short) 3, 4, 5, 6))),
                rejected(SequenceVerdict.TransactionEnded.TRANSACTION_ENDED),
                rejected(new SequenceVerdict.TooManyTransactions(true, 8)),
                rejected(new SequenceVerdict.TooManyTransactions(false, 8)),
                new PartitionCommand.CancelFetch(2, replies.getRef()),
                new PartitionCommand.GetOffsets(3, replies.getRef()),
                new PartitionCommand.GetOffsets(3, OptionalLong.of(7), new ReadMode(false, true), replies.getRef()),
                new PartitionCommand.GetStatus(4, replies.getRef()),
                new PartitionCommand.DeleteRecords(7, 1L << 40, replies.getRef()),
                new PartitionCommand.TransferLeadership(4, OptionalInt.empty(), replies.getRef()),
                new PartitionCommand.TransferLeadership(4, OptionalInt.of(2), replies.getRef()),
                new PartitionReply.LeadershipTransferred(4, 2),
                new PartitionReply.TransferFailed(4, TransferFailure.NO_ELIGIBLE_REPLICA),
                new PartitionCommand.Coordinate(5, payload, 6, replies.getRef()),
                new PartitionReply.Coordinated(5, payload),
                new PartitionReply.Produced(1, 2, 3, false),
                new PartitionReply.Produced(1, 2, 3, true),
                new PartitionReply.Produced(
                        1, -1, 200, true, Collections.nCopies(200, new DuplicateRecord(7, 1L << 40))),
                rejected(SequenceVerdict.UnknownProducer.UNKNOWN_PRODUCER),
                rejected(SequenceVerdict.DuplicateTooOld.DUPLICATE_TOO_OLD),
                rejected(new SequenceVerdict.Fenced((short) 7)),
                rejected(new SequenceVerdict.OutOfOrder(17)),
                new PartitionReply.Fetched(1, LogSlice.of(payload), 2, 4, 3),
                new PartitionReply.Offsets(1, 2, 4, 3, Optional.empty()),
                new PartitionReply.Offsets(1, 2, 3, Optional.of(new OffsetAndTimestamp(4, 5))),
                new PartitionReply.Status(
                        1, PartitionStatus.notRunning(new ReplicaId("a", 2, 3, 4), "FAILED", "disk", 5)),
                new PartitionReply.NotLeader(1, OptionalInt.empty()),
                new PartitionReply.NotLeader(1, OptionalInt.of(2)),
                new PartitionReply.OffsetOutOfRange(1, 2, 3),
                new PartitionReply.Overloaded(1, 2),
                new PartitionReply.OutcomeUnknown(1),
                new PartitionReply.DiskFull(2),
                new PartitionReply.NotEnoughReplicas(2, 1, 3),
                new PartitionReply.ReplicaFailed(1, "kaputt: ü")));
        raftMessages().forEach(message -> all.add(new PeerMessage("cluster-ü", peers.getRef(), message)));
        return all;
    }

    @Test
    void everyMessageRoundTrips() throws NotSerializableException {
        var serialization = SerializationExtension.get(Adapter.toClassic(kit.system()));
        for (Object message : messages()) {
            Serializer serializer = serialization.serializerFor(message.getClass());
            byte[] bytes = serialization.serialize(message).get();
            String manifest = akka.serialization.Serializers.manifestFor(serializer, message);
            Object decoded = serialization
                    .deserialize(bytes, serializer.identifier(), manifest)
                    .get();
            assertThat(decoded).isEqualTo(message);
        }
    }

    /** Artery's buffers are little-endian, while a wrapped message is serialized to a plain array. */
    @Test
    void encodingIsIndependentOfBufferByteOrder() throws NotSerializableException {
        ReplicaSerializer serializer = new ReplicaSerializer((ExtendedActorSystem) Adapter.toClassic(kit.system()));
        for (Object message : messages()) {
            if (message instanceof PartitionReply.Status) {
                continue; // serialized by Jackson
            }
            ByteBuffer buffer = ByteBuffer.allocate(200_000).order(ByteOrder.LITTLE_ENDIAN);
            serializer.toBinary(message, buffer);
            assertThat(buffer.order()).isEqualTo(ByteOrder.LITTLE_ENDIAN);
            byte[] written = Arrays.copyOf(buffer.array(), buffer.position());
            assertThat(written).isEqualTo(serializer.toBinary(message));
            assertThat(serializer.fromBinary(buffer.flip(), serializer.manifest(message)))
                    .isEqualTo(message);
        }
    }

    /** Manifests are part of the wire format, so they must not change when a class is renamed. */
    @Test
    void manifestsAreStable() {
        ReplicaSerializer serializer = new ReplicaSerializer((ExtendedActorSystem) Adapter.toClassic(kit.system()));
        List<String> manifests = messages().stream()
                .filter(message -> !(message instanceof PartitionReply.Status))
                .map(serializer::manifest)
                .distinct()
                .toList();
        assertThat(String.join(" ", manifests))
                .isEqualTo(
                        "O p pw pi rp4 ph f2 pt dp rdp rs fa o2 s d t rt rtn c rc rp2 rp3 rf ro2 rn rr rl ru rd ri rx P");
    }

    @Test
    void everyMessageTypeIsCovered() {
        Set<Class<?>> tested = new HashSet<>();
        messages().forEach(message -> tested.add(message.getClass()));
        raftMessages().forEach(message -> tested.add(message.getClass()));
        Set<Class<?>> all = new HashSet<>();
        all.addAll(Arrays.asList(PartitionCommand.class.getPermittedSubclasses()));
        all.addAll(Arrays.asList(PartitionReply.class.getPermittedSubclasses()));
        all.addAll(Arrays.asList(Message.class.getPermittedSubclasses()));
        all.remove(PartitionCommand.Local.class);
        assertThat(tested).containsAll(all);
    }

    @Test
    void truncatedMessagesFailWithNotSerializableException() {
        ReplicaSerializer serializer = new ReplicaSerializer((ExtendedActorSystem) Adapter.toClassic(kit.system()));
        for (Object message : messages()) {
            if (message instanceof PartitionReply.Status || message instanceof ReplicaMessage.Open) {
                continue;
            }
            byte[] bytes = serializer.toBinary(message);
            for (int length = 0; length < Math.min(bytes.length, 400); length++) {
                ByteBuffer truncated = ByteBuffer.wrap(bytes, 0, length);
                assertThatThrownBy(() -> serializer.fromBinary(truncated, serializer.manifest(message)))
                        .isInstanceOf(NotSerializableException.class);
            }
        }
    }
}
