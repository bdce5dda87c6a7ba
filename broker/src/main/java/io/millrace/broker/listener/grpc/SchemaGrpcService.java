package io.millrace.broker.listener.grpc;

import akka.grpc.javadsl.Metadata;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.CheckSchemaResponse;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.DeleteSubjectResponse;
import io.millrace.protocol.v1.GetSchemaConfigRequest;
import io.millrace.protocol.v1.GetSchemaRequest;
import io.millrace.protocol.v1.GetSchemaResponse;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.ListSubjectVersionsResponse;
import io.millrace.protocol.v1.LookUpSchemaRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.SchemaServicePowerApi;
import io.millrace.protocol.v1.SubjectVersion;
import io.millrace.requests.schema.SchemaApi;
import java.util.concurrent.CompletionStage;

/** The gRPC codec for {@link SchemaApi}. */
final class SchemaGrpcService implements SchemaServicePowerApi {
    private final SchemaApi api;

    SchemaGrpcService(SchemaApi api) {
        this.api = api;
    }

    @Override
    public CompletionStage<SubjectVersion> registerSchema(RegisterSchemaRequest request, Metadata metadata) {
        return api.registerSchema(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<SubjectVersion> lookUpSchema(LookUpSchemaRequest request, Metadata metadata) {
        return api.lookUpSchema(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<CheckSchemaResponse> checkSchema(CheckSchemaRequest request, Metadata metadata) {
        return api.checkSchema(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<GetSchemaResponse> getSchema(GetSchemaRequest request, Metadata metadata) {
        return api.getSchema(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<SubjectVersion> getSubjectVersion(GetSubjectVersionRequest request, Metadata metadata) {
        return api.getSubjectVersion(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<ListSubjectVersionsResponse> listSubjectVersions(
            ListSubjectVersionsRequest request, Metadata metadata) {
        return api.listSubjectVersions(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<DeleteSubjectResponse> deleteSubject(DeleteSubjectRequest request, Metadata metadata) {
        return api.deleteSubject(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<SchemaConfigResponse> getSchemaConfig(GetSchemaConfigRequest request, Metadata metadata) {
        return api.getSchemaConfig(request, CallContexts.of(metadata));
    }

    @Override
    public CompletionStage<SchemaConfigResponse> alterSchemaConfig(
            AlterSchemaConfigRequest request, Metadata metadata) {
        return api.alterSchemaConfig(request, CallContexts.of(metadata));
    }
}
