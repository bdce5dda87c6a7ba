package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.recovery.BackupAdmin.LogBounds;
import io.millrace.client.admin.recovery.StandbyAdmin;
import io.millrace.client.common.HostPort;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.StandbyConversions;
import io.millrace.protocol.standby.ClusterRole;
import io.millrace.protocol.standby.CopierReport;
import io.millrace.protocol.v1.Broker;
import io.millrace.protocol.v1.ClusterServiceGrpc;
import io.millrace.protocol.v1.DescribeStandbyRequest;
import io.millrace.protocol.v1.GetMetadataRequest;
import io.millrace.protocol.v1.SealPartitionsRequest;
import io.millrace.protocol.v1.StandbyServiceGrpc;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.UUID;

/** The implementation of {@link StandbyAdmin}. Every request that it sends is safe to retry. */
public final class DefaultStandbyAdmin implements StandbyAdmin {
    private static final int SEALS_PER_REQUEST = 256;
    private static final Duration BROKER_TIMEOUT = Duration.ofSeconds(2);
    private static final DescribeStandbyRequest LINEARIZABLE =
            DescribeStandbyRequest.newBuilder().setLinearizable(true).build();

    /** The metadata includes all topics, so it is not requested for each report. */
    private static final int CALLS_PER_METADATA = 10;

    private final RetryingCaller caller;
    private List<Broker> brokers = List.of();
    private long calls;

    public DefaultStandbyAdmin(RetryingCaller caller) {
        this.caller = caller;
    }

    @Override
    public StandbyAdmin.Status status() {
        return read(DescribeStandbyRequest.getDefaultInstance());
    }

    @Override
    public StandbyAdmin.Status describe() {
        return read(LINEARIZABLE.toBuilder().setIncludeTopics(true).build());
    }

    private StandbyAdmin.Status read(DescribeStandbyRequest request) {
        var response = Futures.await(caller.read(StandbyServiceGrpc.getDescribeStandbyMethod(), request));
        return new StandbyAdmin.Status(
                response.getClusterId(),
                StandbyConversions.fromProto(response.getRole()),
                response.hasProgress()
                        ? Optional.of(StandbyConversions.fromProto(response.getProgress()))
                        : Optional.empty(),
                Duration.ofMillis(response.getReportAgeMillis()),
                response.getTopicsList().stream()
                        .map(it -> new TopicIdentity(
                                it.getName(), it.getId(), UUID.fromString(it.getUuid()), it.getPartitions()))
                        .toList(),
                response.getMetadataIndex());
    }

    @Override
    public void changeRole(ClusterRole next) {
        Futures.await(caller.read(StandbyServiceGrpc.getChangeRoleMethod(), StandbyConversions.toProto(next)));
        if (next.acceptsWrites()) {
            callEachBroker(StandbyServiceGrpc.getDescribeStandbyMethod(), LINEARIZABLE);
        }
    }

    @Override
    public Map<TopicPartition, LogBounds> seal(long roleVersion, List<SealTarget> targets) {
        Map<TopicPartition, LogBounds> bounds = new HashMap<>();
        for (int from = 0; from < targets.size(); from += SEALS_PER_REQUEST) {
            List<SealTarget> page = targets.subList(from, Math.min(targets.size(), from + SEALS_PER_REQUEST));
            var request = SealPartitionsRequest.newBuilder().setRoleVersion(roleVersion);
            for (SealTarget target : page) {
                var added = request.addPartitionsBuilder()
                        .setTopic(target.partition().topic())
                        .setPartition(target.partition().partition())
                        .setDiscardFrom(target.discardFrom())
                        .setSkipTo(target.skipTo());
                target.checkpointOffset().ifPresent(added::setCheckpointOffset);
                target.discarded().forEach(it -> added.addDiscardedBuilder()
                        .setFrom(it.from())
                        .setUntil(it.until())
                        .setProducerId(it.producerId()));
            }
            var response = Futures.await(caller.read(StandbyServiceGrpc.getSealPartitionsMethod(), request.build()));
            for (int i = 0; i < page.size(); i++) {
                var found = response.getPartitions(i);
                bounds.put(
                        page.get(i).partition(),
                        new LogBounds(found.getStart(), found.getLastStable(), found.getHighWatermark()));
            }
        }
        return bounds;
    }

    @Override
    public void report(CopierReport report) {
        callEachBroker(StandbyServiceGrpc.getReportProgressMethod(), StandbyConversions.toProto(report));
    }

    private <ReqT> void callEachBroker(MethodDescriptor<ReqT, ?> method, ReqT request) {
        brokers().stream()
                .filter(Broker::getAlive)
                .map(broker -> caller.callOnce(
                                new HostPort(broker.getHost(), broker.getPort()), method, request, BROKER_TIMEOUT)
                        .handle((response, failure) -> true))
                .toList()
                .forEach(Futures::await);
    }

    private synchronized List<Broker> brokers() {
        if (calls++ % CALLS_PER_METADATA == 0 || brokers.isEmpty()) {
            var metadata =
                    caller.read(ClusterServiceGrpc.getGetMetadataMethod(), GetMetadataRequest.getDefaultInstance());
            brokers = Futures.await(metadata).getBrokersList();
        }
        return brokers;
    }
}
