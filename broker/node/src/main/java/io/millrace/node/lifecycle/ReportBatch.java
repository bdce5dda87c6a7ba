package io.millrace.node.lifecycle;

import io.millrace.partition.routing.ReplicaId;
import java.util.Map;

/**
 * A request or a response of the {@link ReportExchange}.
 *
 * @param round the number of the request
 * @param reports the states of the sender's replicas. The keys are the ids of the replicas on the broker that holds this
 *     object, so they are translated on arrival.
 */
record ReportBatch(long round, boolean response, BrokerStatus status, Map<ReplicaId, MemberReport> reports) {}
