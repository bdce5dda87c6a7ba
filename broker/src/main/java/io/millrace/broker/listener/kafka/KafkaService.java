package io.millrace.broker.listener.kafka;

import io.millrace.broker.listener.kafka.request.ConnectionResources;
import io.millrace.broker.listener.kafka.request.KafkaHandlers;
import io.millrace.broker.listener.net.FrameQueue;
import io.millrace.node.security.authentication.Authenticator;
import io.millrace.node.security.quota.Quotas;
import io.millrace.requests.metrics.KafkaApiMeters;
import io.millrace.requests.request.ExceptionMapper;
import io.millrace.shaded.kafka.common.protocol.ApiKeys;
import java.util.function.Function;

/**
 * What all Kafka connections of a broker share.
 *
 * @param inFlightMax the limit on one connection's requests in flight
 * @param receiveBufferBytes the socket buffer of a connection whose {@link BatchWindow} is full; 0 leaves it unchanged
 * @param inFlightBytesMax the size of one connection's requests in flight at which it stops reading
 * @param requestBytesMax the size limit of a request other than Produce
 */
record KafkaService(
        KafkaHandlers handlers,
        VersionNegotiation.Identity identity,
        Authenticator authenticator,
        Quotas quotas,
        ExceptionMapper errors,
        ConnectionResources.Factory resources,
        Function<ApiKeys, KafkaApiMeters> meters,
        FrameQueue.Shared queues,
        int inFlightMax,
        int receiveBufferBytes,
        long inFlightBytesMax,
        int requestBytesMax,
        int produceBytesMax) {}
