package io.millrace.partition.replica.api;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import akka.actor.ExtendedActorSystem;
import akka.actor.testkit.typed.javadsl.ActorTestKit;
import akka.actor.testkit.typed.javadsl.TestProbe;
import akka.actor.typed.javadsl.Adapter;
import akka.serialization.SerializationExtension;
import akka.serialization.Serializer;
import io.millrace.common.serialization.JacksonSerializable;
import io.millrace.partition.producer.DuplicateRecord;
import io.millrace.partition.producer.ProducerBatch;
import io.millrace.partition.producer.ProducerDescription;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.producer.SequenceVerdict;
import io.millrace.partition.routing.ReplicaId;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.protocol.record.DiscardedRange;
import io.millrace.raft.RaftFixtures;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.Payload;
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
        kit = ActorTestKit.create("serializer", RaftFixtures.CONFIG);
    }

    @AfterAll
    static void stopSystem() {
        kit.shutdownTestKit();
    }

    private static PartitionReply rejected(SequenceVerdict verdict) {
        return new PartitionReply.SequenceRejected(1, new ProducerBatch(2, (short) 3, 4, 5), verdict);
    }

    private static List<Object> messages() {
        TestProbe<PartitionReply> replies = kit.createTestProbe();
        Payload payload = Payload.wrap(new byte[100_000]);
        return List.of(
                ReplicaMessage.Open.INSTANCE,
                new PartitionCommand.Produce(1, payload, 3, replies.getRef()),
                new PartitionCommand.Produce(
                        1, payload, 3, Payload.EMPTY, 0, true, false, SequencePolicy.STRICT, replies.getRef()),
                new PartitionCommand.Produce(
                        1, payload, 0, Payload.EMPTY, 0, false, true, SequencePolicy.STRICT, replies.getRef()),
                new PartitionReply.Produced(1, 2, 3, false, List.of(), Optional.of(new WriteTimings(4, 5, 6, 7))),
                new PartitionCommand.Produce(1, payload, 3, Payload.wrap(new byte[48]), replies.getRef()),
                new PartitionCommand.Fetch(2, 3, 4, 5, 6, replies.getRef()),
                new PartitionCommand.Fetch(2, 3, 4, 5, 6, new ReadMode(true, false), 0, 7, replies.getRef()),
                new PartitionCommand.Fetch(2, 3, 4, 5, 6, new ReadMode(true, true, true, true), replies.getRef()),
                new PartitionCommand.Produce(1, payload, 3, Payload.EMPTY, 9, replies.getRef()),
                new PartitionCommand.DescribeProducers(1, false, replies.getRef()),
                new PartitionReply.Producers(1, List.of(new ProducerDescription(2, (short) 3, 4, 5, 6))),
                new PartitionCommand.DescribeProducers(1, true, replies.getRef()),
                new PartitionReply.Producers(1, List.of(new ProducerDescription(2, (short) 3, 4, 5, 6, 7))),
                rejected(SequenceVerdict.TransactionEnded.TRANSACTION_ENDED),
                rejected(new SequenceVerdict.TooManyTransactions(true, 8)),
                rejected(new SequenceVerdict.TooManyTransactions(false, 8)),
                new PartitionCommand.CancelFetch(2, replies.getRef()),
                new PartitionCommand.GetOffsets(3, replies.getRef()),
                new PartitionCommand.GetOffsets(3, OptionalLong.of(7), new ReadMode(false, true), replies.getRef()),
                new PartitionCommand.GetStatus(4, replies.getRef()),
                new PartitionCommand.ForgetHashes(7, 1L << 40, replies.getRef()),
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
                new PartitionReply.Fetched(1, LogSlice.of(payload), 2, 4, 3, List.of(new AbortedTransaction(5, 6))),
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
                new PartitionReply.RemoteReadFailed(2, true, "missing", 7),
                new PartitionReply.Fenced(2),
                new PartitionReply.ProducerStateFull(2),
                new PartitionCommand.SealPartition(
                        1, 2, 3, 4, List.of(new DiscardedRange(1, 2, 7)), OptionalLong.of(5), replies.getRef()),
                new PartitionReply.ReplicaFailed(1, "kaputt: ü"));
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
            if (message instanceof JacksonSerializable) {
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
                .filter(message -> !(message instanceof JacksonSerializable))
                .map(serializer::manifest)
                .distinct()
                .toList();
        assertThat(String.join(" ", manifests))
                .isEqualTo(
                        "O p pw pi rp4 ph f3 pt dp rdp dp2 rdp2 rs fa o2 s fh d t rt rtn c rc rp2 rp3 rf ro2 rn rr rl"
                                + " ru rd ri rx");
    }

    @Test
    void everyMessageTypeIsCovered() {
        Set<Class<?>> tested = new HashSet<>();
        messages().forEach(message -> tested.add(message.getClass()));
        Set<Class<?>> all = new HashSet<>();
        all.addAll(Arrays.asList(PartitionCommand.class.getPermittedSubclasses()));
        all.addAll(Arrays.asList(PartitionReply.class.getPermittedSubclasses()));
        all.addAll(Arrays.asList(PartitionCommand.Request.class.getPermittedSubclasses()));
        all.addAll(Arrays.asList(PartitionReply.Result.class.getPermittedSubclasses()));
        all.removeIf(Class::isInterface);
        assertThat(tested).containsAll(all);
    }

    @Test
    void truncatedMessagesFailWithNotSerializableException() {
        ReplicaSerializer serializer = new ReplicaSerializer((ExtendedActorSystem) Adapter.toClassic(kit.system()));
        for (Object message : messages()) {
            if (message instanceof JacksonSerializable || message instanceof ReplicaMessage.Open) {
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
