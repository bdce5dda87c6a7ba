package io.millrace.errors;

import static io.millrace.errors.ErrorDescription.error;
import static io.millrace.errors.ErrorDescription.name;

import com.google.rpc.Code;
import io.millrace.common.net.ClientText;
import io.millrace.common.serialization.SerialName;
import io.millrace.protocol.record.Compression;
import io.millrace.protocol.record.CompressionTypes;
import io.millrace.protocol.v1.Error;
import io.millrace.protocol.v1.ErrorReason;
import io.millrace.protocol.v1.Rejection;
import io.millrace.protocol.v1.Rejections;
import java.util.Collections;
import java.util.List;
import java.util.Objects;
import java.util.SortedMap;
import java.util.TreeMap;

/** A reason why records were rejected: their content, or the state of their producer. */
public sealed interface RecordError extends ApiError {
    @SerialName("message-too-large")
    record MessageTooLarge(String what, long sizeBytes, long limitBytes) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.MESSAGE_TOO_LARGE,
                            what + " is too large: " + sizeBytes + " bytes; the limit is " + limitBytes)
                    .with("size_bytes", sizeBytes)
                    .with("limit_bytes", limitBytes);
        }
    }

    /** A Kafka client's batch is larger than the topic's segments. */
    @SerialName("batch-exceeds-segment")
    record BatchExceedsSegment(long sizeBytes, long limitBytes) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return new MessageTooLarge("the batch (limited by segment.bytes)", sizeBytes, limitBytes).describe();
        }
    }

    @SerialName("internal-topic")
    record InternalTopic() implements RecordError {
        @Override
        public ErrorDescription describe() {
            return new RequestError.InvalidRequest("topic", "clients cannot write to internal topics").describe();
        }
    }

    @SerialName("invalid-timestamp")
    record InvalidTimestamp(String problem) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return new RequestError.InvalidRequest("records.timestamp_millis", problem).describe();
        }
    }

    /** The batch may have been damaged in transit. */
    @SerialName("bad-checksum")
    record BadChecksum(String problem, int position) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return new CorruptBatch(problem, position).describe();
        }
    }

    @SerialName("empty-batch")
    record EmptyBatch() implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.EMPTY_BATCH, "the request has no records");
        }
    }

    @SerialName("corrupt-batch")
    record CorruptBatch(String problem, int position) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(Code.INVALID_ARGUMENT, ErrorReason.CORRUPT_BATCH, problem)
                    .with("problem", problem)
                    .with("position", position);
        }
    }

    /**
     * The topic does not allow the batch's compression type.
     *
     * @param allowed the types that the topic allows
     */
    @SerialName("compression-not-allowed")
    record CompressionNotAllowed(Compression compression, CompressionTypes allowed) implements RecordError {
        @Override
        public ErrorDescription describe() {
            String type = CompressionTypes.nameOf(compression);
            return error(
                            Code.INVALID_ARGUMENT,
                            ErrorReason.COMPRESSION_NOT_ALLOWED,
                            "compression type " + type + " is not allowed; the topic's compression.types is " + allowed)
                    .with("compression", type)
                    .with("allowed", allowed.toString());
        }
    }

    /**
     * The rejection of an encoded batch because of one of its records.
     *
     * @param index the record's position in the batch, starting at 0
     * @param later further invalid records of the batch; it may be incomplete
     */
    @SerialName("invalid-record")
    record InvalidRecord(int index, ApiError cause, List<InvalidRecord> later) implements RecordError {
        public InvalidRecord(int index, ApiError cause) {
            this(index, cause, List.of());
        }

        @Override
        public ErrorDescription describe() {
            return cause.describe().with("record_index", index);
        }
    }

    /**
     * An atomic request contains invalid messages. It is reported with the error of the first one.
     *
     * @param errors the errors by message index; never empty
     */
    @SerialName("messages-rejected")
    record MessagesRejected(SortedMap<Integer, ApiError> errors) implements RecordError {
        /** Most clients limit trailers to 8 KiB, and base64 adds a third. */
        private static final int LISTED_MAX = 10;

        public MessagesRejected {
            errors = Collections.unmodifiableSortedMap(new TreeMap<>(errors));
        }

        public ApiError first() {
            return Objects.requireNonNull(errors.get(errors.firstKey()));
        }

        @Override
        public ErrorDescription describe() {
            return first().describe();
        }

        @Override
        public Error toProto() {
            return RecordError.super.toProto().toBuilder()
                    .setRejections(rejections())
                    .build();
        }

        /** Lists the first few invalid messages. */
        public Rejections rejections() {
            Rejections.Builder rejections = Rejections.newBuilder().setCount(errors.size());
            errors.entrySet().stream()
                    .limit(LISTED_MAX)
                    .forEach(entry -> rejections.addFirst(Rejection.newBuilder()
                            .setIndex(entry.getKey())
                            .setError(entry.getValue().toProto())));
            return rejections.build();
        }
    }

    @SerialName("unknown-producer")
    record UnknownProducer(String topic, int partition, long producerId) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.UNKNOWN_PRODUCER,
                            "producer " + producerId + " is unknown to " + name(topic, partition)
                                    + "; its first batch must have sequence 0")
                    .withPartition(topic, partition)
                    .with("producer_id", producerId);
        }
    }

    @SerialName("producer-fenced")
    record ProducerFenced(String topic, int partition, long producerId, int epoch, int currentEpoch)
            implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.PRODUCER_FENCED,
                            "producer " + producerId + " is fenced in " + name(topic, partition)
                                    + ": the batch has epoch " + epoch + ", but the current epoch is " + currentEpoch)
                    .withPartition(topic, partition)
                    .with("producer_id", producerId)
                    .with("epoch", epoch)
                    .with("current_epoch", currentEpoch);
        }
    }

    @SerialName("out-of-order-sequence")
    record OutOfOrderSequence(String topic, int partition, long producerId, int sequence, int expectedSequence)
            implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.FAILED_PRECONDITION,
                            ErrorReason.OUT_OF_ORDER_SEQUENCE,
                            "the next batch of producer " + producerId + " in " + name(topic, partition)
                                    + " must have sequence " + expectedSequence + ", not " + sequence)
                    .withPartition(topic, partition)
                    .with("producer_id", producerId)
                    .with("sequence", sequence)
                    .with("expected_sequence", expectedSequence);
        }
    }

    @SerialName("duplicate-too-old")
    record DuplicateTooOld(String topic, int partition, long producerId, int sequence) implements RecordError {
        @Override
        public ErrorDescription describe() {
            return error(
                            Code.ALREADY_EXISTS,
                            ErrorReason.DUPLICATE_TOO_OLD,
                            "producer " + producerId + " has already written sequence " + sequence + " to "
                                    + name(topic, partition) + ", and its offset is no longer known")
                    .withPartition(topic, partition)
                    .with("producer_id", producerId)
                    .with("sequence", sequence);
        }
    }

    /** @param code see {@link SchemaErrorCode} */
    @SerialName("schema-error")
    record SchemaError(int code, String problem) implements RecordError {
        private static final int PROBLEM_LENGTH_MAX = 1_500;

        @Override
        public ErrorDescription describe() {
            Code status = switch (code) {
                case 409, 42205, 42206 -> Code.FAILED_PRECONDITION;
                case 50001 -> Code.DATA_LOSS;
                default -> code / 100 == 404 ? Code.NOT_FOUND : Code.INVALID_ARGUMENT;
            };
            return error(status, ErrorReason.SCHEMA_ERROR, ClientText.escape(problem, PROBLEM_LENGTH_MAX))
                    .with("code", code);
        }
    }
}
