package io.millrace.requests.trace;

import io.millrace.common.net.ClientText;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.protocol.ShareEffect.Deliveries;
import io.millrace.protocol.PartitionKey;
import io.millrace.protocol.v1.MessagePosition;

/** A dead letter that a trace has found. */
record TracedLetter(String topic, PartitionKey partition, long offset, DeadLetterHeaders headers, Presence presence) {
    private static final int TEXT_LENGTH_MAX = 256;

    /** Whether a letter is still in its dead-letter queue. */
    enum Presence {
        OPEN,
        GONE,
        UNKNOWN
    }

    TracedLetter(String topic, PartitionKey partition, long offset, DeadLetterHeaders headers) {
        this(topic, partition, offset, headers, Presence.UNKNOWN);
    }

    TracedLetter with(Presence known) {
        return new TracedLetter(topic, partition, offset, headers, known);
    }

    String reason() {
        return ClientText.escape(headers.reason(), TEXT_LENGTH_MAX);
    }

    MessagePosition position() {
        return MessagePosition.newBuilder()
                .setTopic(topic)
                .setPartition(partition.partition())
                .setOffset(offset)
                .build();
    }

    /** Returns the start of a sentence that says where the letter was written, and why. */
    String written() {
        String inPartition = partition.partition() == 0 ? "" : " of partition " + partition.partition();
        String cause = reason().replaceFirst("\\.$", ""); // Kafka's reasons are sentences.
        return "Dead-lettered to " + topic + " at offset " + offset + inPartition + " (" + cause + ")";
    }

    /** Returns a sentence about the deliveries after a space, or nothing if their consumer is not known. */
    String deliveries() {
        String consumer = headers.deliveries().map(Deliveries::lastConsumer).orElse("");
        return consumer.isEmpty()
                ? ""
                : " Delivery " + headers.deliveryCount() + " was the last, and went to "
                        + ClientText.escape(consumer, TEXT_LENGTH_MAX) + ".";
    }

    /** Returns what has happened to a letter in a dead-letter queue. */
    String summaryInQueue() {
        String since = switch (presence) {
            case OPEN -> ".";
            case GONE ->
                ", and then redriven, purged or deleted there. A redriven message has a new offset and a new id.";
            case UNKNOWN -> ". It is not known whether it is still there.";
        };
        return written() + since + deliveries();
    }
}
