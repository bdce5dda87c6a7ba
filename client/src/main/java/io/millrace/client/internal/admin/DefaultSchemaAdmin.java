package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.client.common.CallOptions;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.protobuf.SchemaConfigConversions;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.GetSchemaConfigRequest;
import io.millrace.protocol.v1.GetSchemaRequest;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.SubjectVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;

/** The {@link SchemaAdmin} that calls {@code SchemaService}. */
public final class DefaultSchemaAdmin implements SchemaAdmin {
    private final RetryingCaller caller;

    public DefaultSchemaAdmin(RetryingCaller caller) {
        this.caller = caller;
    }

    @Override
    public SchemaVersion register(String subject, SchemaSource schema) {
        return register(subject, schema, 0, 0);
    }

    @Override
    public SchemaVersion register(String subject, SchemaSource schema, int id, int version) {
        var request = RegisterSchemaRequest.newBuilder().setSubject(subject).setSchema(definition(schema));
        request.setId(id).setVersion(version);
        return versionOf(change(SchemaServiceGrpc.getRegisterSchemaMethod(), request.build()));
    }

    @Override
    public List<String> check(String subject, SchemaSource schema) {
        var request = CheckSchemaRequest.newBuilder().setSubject(subject).setSchema(definition(schema));
        return call(SchemaServiceGrpc.getCheckSchemaMethod(), request.build()).getProblemsList();
    }

    @Override
    public Resolved schema(int id) {
        return schema(GetSchemaRequest.newBuilder().setId(id).build());
    }

    @Override
    public Resolved schema(UUID guid) {
        return schema(GetSchemaRequest.newBuilder().setGuid(guid.toString()).build());
    }

    private Resolved schema(GetSchemaRequest request) {
        var schema = call(SchemaServiceGrpc.getGetSchemaMethod(), request).getSchema();
        SchemaDefinition definition = schema.getDefinition();
        var references = definition.getReferencesList().stream()
                .map(it -> new SchemaSource.Reference(it.getName(), it.getSubject(), it.getVersion()));
        var dependencies = schema.getDependenciesList().stream().map(it -> Map.entry(it.getName(), it.getText()));
        return new Resolved(
                new SchemaSource(typeOf(definition), definition.getText(), references.toList()), dependencies.toList());
    }

    @Override
    public SchemaVersion version(String subject, int version) {
        var request = GetSubjectVersionRequest.newBuilder().setSubject(subject).setVersion(version);
        return versionOf(call(SchemaServiceGrpc.getGetSubjectVersionMethod(), request.build()));
    }

    @Override
    public List<SchemaVersion> list(String subject, boolean includeDeleted) {
        var request =
                ListSubjectVersionsRequest.newBuilder().setSubject(subject).setIncludeDeleted(includeDeleted);
        List<SchemaVersion> versions = new ArrayList<>();
        do {
            var page = call(SchemaServiceGrpc.getListSubjectVersionsMethod(), request.build());
            page.getVersionsList().forEach(version -> versions.add(versionOf(version)));
            request.setPageToken(page.getNextPageToken());
        } while (!request.getPageToken().isEmpty());
        return versions;
    }

    @Override
    public List<Integer> delete(String subject, int version, boolean permanent) {
        var request = DeleteSubjectRequest.newBuilder()
                .setSubject(subject)
                .setVersion(version)
                .setPermanent(permanent);
        return call(SchemaServiceGrpc.getDeleteSubjectMethod(), request.build()).getVersionsList();
    }

    @Override
    public Settings settings(String subject) {
        var request = GetSchemaConfigRequest.newBuilder().setSubject(subject);
        return settingsOf(call(SchemaServiceGrpc.getGetSchemaConfigMethod(), request.build()));
    }

    @Override
    public Settings alterSettings(String subject, Map<String, String> settings, List<String> reset, boolean force) {
        var request = SchemaConfigConversions.toRequest(subject, settings, reset, force);
        return settingsOf(change(SchemaServiceGrpc.getAlterSchemaConfigMethod(), request));
    }

    @Override
    public int lastId() {
        return call(SchemaServiceGrpc.getGetSchemaConfigMethod(), GetSchemaConfigRequest.getDefaultInstance())
                .getLastId();
    }

    @Override
    public void reserveIds(int lastId) {
        var request = AlterSchemaConfigRequest.newBuilder().setLastId(lastId);
        change(SchemaServiceGrpc.getAlterSchemaConfigMethod(), request.build());
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.send(method, request));
    }

    /** Sends an idempotent change in short attempts, so that a broker that hangs does not block a serializer. */
    private <ReqT, RespT> RespT change(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.send(method, request, CallOptions.RETRY_LIKE_READ));
    }

    private static SchemaDefinition.Builder definition(SchemaSource schema) {
        var definition = SchemaDefinition.newBuilder().setText(schema.text());
        for (var used : schema.references()) {
            definition
                    .addReferencesBuilder()
                    .setName(used.name())
                    .setSubject(used.subject())
                    .setVersion(used.version());
        }
        return definition.setType(SchemaDefinition.Type.valueOf(schema.type().name()));
    }

    private static SchemaSource.Type typeOf(SchemaDefinition definition) {
        return SchemaSource.Type.valueOf(definition.getType().name());
    }

    private static SchemaVersion versionOf(SubjectVersion it) {
        return new SchemaVersion(it.getSubject(), it.getVersion(), it.getId(), typeOf(it.getSchema()), it.getDeleted());
    }

    private static Settings settingsOf(SchemaConfigResponse response) {
        return new Settings(
                SchemaConfigConversions.toMap(response.getConfigured()),
                SchemaConfigConversions.toMap(response.getEffective()));
    }
}
