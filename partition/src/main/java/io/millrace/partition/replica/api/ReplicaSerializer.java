package io.millrace.partition.replica.api;

import akka.actor.ExtendedActorSystem;
import akka.actor.typed.ActorRef;
import akka.actor.typed.ActorRefResolver;
import akka.actor.typed.javadsl.Adapter;
import akka.serialization.ByteBufferSerializer;
import akka.serialization.SerializerWithStringManifest;
import io.millrace.partition.producer.SequencePolicy;
import io.millrace.partition.routing.ReplicaMessage;
import io.millrace.raft.log.LogSlice;
import io.millrace.raft.log.cache.OffsetAndTimestamp;
import io.millrace.raft.model.Payload;
import io.millrace.raft.transport.LengthPrefixed;
import java.io.NotSerializableException;
import java.nio.BufferUnderflowException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.Arrays;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.OptionalLong;

/**
 * The Akka serializer for frequent messages and those that carry records: produce and fetch requests, and their
 * replies.
 *
 * <p>A format change requires a new manifest, because brokers of two versions communicate during a rolling upgrade.
 */
public final class ReplicaSerializer extends SerializerWithStringManifest implements ByteBufferSerializer {
    private static final String PRODUCE = "p";
    private static final String PRODUCE_HASHED = "ph";
    private static final String PRODUCE_IN_TRANSACTION = "pt";
    private static final String PRODUCE_TIMED = "pw";
    private static final String PRODUCE_IMPORTED = "pi";
    private static final String DESCRIBE_PRODUCERS = "dp";
    private static final String DESCRIBE_PRODUCERS_WITH_TIMESTAMPS = "dp2";
    private static final String PRODUCERS = "rdp";
    private static final String PRODUCERS_WITH_TIMESTAMPS = "rdp2";
    private static final String FETCH = "f3";
    private static final String CANCEL_FETCH = "fa";
    private static final String GET_OFFSETS = "o2";
    private static final String DELETE_RECORDS = "d";
    private static final String FORGET_HASHES = "fh";
    private static final String GET_STATUS = "s";
    private static final String COORDINATE = "c";
    private static final String TRANSFER = "t";
    private static final String PRODUCED = "rp2";
    private static final String PRODUCED_WITH_DUPLICATES = "rp3";
    private static final String PRODUCED_WITH_TIMINGS = "rp4";
    private static final String SEQUENCE_REJECTED = "rs";
    private static final String FETCHED = "rf";
    private static final String OFFSETS = "ro2";
    private static final String COORDINATED = "rc";
    private static final String LEADERSHIP_TRANSFERRED = "rt";
    private static final String TRANSFER_FAILED = "rtn";
    private static final String NOT_LEADER = "rn";
    private static final String OUT_OF_RANGE = "rr";
    private static final String OVERLOADED = "rl";
    private static final String DISK_FULL = "rd";
    private static final String NOT_ENOUGH_REPLICAS = "ri";
    private static final String OUTCOME_UNKNOWN = "ru";
    private static final String FAILED = "rx";
    private static final String OPEN = "O";

    private final ActorRefResolver refs;

    public ReplicaSerializer(ExtendedActorSystem system) {
        this.refs = ActorRefResolver.get(Adapter.toTyped(system));
    }

    @Override
    public int identifier() {
        return 7_201;
    }

