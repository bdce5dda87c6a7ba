package io.millrace.client.internal.admin;

import io.grpc.MethodDescriptor;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.admin.schema.SchemaVersion;
import io.millrace.client.internal.network.Futures;
import io.millrace.client.internal.network.RetryingCaller;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.GetSchemaConfigRequest;
import io.millrace.protocol.v1.GetSchemaRequest;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.protocol.v1.SubjectVersion;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.UUID;
import java.util.function.Function;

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
        return versionOf(call(SchemaServiceGrpc.getRegisterSchemaMethod(), request.build()));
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
        return Futures.await(caller.change(SchemaServiceGrpc.getDeleteSubjectMethod(), request.build(), false))
                .getVersionsList();
    }

    @Override
    public Settings settings(String subject) {
        var request = GetSchemaConfigRequest.newBuilder().setSubject(subject);
        return settingsOf(call(SchemaServiceGrpc.getGetSchemaConfigMethod(), request.build()));
    }

    @Override
    public Settings alterSettings(String subject, Map<String, String> settings, List<String> reset, boolean force) {
        var request = AlterSchemaConfigRequest.newBuilder().setSubject(subject).setForce(force);
        reset.forEach(name -> choose("the setting to reset", name, List.of("compatibility", "mode"), it -> it));
        request.setResetCompatibility(reset.contains("compatibility")).setResetMode(reset.contains("mode"));
        settings.forEach((name, value) -> {
            var field = choose("the setting", name, SchemaConfig.getDescriptor().getFields(), it -> it.getName());
            List<?> values = name.equals("normalize")
                    ? List.of(true, false)
                    : field.getEnumType().getValues();
            request.getConfigBuilder().setField(field, choose(name, value, values, Object::toString));
        });
        return settingsOf(call(SchemaServiceGrpc.getAlterSchemaConfigMethod(), request.build()));
    }

    @Override
    public int lastId() {
        return call(SchemaServiceGrpc.getGetSchemaConfigMethod(), GetSchemaConfigRequest.getDefaultInstance())
                .getLastId();
    }

    @Override
    public void reserveIds(int lastId) {
        var request = AlterSchemaConfigRequest.newBuilder().setLastId(lastId);
        call(SchemaServiceGrpc.getAlterSchemaConfigMethod(), request.build());
    }

    private static <T> T choose(String what, String name, List<T> choices, Function<T, String> nameOf) {
        List<String> names = choices.stream().map(nameOf).toList();
        if (!names.contains(name)) {
            throw new IllegalArgumentException(what + " is '" + name + "', but must be one of " + names);
        }
        return choices.get(names.indexOf(name));
    }

    private <ReqT, RespT> RespT call(MethodDescriptor<ReqT, RespT> method, ReqT request) {
        return Futures.await(caller.read(method, request));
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
        return new Settings(toMap(response.getConfigured()), toMap(response.getEffective()));
    }

    private static Map<String, String> toMap(SchemaConfig config) {
        Map<String, String> settings = new TreeMap<>();
        config.getAllFields().forEach((field, value) -> settings.put(field.getName(), value.toString()));
        return settings;
    }
}
