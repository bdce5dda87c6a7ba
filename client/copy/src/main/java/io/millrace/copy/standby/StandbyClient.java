package io.millrace.copy.standby;

import com.google.common.collect.Lists;
import io.grpc.MethodDescriptor;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.CallOptions;
import io.millrace.client.common.HostPort;
import io.millrace.client.common.MillraceException;
import io.millrace.copy.Tasks;
import io.millrace.copy.log.LogBounds;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.CopierProgress;
import io.millrace.protocol.v1.DescribeStandbyRequest;
import io.millrace.protocol.v1.DescribeStandbyResponse;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.SealPartitionsRequest;
import io.millrace.protocol.v1.StandbyServiceGrpc;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;

/**
 * The calls of {@code StandbyService} to one cluster. Changes are retried like reads, so that a switch continues with
 * another broker when one hangs. Thread-safe.
 */
public final class StandbyClient {
    private static final int SEALS_PER_REQUEST = 256;
    private static final Duration BROKER_TIMEOUT = Duration.ofSeconds(2);
    private static final DescribeStandbyRequest LINEARIZABLE =
            DescribeStandbyRequest.newBuilder().setLinearizable(true).build();

    /** The metadata includes all topics, so it is not requested for each report. */
    private static final int REPORTS_PER_METADATA = 10;

    private final MillraceClient client;
    private List<Broker> reportedBrokers = List.of();
    private long reports;

    public StandbyClient(MillraceClient client) {
        this.client = client;
    }

    /** Returns the status without topics, from a broker whose metadata can lag. */
    public DescribeStandbyResponse status() {
        return client.call(StandbyServiceGrpc.getDescribeStandbyMethod(), DescribeStandbyRequest.getDefaultInstance());
    }

    /** Returns the status and the topics, with all changes that were committed before the call. */
    public DescribeStandbyResponse describe() {
        return client.call(
                StandbyServiceGrpc.getDescribeStandbyMethod(),
                LINEARIZABLE.toBuilder().setIncludeTopics(true).build());
    }

    /**
     * Changes the role. If the cluster becomes a primary, it also waits up to 2 seconds for each broker to know that.
     * Fails with {@code ROLE_CHANGED} if another change has come first.
     */
    public void changeRole(ClusterRole next) {
        client.call(
                StandbyServiceGrpc.getChangeRoleMethod(),
                StandbyConversions.toProto(next),
                CallOptions.RETRY_LIKE_READ);
        if (next.acceptsWrites()) {
            callEach(listBrokers(), StandbyServiceGrpc.getDescribeStandbyMethod(), LINEARIZABLE);
        }
    }

    /** Seals any number of partitions with the current version of the role, and returns their offsets afterwards. */
    public Map<TopicPartition, LogBounds> seal(long roleVersion, List<SealPartitionsRequest.Target> targets) {
        Map<TopicPartition, LogBounds> bounds = new HashMap<>();
        for (List<SealPartitionsRequest.Target> page : Lists.partition(targets, SEALS_PER_REQUEST)) {
            var request = SealPartitionsRequest.newBuilder()
                    .setRoleVersion(roleVersion)
                    .addAllPartitions(page)
                    .build();
            var response =
                    client.call(StandbyServiceGrpc.getSealPartitionsMethod(), request, CallOptions.RETRY_LIKE_READ);
            for (int i = 0; i < page.size(); i++) {
                var found = response.getPartitions(i);
                bounds.put(
                        StandbyMessages.partitionOf(page.get(i)),
                        new LogBounds(found.getStart(), found.getLastStable(), found.getHighWatermark()));
            }
        }
        return bounds;
    }

    /** Sends the copier's progress to all brokers. */
    public synchronized void report(CopierProgress progress) {
        if (reports++ % REPORTS_PER_METADATA == 0 || reportedBrokers.isEmpty()) {
            reportedBrokers = listBrokers();
        }
        callEach(reportedBrokers, StandbyServiceGrpc.getReportProgressMethod(), progress);
    }

    private List<Broker> listBrokers() {
        return client.call(ClusterServiceGrpc.getGetMetadataMethod(), GetMetadataRequest.getDefaultInstance())
                .getBrokersList();
    }

    /** Calls the live brokers in parallel, and ignores those that fail. */
    private <Q> void callEach(List<Broker> brokers, MethodDescriptor<Q, ?> method, Q request) {
        Tasks.inParallel(brokers.stream().filter(Broker::getAlive).toList(), broker -> {
            try {
                client.call(new HostPort(broker.getHost(), broker.getPort()), method, request, BROKER_TIMEOUT);
            } catch (MillraceException ignored) {
                // That broker gets the role with its metadata, and the progress with the next report.
            }
        });
    }
}
