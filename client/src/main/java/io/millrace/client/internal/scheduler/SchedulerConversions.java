package io.millrace.client.internal.scheduler;

import com.google.protobuf.ByteString;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.client.scheduler.ScheduledMessage.State;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.record.Header;
import io.millrace.protocol.v1.Record;
import io.millrace.protocol.v1.ScheduledState;
import java.time.Instant;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Conversions between the scheduler's public types and their protobuf messages. */
final class SchedulerConversions {
    private SchedulerConversions() {}

    static Record toProto(ProducerRecord record) {
        Record.Builder encoded = Record.newBuilder();
        toProto(record.key()).ifPresent(encoded::setKey);
        toProto(record.value()).ifPresent(encoded::setValue);
        for (Header header : record.headers()) {
            var added = encoded.addHeadersBuilder().setKey(header.key());
            toProto(header.value()).ifPresent(added::setValue);
        }
        return encoded.build();
    }

    private static Optional<ByteString> toProto(@Nullable Bytes bytes) {
        return Optional.ofNullable(bytes).map(present -> ByteString.copyFrom(present.asByteBuffer()));
    }

    static ScheduledMessage message(io.millrace.protocol.v1.ScheduledMessage message) {
        return new ScheduledMessage(
                message.getId(),
                message.getTopic(),
                message.getPartition(),
                state(message.getState()),
                Instant.ofEpochMilli(message.getDeliverAtMillis()),
                message.getProducerGroup(),
                message.getChecks(),
                message.getSizeBytes(),
                message.hasRecord()
                        ? Optional.of(record(message.getTopic(), message.getPartition(), message.getRecord()))
                        : Optional.empty());
    }

    static State state(ScheduledState state) {
        return switch (state) {
            case SCHEDULED_STATE_PENDING -> State.PENDING;
            case SCHEDULED_STATE_PREPARED -> State.PREPARED;
            case SCHEDULED_STATE_DELIVERING -> State.DELIVERING;
            case SCHEDULED_STATE_DELIVERED -> State.DELIVERED;
            case SCHEDULED_STATE_CANCELLED -> State.CANCELLED;
            case SCHEDULED_STATE_DEAD_LETTER -> State.DEAD_LETTER;
            case SCHEDULED_STATE_LOST -> State.LOST;
            case SCHEDULED_STATE_UNSPECIFIED, UNRECOGNIZED -> State.UNKNOWN;
        };
    }

    private static ProducerRecord record(String topic, int partition, Record record) {
        return new ProducerRecord(
                topic,
                partition,
                bytes(record.hasKey(), record.getKey()),
                bytes(record.hasValue(), record.getValue()),
                null,
                record.getHeadersList().stream()
                        .map(header -> new Header(header.getKey(), bytes(header.hasValue(), header.getValue())))
                        .toList());
    }

    private static @Nullable Bytes bytes(boolean present, ByteString bytes) {
        return present ? Bytes.wrap(bytes.toByteArray()) : null;
    }
}