    @Override
    public String manifest(Object message) {
        return switch (message) {
            case PartitionCommand.Produce produce -> {
                if (produce.imported()) {
                    yield PRODUCE_IMPORTED;
                } else if (produce.timed()) {
                    yield PRODUCE_TIMED;
                }
                String plain = produce.hashes().sizeBytes() == 0 ? PRODUCE : PRODUCE_HASHED;
                yield produce.transactionNumber() == 0 ? plain : PRODUCE_IN_TRANSACTION;
            }
            case PartitionCommand.DescribeProducers describe ->
                describe.withTimestamps() ? DESCRIBE_PRODUCERS_WITH_TIMESTAMPS : DESCRIBE_PRODUCERS;
            case PartitionReply.Producers reply ->
                ProducerWireFormat.hasTimestamps(reply.producers()) ? PRODUCERS_WITH_TIMESTAMPS : PRODUCERS;
            case PartitionCommand.Fetch _ -> FETCH;
            case PartitionCommand.CancelFetch _ -> CANCEL_FETCH;
            case PartitionReply.Produced produced -> {
                if (produced.timings().isPresent()) {
                    yield PRODUCED_WITH_TIMINGS;
                }
                yield produced.duplicates().isEmpty() ? PRODUCED : PRODUCED_WITH_DUPLICATES;
            }
            case PartitionReply.SequenceRejected _ -> SEQUENCE_REJECTED;
            case PartitionReply.Fetched _ -> FETCHED;
            case PartitionCommand.GetOffsets _ -> GET_OFFSETS;
            case PartitionCommand.DeleteRecords _ -> DELETE_RECORDS;
            case PartitionCommand.ForgetHashes _ -> FORGET_HASHES;
            case PartitionCommand.GetStatus _ -> GET_STATUS;
            case PartitionReply.Offsets _ -> OFFSETS;
            case PartitionCommand.Coordinate _ -> COORDINATE;
            case PartitionReply.Coordinated _ -> COORDINATED;
            case PartitionCommand.TransferLeadership _ -> TRANSFER;
            case PartitionReply.LeadershipTransferred _ -> LEADERSHIP_TRANSFERRED;
            case PartitionReply.TransferFailed _ -> TRANSFER_FAILED;
            case PartitionReply.NotLeader _ -> NOT_LEADER;
            case PartitionReply.OffsetOutOfRange _ -> OUT_OF_RANGE;
            case PartitionReply.Overloaded _ -> OVERLOADED;
            case PartitionReply.DiskFull _ -> DISK_FULL;
            case PartitionReply.NotEnoughReplicas _ -> NOT_ENOUGH_REPLICAS;
            case PartitionReply.OutcomeUnknown _ -> OUTCOME_UNKNOWN;
            case PartitionReply.ReplicaFailed _ -> FAILED;
            case ReplicaMessage.Open _ -> OPEN;
            default -> throw new IllegalArgumentException("Unsupported message type: " + message.getClass());
        };
    }

    @Override
    public byte[] toBinary(Object message) {
        ByteBuffer buffer = ByteBuffer.allocate(sizeBound(message));
        toBinary(message, buffer);
        return Arrays.copyOf(buffer.array(), buffer.position());
    }

    private int sizeBound(Object message) {
        int fixed = 1_024;
        return switch (message) {
            case PartitionCommand.Produce produce -> fixed + produce.sizeBytes();
            case PartitionReply.Producers reply ->
                fixed + ProducerWireFormat.PRODUCER_BYTES * reply.producers().size();
            case PartitionReply.Produced produced ->
                fixed
                        + ProducerWireFormat.DUPLICATE_BYTES
                                * produced.duplicates().size();
            case PartitionReply.Fetched fetched ->
                fixed
                        + fetched.batches().sizeBytes()
                        + AbortedTransaction.BYTES * fetched.aborted().size();
            case PartitionCommand.Coordinate coordinate ->
                fixed + coordinate.request().sizeBytes();
            case PartitionReply.Coordinated coordinated ->
                fixed + coordinated.response().sizeBytes();
            case PartitionReply.ReplicaFailed failed ->
                fixed + 3 * failed.problem().length();
            default -> fixed;
        };
    }

    /** Always writes big-endian, whatever the order of the given buffer. */
    @Override
    public void toBinary(Object message, ByteBuffer to) {
        ByteOrder order = to.order();
        try {
            write(message, to.order(ByteOrder.BIG_ENDIAN));
        } finally {
            to.order(order);
        }
    }

