package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.BackupServicePowerApi;
import io.millrace.protocol.v1.Checkpoint;
import io.millrace.protocol.v1.ExportShareGroupRequest;
import io.millrace.protocol.v1.ExportShareGroupResponse;
import io.millrace.protocol.v1.ExportUsersRequest;
import io.millrace.protocol.v1.ExportUsersResponse;
import io.millrace.protocol.v1.GroupTimeouts;
import io.millrace.protocol.v1.ImportStateResponse;
import io.millrace.protocol.v1.PauseCommitsRequest;
import io.millrace.protocol.v1.PauseCommitsResponse;
import io.millrace.protocol.v1.Route;
import io.millrace.protocol.v1.ScheduledBackup;
import io.millrace.protocol.v1.ShareGroupBackup;
import io.millrace.protocol.v1.StateItem;
import io.millrace.protocol.v1.TakeCheckpointRequest;
import io.millrace.protocol.v1.TopicGaps;
import io.millrace.protocol.v1.UserBackup;
import io.millrace.requests.Apis;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@code backup.proto}. */
final class BackupGrpcService implements BackupServicePowerApi {
    private final Apis apis;

    BackupGrpcService(Apis apis) {
        this.apis = apis;
    }

    @Override
    public CompletionStage<ExportShareGroupResponse> exportShareGroup(
            ExportShareGroupRequest request, Metadata metadata) {
        return apis.queues().backups().exportShareGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ImportStateResponse> importShareGroup(ShareGroupBackup request, Metadata metadata) {
        return apis.queues().backups().importShareGroup(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ImportStateResponse> importRoute(Route request, Metadata metadata) {
        return apis.routes().importRoute(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ExportUsersResponse> exportUsers(ExportUsersRequest request, Metadata metadata) {
        return apis.security().exportUsers(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ImportStateResponse> importUser(UserBackup request, Metadata metadata) {
        return apis.security().importUser(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ImportStateResponse> importScheduledMessages(ScheduledBackup request, Metadata metadata) {
        return apis.scheduler().importScheduledMessages(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<PauseCommitsResponse> pauseCommits(PauseCommitsRequest request, Metadata metadata) {
        return apis.transactions().pauseCommits(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<Checkpoint> takeCheckpoint(TakeCheckpointRequest request, Metadata metadata) {
        return apis.stateCopies().takeCheckpoint(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ImportStateResponse> importOffsetGaps(TopicGaps request, Metadata metadata) {
        return apis.stateCopies().importOffsetGaps(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ImportStateResponse> importGroupTimeouts(GroupTimeouts request, Metadata metadata) {
        return apis.stateCopies().importGroupTimeouts(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<StateItem> readState(StateItem request, Metadata metadata) {
        return apis.stateCopies().readState(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<StateItem> writeState(StateItem request, Metadata metadata) {
        return apis.stateCopies().writeState(request, CallContexts.of(metadata));
    }
}
