package io.millrace.coordinator.schema.state;

import io.millrace.coordinator.format.SchemaCommand;
import io.millrace.coordinator.format.SchemaReply;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfig;
import io.millrace.protocol.v1.SchemaConfig.Mode;
import io.millrace.protocol.v1.SchemaDefinition;
import java.util.List;
import java.util.stream.Stream;

/** Builders of commands. */
final class SchemaCommands {
    static final SchemaCommand LIST = SchemaCommand.newBuilder()
            .setListVersions(SchemaCommand.ListVersions.newBuilder()
                    .setFilter(ListSubjectVersionsRequest.newBuilder().setIncludeDeleted(true)))
            .build();

    private SchemaCommands() {}

    /** @param uses the subjects whose first versions the schema refers to */
    static RegisterSchemaRequest.Builder schema(String subject, String text, String... uses) {
        var schema = SchemaDefinition.newBuilder().setText(text);
        Stream.of(uses)
                .forEach(used -> schema.addReferencesBuilder()
                        .setName(used)
                        .setSubject(used)
                        .setVersion(1));
        return RegisterSchemaRequest.newBuilder().setSubject(subject).setSchema(schema);
    }

    static SchemaCommand prepare(RegisterSchemaRequest.Builder request) {
        return SchemaCommand.newBuilder()
                .setPrepare(CheckSchemaRequest.newBuilder()
                        .setSubject(request.getSubject())
                        .setSchema(request.getSchema()))
                .build();
    }

    static SchemaCommand commit(RegisterSchemaRequest.Builder request, SchemaReply prepared) {
        return SchemaCommand.newBuilder()
                .setRegister(SchemaCommand.Register.newBuilder()
                        .setRequest(request)
                        .setRevision(prepared.getPrepared().getRevision()))
                .build();
    }

    static SchemaCommand delete(String subject, int version, boolean permanent) {
        return SchemaCommand.newBuilder()
                .setDelete(DeleteSubjectRequest.newBuilder()
                        .setSubject(subject)
                        .setVersion(version)
                        .setPermanent(permanent))
                .build();
    }

    static SchemaCommand mode(String subject, Mode mode, boolean force) {
        return SchemaCommand.newBuilder()
                .setAlterConfig(AlterSchemaConfigRequest.newBuilder()
                        .setSubject(subject)
                        .setForce(force)
                        .setConfig(SchemaConfig.newBuilder().setMode(mode)))
                .build();
    }

    static SchemaCommand resolve(Integer... ids) {
        return SchemaCommand.newBuilder()
                .setResolve(SchemaCommand.Resolve.newBuilder().addAllIds(List.of(ids)))
                .build();
    }
}