    private void write(Object message, ByteBuffer to) {
        switch (message) {
            case PartitionCommand.Produce produce -> {
                to.putLong(produce.requestId()).putInt(produce.recordCount());
                putRef(to, produce.replyTo());
                LengthPrefixed.putPayload(to, produce.batches());
                boolean allFields = produce.timed() || produce.imported() || produce.transactionNumber() != 0;
                if (allFields || produce.hashes().sizeBytes() > 0) {
                    LengthPrefixed.putPayload(to, produce.hashes());
                }
                if (allFields) {
                    to.putLong(produce.transactionNumber());
                }
            }
            case PartitionCommand.DescribeProducers describe ->
                putRef(to.putLong(describe.requestId()), describe.replyTo());
            case PartitionReply.Producers reply ->
                ProducerWireFormat.putProducers(to.putLong(reply.requestId()), reply.producers());
            case PartitionCommand.Fetch fetch -> {
                to.putLong(fetch.requestId()).putLong(fetch.offset()).putInt(fetch.maxBytes());
                to.putInt(fetch.minBytes()).putLong(fetch.maxWaitMillis());
                to.put(fetch.mode().code()).putLong(fetch.endOffset());
                putRef(to, fetch.replyTo());
            }
            case PartitionCommand.CancelFetch cancel -> {
                to.putLong(cancel.requestId());
                putRef(to, cancel.replyTo());
            }
            case PartitionReply.Produced produced -> {
                to.putLong(produced.requestId()).putLong(produced.baseOffset()).putInt(produced.recordCount());
                to.put((byte) (produced.repeated() ? 1 : 0));
                if (!produced.duplicates().isEmpty() || produced.timings().isPresent()) {
                    ProducerWireFormat.putDuplicates(to, produced.duplicates());
                }
                produced.timings()
                        .ifPresent(timings -> to.putLong(timings.proposedEpochNanos())
                                .putLong(timings.commitNanos())
                                .putLong(timings.fsyncDelayNanos())
                                .putLong(timings.fsyncNanos()));
            }
            case PartitionReply.SequenceRejected refused -> {
                to.putLong(refused.requestId());
                ProducerWireFormat.putProducerBatch(to, refused.batch());
                ProducerWireFormat.putVerdict(to, refused.verdict());
            }
            case PartitionReply.Fetched fetched -> {
                to.putLong(fetched.requestId())
                        .putLong(fetched.logStartOffset())
                        .putLong(fetched.highWatermark());
                to.putLong(fetched.lastStableOffset()).putInt(fetched.batches().sizeBytes());
                fetched.batches()
                        .chunks()
                        .forEach(piece -> to.put(piece.array(), piece.arrayOffset(), piece.sizeBytes()));
                AbortedTransaction.putAll(to, fetched.aborted());
            }
            case PartitionCommand.GetOffsets get -> {
                to.putLong(get.requestId()).put(get.mode().code());
                putOptional(to, get.timestampMillis());
                putRef(to, get.replyTo());
            }
            case PartitionCommand.DeleteRecords delete -> {
                to.putLong(delete.requestId()).putLong(delete.offset());
                putRef(to, delete.replyTo());
            }
            case PartitionCommand.ForgetHashes forget -> {
                to.putLong(forget.requestId()).putLong(forget.offset());
                putRef(to, forget.replyTo());
            }
            case PartitionCommand.GetStatus get -> {
                to.putLong(get.requestId());
                putRef(to, get.replyTo());
            }
            case PartitionReply.Offsets offsets -> {
                to.putLong(offsets.requestId())
                        .putLong(offsets.logStartOffset())
                        .putLong(offsets.highWatermark());
                to.putLong(offsets.lastStableOffset());
                OffsetAndTimestamp found = offsets.atTimestamp().orElse(null);
                to.put((byte) (found == null ? 0 : 1));
                if (found != null) {
                    to.putLong(found.offset()).putLong(found.timestampMillis());
                }
            }
            case PartitionCommand.Coordinate coordinate -> {
                to.putLong(coordinate.requestId()).putLong(coordinate.maxWaitMillis());
                putRef(to, coordinate.replyTo());
                LengthPrefixed.putPayload(to, coordinate.request());
            }
            case PartitionReply.Coordinated coordinated -> {
                to.putLong(coordinated.requestId());
                LengthPrefixed.putPayload(to, coordinated.response());
            }
            case PartitionCommand.TransferLeadership transfer -> {
                to.putLong(transfer.requestId());
                putBroker(to, transfer.target());
                putRef(to, transfer.replyTo());
            }
            case PartitionReply.LeadershipTransferred done ->
                to.putLong(done.requestId()).putInt(done.broker());
            case PartitionReply.TransferFailed reply -> {
                to.putLong(reply.requestId());
                LengthPrefixed.putString(to, reply.reason().name());
            }
            case PartitionReply.NotLeader reply -> {
                to.putLong(reply.requestId());
                putBroker(to, reply.leader());
            }
            case PartitionReply.OffsetOutOfRange out ->
                to.putLong(out.requestId()).putLong(out.earliest()).putLong(out.latest());
            case PartitionReply.Overloaded overloaded ->
                to.putLong(overloaded.requestId()).putLong(overloaded.limitBytes());
            case PartitionReply.DiskFull full -> to.putLong(full.requestId());
            case PartitionReply.NotEnoughReplicas notEnough ->
                to.putLong(notEnough.requestId()).putInt(notEnough.inSync()).putInt(notEnough.required());
            case PartitionReply.OutcomeUnknown unknown -> to.putLong(unknown.requestId());
            case PartitionReply.ReplicaFailed failed -> {
                to.putLong(failed.requestId());
                LengthPrefixed.putString(to, failed.problem());
            }
            case ReplicaMessage.Open _ -> {}
            default -> throw new IllegalArgumentException("Unsupported message type: " + message.getClass());
        }
    }

