package io.millrace.client.internal.admin;

import com.google.protobuf.InvalidProtocolBufferException;
import io.grpc.MethodDescriptor;
import io.millrace.client.admin.BackupAdmin;
import io.millrace.client.admin.SecurityAdmin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.consumer.FetchOptions;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.client.internal.network.StatusTranslator;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.protobuf.QuotaConversions;
import io.millrace.protocol.v1.BackupServiceGrpc;
import io.millrace.protocol.v1.CommitOffsetsRequest;
import io.millrace.protocol.v1.CommitResult;
import io.millrace.protocol.v1.FetchRequest;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.Isolation;
import io.millrace.protocol.v1.ListOffsetsRequest;
import io.millrace.protocol.v1.MessageServiceGrpc;
import io.millrace.protocol.v1.PauseCommitsRequest;
import io.millrace.protocol.v1.SecurityServiceGrpc;
import io.millrace.protocol.v1.StateEntry;
import io.millrace.protocol.v1.StateItem;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.stream.IntStream;

/** The implementation of {@link BackupAdmin}. Every request that it sends is safe to retry. */
public final class DefaultBackupAdmin implements BackupAdmin {

    private static final int COMMIT_ATTEMPTS = 5;

    private final RetryingCaller caller;
    private final SecurityAdmin security;

    public DefaultBackupAdmin(RetryingCaller caller, SecurityAdmin security) {
        this.caller = caller;
        this.security = security;
    }

    @Override
    public LogBounds bounds(TopicPartition partition) {
        return Futures.await(lookUpBounds(partition));
    }

    private CompletableFuture<LogBounds> lookUpBounds(TopicPartition partition) {
        var request = ListOffsetsRequest.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setLinearizable(true);
        return caller.read(MessageServiceGrpc.getListOffsetsMethod(), request.build())
                .thenApply(it -> new LogBounds(it.getEarliest(), it.getLastStableOffset(), it.getLatest()));
    }

    @Override
    public Bytes fetchBatches(TopicPartition partition, long offset) {
        var request = FetchRequest.newBuilder()
                .setTopic(partition.topic())
                .setPartition(partition.partition())
                .setOffset(offset)
                .setMaxBytes(FetchOptions.DEFAULT.bytesMax())
                .setFormat(FetchRequest.Format.RECORD_BATCHES)
                .setIsolation(Isolation.READ_UNCOMMITTED)
                .setLinearizable(true);
        return ByteStrings.toBytes(
                call(MessageServiceGrpc.getFetchMethod(), request.build()).getRecordBatches());
    }

    @Override
    public Optional<Map<TopicPartition, LogBounds>> exportSnapshot(Duration pauseMax, Consumer<Bytes> sink) {
        StateExporter exporter = new StateExporter(caller, encoding(sink));
        exporter.exportAllButOffsets();
        exportQuotas(encoding(sink));
        // A rehearsal wakes quiesced partitions, and avoids a useless pause if something is unavailable.
        allBounds(exporter);
        pauseCommits(Duration.ZERO);

        Map<TopicPartition, LogBounds> bounds;
        String before;
        String after;
        try {
            before = pauseCommits(pauseMax);
            if (before.isEmpty()) {
                return Optional.empty();
            }
            exporter.exportOffsets();
            exporter.exportNewScheduled();
            bounds = allBounds(exporter);
        } finally {
            after = pauseCommits(Duration.ZERO);
        }
        if (!before.equals(after)) {
            return Optional.empty();
        }
        // The offsets may be past work that cancelled an exported message. A cancelled one may have a replacement.
        exporter.exportCancellations();
        exporter.exportNewScheduled();
        return Optional.of(bounds);
    }

    private String pauseCommits(Duration duration) {
        var request = PauseCommitsRequest.newBuilder().setDurationMillis(Math.toIntExact(duration.toMillis()));
        return call(BackupServiceGrpc.getPauseCommitsMethod(), request.build()).getVersion();
    }

