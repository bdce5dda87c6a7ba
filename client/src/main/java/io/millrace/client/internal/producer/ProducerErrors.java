package io.millrace.client.internal.producer;

import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import java.time.Duration;
import java.util.Map;

/** The errors that a producer raises without contacting a broker. */
final class ProducerErrors {
    private ProducerErrors() {}

    static MillraceException closed() {
        return new MillraceException(ErrorCode.CLOSED, "The producer is closed", Map.of());
    }

    /** Restores the thread's interrupt flag and returns the error to report. */
    static MillraceException interrupted(InterruptedException cause) {
        Thread.currentThread().interrupt();
        return new MillraceException(
                ErrorCode.INTERRUPTED, "Interrupted while waiting to send", Map.of(), false, null, cause);
    }

    static MillraceException expiredBeforeSend(String topic, int partition, Duration deliveryTimeout) {
        return new MillraceException(
                ErrorCode.REQUEST_TIMED_OUT,
                "The record was not sent: earlier records for " + topic + "-" + partition + " took longer than "
                        + deliveryTimeout.toMillis() + " ms (deliveryTimeout)",
                Map.of("topic", topic, "partition", Integer.toString(partition)));
    }

    static MillraceException predecessorFailed(MillraceException rejection) {
        return new MillraceException(
                ErrorCode.OUTCOME_UNKNOWN,
                "The record may have been written: its response was lost, and an earlier batch of the partition"
                        + " failed. Sending it again may duplicate it",
                rejection.metadata());
    }

    static MillraceException spansPartitions(int index, String actual, String expected) {
        return new MillraceException(
                ErrorCode.INVALID_REQUEST,
                "An atomic batch must belong to one partition: record " + index + " belongs to " + actual
                        + ", earlier records to " + expected + ". Use one key or one partition, or BatchMode.PARTIAL",
                Map.of("field", "partition"));
    }
}