    @Override
    public Object fromBinary(byte[] bytes, String manifest) throws NotSerializableException {
        return fromBinary(ByteBuffer.wrap(bytes), manifest);
    }

    @Override
    public Object fromBinary(ByteBuffer from, String manifest) throws NotSerializableException {
        ByteOrder order = from.order();
        try {
            return read(from.order(ByteOrder.BIG_ENDIAN), manifest);
        } catch (BufferUnderflowException | IllegalArgumentException e) {
            throw new NotSerializableException("malformed message " + manifest + ": " + e);
        } finally {
            from.order(order);
        }
    }

    private Object read(ByteBuffer from, String manifest) throws NotSerializableException {
        if (manifest.equals(OPEN)) {
            return ReplicaMessage.Open.INSTANCE;
        }
        long id = from.getLong();
        return switch (manifest) {
            case PRODUCE, PRODUCE_HASHED, PRODUCE_IN_TRANSACTION, PRODUCE_TIMED, PRODUCE_IMPORTED -> {
                int records = from.getInt();
                ActorRef<PartitionReply> replyTo = getRef(from);
                Payload batches = LengthPrefixed.getPayload(from);
                Payload hashes = manifest.equals(PRODUCE) ? Payload.EMPTY : LengthPrefixed.getPayload(from);
                boolean timed = manifest.equals(PRODUCE_TIMED);
                boolean imported = manifest.equals(PRODUCE_IMPORTED);
                long number = timed || imported || manifest.equals(PRODUCE_IN_TRANSACTION) ? from.getLong() : 0;
                yield new PartitionCommand.Produce(
                        id, batches, records, hashes, number, timed, imported, SequencePolicy.STRICT, replyTo);
            }
            case DESCRIBE_PRODUCERS, DESCRIBE_PRODUCERS_WITH_TIMESTAMPS -> {
                boolean withTimestamps = manifest.equals(DESCRIBE_PRODUCERS_WITH_TIMESTAMPS);
                yield new PartitionCommand.DescribeProducers(id, withTimestamps, getRef(from));
            }
            case PRODUCERS, PRODUCERS_WITH_TIMESTAMPS -> {
                boolean withTimestamps = manifest.equals(PRODUCERS_WITH_TIMESTAMPS);
                yield new PartitionReply.Producers(id, ProducerWireFormat.getProducers(from, withTimestamps));
            }
            case FETCH ->
                new PartitionCommand.Fetch(
                        id,
                        from.getLong(),
                        from.getInt(),
                        from.getInt(),
                        from.getLong(),
                        ReadMode.ofCode(from.get()),
                        0,
                        from.getLong(),
                        getRef(from));
            case CANCEL_FETCH -> new PartitionCommand.CancelFetch(id, getRef(from));
            case GET_OFFSETS -> {
                ReadMode mode = ReadMode.ofCode(from.get());
                yield new PartitionCommand.GetOffsets(id, getOptional(from), mode, getRef(from));
            }
            case DELETE_RECORDS -> new PartitionCommand.DeleteRecords(id, from.getLong(), getRef(from));
            case FORGET_HASHES -> new PartitionCommand.ForgetHashes(id, from.getLong(), getRef(from));
            case GET_STATUS -> new PartitionCommand.GetStatus(id, getRef(from));
            case PRODUCED -> new PartitionReply.Produced(id, from.getLong(), from.getInt(), from.get() != 0);
            case PRODUCED_WITH_DUPLICATES ->
                new PartitionReply.Produced(
                        id, from.getLong(), from.getInt(), from.get() != 0, ProducerWireFormat.getDuplicates(from));
            case PRODUCED_WITH_TIMINGS ->
                new PartitionReply.Produced(
                        id,
                        from.getLong(),
                        from.getInt(),
                        from.get() != 0,
                        ProducerWireFormat.getDuplicates(from),
                        Optional.of(new WriteTimings(from.getLong(), from.getLong(), from.getLong(), from.getLong())));
            case SEQUENCE_REJECTED ->
                new PartitionReply.SequenceRejected(
                        id, ProducerWireFormat.getProducerBatch(from), ProducerWireFormat.getVerdict(from));
            case FETCHED -> {
                long logStartOffset = from.getLong();
                long highWatermark = from.getLong();
                long lastStableOffset = from.getLong();
                yield new PartitionReply.Fetched(
                        id,
                        LogSlice.of(LengthPrefixed.getPayload(from)),
                        logStartOffset,
                        highWatermark,
                        lastStableOffset,
                        AbortedTransaction.getAll(from));
            }
            case OFFSETS -> {
                long logStartOffset = from.getLong();
                long highWatermark = from.getLong();
                long lastStableOffset = from.getLong();
                Optional<OffsetAndTimestamp> found = from.get() == 0
                        ? Optional.empty()
                        : Optional.of(new OffsetAndTimestamp(from.getLong(), from.getLong()));
                yield new PartitionReply.Offsets(id, logStartOffset, highWatermark, lastStableOffset, found);
            }
            case COORDINATE -> {
                long maxWaitMillis = from.getLong();
                ActorRef<PartitionReply> replyTo = getRef(from);
                yield new PartitionCommand.Coordinate(id, LengthPrefixed.getPayload(from), maxWaitMillis, replyTo);
            }
            case COORDINATED -> new PartitionReply.Coordinated(id, LengthPrefixed.getPayload(from));
            case TRANSFER -> new PartitionCommand.TransferLeadership(id, getBroker(from), getRef(from));
            case LEADERSHIP_TRANSFERRED -> new PartitionReply.LeadershipTransferred(id, from.getInt());
            case TRANSFER_FAILED ->
                new PartitionReply.TransferFailed(id, TransferFailure.valueOf(LengthPrefixed.getString(from)));
            case NOT_LEADER -> new PartitionReply.NotLeader(id, getBroker(from));
            case OUT_OF_RANGE -> new PartitionReply.OffsetOutOfRange(id, from.getLong(), from.getLong());
            case OVERLOADED -> new PartitionReply.Overloaded(id, from.getLong());
            case DISK_FULL -> new PartitionReply.DiskFull(id);
            case NOT_ENOUGH_REPLICAS -> new PartitionReply.NotEnoughReplicas(id, from.getInt(), from.getInt());
            case OUTCOME_UNKNOWN -> new PartitionReply.OutcomeUnknown(id);
            case FAILED -> new PartitionReply.ReplicaFailed(id, LengthPrefixed.getString(from));
            default -> throw new NotSerializableException("unknown manifest " + manifest);
        };
    }

    private void putRef(ByteBuffer to, ActorRef<?> ref) {
        LengthPrefixed.putString(to, refs.toSerializationFormat(ref));
    }

    private <T> ActorRef<T> getRef(ByteBuffer from) {
        return refs.resolveActorRef(LengthPrefixed.getString(from));
    }

    private static void putBroker(ByteBuffer to, OptionalInt broker) {
        to.putInt(broker.orElse(-1));
    }

    private static OptionalInt getBroker(ByteBuffer from) {
        int broker = from.getInt();
        return broker < 0 ? OptionalInt.empty() : OptionalInt.of(broker);
    }

    private static void putOptional(ByteBuffer to, OptionalLong value) {
        to.put((byte) (value.isPresent() ? 1 : 0));
        value.ifPresent(to::putLong);
    }

    private static OptionalLong getOptional(ByteBuffer from) {
        return from.get() == 0 ? OptionalLong.empty() : OptionalLong.of(from.getLong());
    }
}