    private Map<TopicPartition, LogBounds> allBounds(StateExporter exporter) {
        List<TopicPartition> partitions = exporter.topics().stream()
                .filter(topic -> !TopicName.isInternal(topic.getName()))
                .flatMap(topic -> IntStream.range(0, topic.getPartitionsCount())
                        .mapToObj(number -> new TopicPartition(topic.getName(), number)))
                .toList();
        Map<TopicPartition, LogBounds> bounds = new HashMap<>();
        StateExporter.readAll(partitions, this::lookUpBounds, bounds::put);
        return bounds;
    }

    @Override
    public void exportState(Consumer<Bytes> sink) {
        StateExporter exporter = new StateExporter(caller, encoding(sink));
        exporter.exportOffsets();
        exporter.exportAllButOffsets();
        exportQuotas(encoding(sink));
    }

    private static Consumer<StateEntry.Builder> encoding(Consumer<Bytes> sink) {
        return entry -> sink.accept(Bytes.wrap(entry.build().toByteArray()));
    }

    private void exportQuotas(Consumer<StateEntry.Builder> entries) {
        security.listAllQuotas()
                .forEach((entity, quota) ->
                        entries.accept(StateEntry.newBuilder().setQuota(QuotaConversions.toRequest(entity, quota))));
    }

    @Override
    public boolean importState(Bytes encoded) {
        StateEntry entry;
        try {
            entry = StateEntry.parseFrom(encoded.asByteBuffer());
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("the state entry is malformed", e);
        }
        switch (entry.getTypeCase()) {
            case OFFSETS -> commit(entry.getOffsets());
            case ROUTE -> call(BackupServiceGrpc.getImportRouteMethod(), entry.getRoute());
            case SCHEDULED -> call(BackupServiceGrpc.getImportScheduledMessagesMethod(), entry.getScheduled());
            case REVOCATION -> call(SecurityServiceGrpc.getRevokeCertificateMethod(), entry.getRevocation());
            case ACLS -> call(SecurityServiceGrpc.getCreateAclsMethod(), entry.getAcls());
            case SHARE_GROUP, SHARE_LANES -> {
                var part = entry.hasShareLanes() ? entry.getShareLanes() : entry.getShareGroup();
                var response = call(BackupServiceGrpc.getImportShareGroupMethod(), part);
                if (part.getLanesCount() > 0 && !response.getSupportsLanes()) {
                    String problem = "the backlog of the share group needs feature level 3; upgrade the cluster";
                    throw new MillraceException(ErrorCode.INVALID_REQUEST, problem, Map.of());
                }
                return !response.getKeptExisting();
            }
            case USER -> {
                return StateExporter.unless(
                                ErrorCode.USER_ALREADY_EXISTS,
                                caller.read(BackupServiceGrpc.getImportUserMethod(), entry.getUser()))
                        .isPresent();
            }
            case QUOTA -> {
                if (security.listAllQuotas().containsKey(QuotaConversions.entity(entry.getQuota()))) {
                    return false;
                }
                call(SecurityServiceGrpc.getAlterQuotaMethod(), entry.getQuota());
            }
            case TYPE_NOT_SET -> throw new IllegalArgumentException("the state entry has an unknown type");
        }
        return true;
    }

    @Override
    public CompletableFuture<Bytes> copyState(Bytes request, boolean write) {
        var method = write ? BackupServiceGrpc.getWriteStateMethod() : BackupServiceGrpc.getReadStateMethod();
        try {
            return caller.read(method, StateItem.parseFrom(request.asByteBuffer()))
                    .thenApply(response -> Bytes.wrap(response.toByteArray()));
        } catch (InvalidProtocolBufferException e) {
            throw new IllegalArgumentException("the state item is malformed", e);
        }
    }

    private void commit(CommitOffsetsRequest request) {
        for (int attempt = 1; ; attempt++) {
            Optional<CommitResult> failed =
                    call(GroupServiceGrpc.getCommitOffsetsMethod(), request).getResultsList().stream()
                            .filter(CommitResult::hasError)
                            .findFirst();
            if (failed.isEmpty()) {
                return;
            } else if (attempt == COMMIT_ATTEMPTS) {
                throw StatusTranslator.translate(failed.get().getError());
            }
        }
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.read(method, request));
    }
}
