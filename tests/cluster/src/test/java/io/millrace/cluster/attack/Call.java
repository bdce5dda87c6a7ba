package io.millrace.cluster.attack;

import java.io.IOException;
import java.util.List;

/** A Kafka API, a gRPC method or an SQS action, which builds its requests from its schema. Thread-safe. */
interface Call {
    /** Returns a name such as {@code kafka/Produce} or {@code grpc/Produce}. */
    String name();

    byte[] encode(Arguments arguments);

    /** Sends a request and returns its first response. A stream stays open. */
    Reply exchange(TenantConnection connection, byte[] request) throws IOException;

    /** Sends requests, and reads no response. Blocks for as long as the broker does not read. */
    void sendWithoutReading(TenantConnection connection, List<byte[]> requests) throws IOException;
}
