package io.millrace.requests.produce;

import java.util.concurrent.atomic.AtomicLong;

/** One request of a client, and what its writes share. Only a Kafka request writes to several partitions. */
public final class WriteRequest {
    enum Protocol {
        /** Millrace's own API. A write follows its partition's leader to any broker. */
        MILLRACE,
        /** The client finds the leader itself. Size limits apply to batches, and the request's work is limited. */
        KAFKA
    }

    final Protocol protocol;
    final WriteContext context;
    final String clientId;
    final long timeoutMillis;
    /** A time on the gateway's clock. */
    final long deadlineMillis;
    /** The bytes that were decompressed or compressed, and the work of schema validation so far. */
    final AtomicLong work;

    WriteRequest(Protocol protocol, WriteContext context, String clientId, long timeoutMillis, AtomicLong work) {
        this.protocol = protocol;
        this.context = context;
        this.clientId = clientId;
        this.timeoutMillis = timeoutMillis;
        this.deadlineMillis = context.nowMillis() + timeoutMillis;
        this.work = work;
    }
}
