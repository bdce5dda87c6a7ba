package io.millrace.cli.schema;

import com.google.protobuf.Message;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.client.common.CallOptions;
import io.millrace.protocol.protobuf.SchemaConfigConversions;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.text.TextInput;
import io.millrace.protocol.v1.AlterSchemaConfigRequest;
import io.millrace.protocol.v1.CheckSchemaRequest;
import io.millrace.protocol.v1.DeleteSubjectRequest;
import io.millrace.protocol.v1.GetSchemaConfigRequest;
import io.millrace.protocol.v1.GetSchemaRequest;
import io.millrace.protocol.v1.GetSubjectVersionRequest;
import io.millrace.protocol.v1.ListSubjectVersionsRequest;
import io.millrace.protocol.v1.ListSubjectVersionsResponse;
import io.millrace.protocol.v1.RegisterSchemaRequest;
import io.millrace.protocol.v1.SchemaConfigResponse;
import io.millrace.protocol.v1.SchemaDefinition;
import io.millrace.protocol.v1.SchemaServiceGrpc;
import io.millrace.schema.Schemas;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace schema} commands. */
@Command(
        name = "schema",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Manage Avro, Protobuf and JSON schemas.")
public final class SchemaCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new SchemaCommands())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Get(console))
                .addSubcommand(new Register(console))
                .addSubcommand(new Check(console))
                .addSubcommand(new Delete(console))
                .addSubcommand(new Configure(console));
    }

    /** A command with text or JSON output. */
    abstract static class SchemaCommand extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of text.")
        private boolean json;

        SchemaCommand(Console console) {
            super(console);
        }

        final void print(Message response, Object text) {
            console.report(json ? Json.line(response) : text.toString());
        }

        final void printSchema(Message response, SchemaDefinition schema) {
            console.printData(json ? Json.line(response) : schema.getText().stripTrailing() + "\n");
        }

        final int parseVersion(String text) {
            if (!text.matches("(?i)latest|[1-9][0-9]{0,8}")) {
                throw usageError("invalid version '" + text + "': expected a positive number or 'latest'");
            }
            return text.equalsIgnoreCase("latest") ? SchemaAdmin.LATEST : Integer.parseInt(text);
        }
    }

    /** A command that reads a schema from a file. */
    abstract static class FileCommand extends SchemaCommand {
        @Parameters(index = "0", paramLabel = "SUBJECT", description = "Subject, usually TOPIC-value or TOPIC-key.")
        String subject = "";

        @Parameters(index = "1", paramLabel = "FILE", description = "An .avsc, .proto or .json file, or - for stdin.")
        private String file = "";

        @Option(names = "--type", paramLabel = "TYPE", description = "avro, protobuf or json. Default: by extension.")
        private SchemaSource.@Nullable Type type;

        @Option(
                names = "--reference",
                paramLabel = "NAME=SUBJECT[:VERSION]",
                description = "A registered schema that this schema refers to. NAME is the Avro type, the Protobuf"
                        + " import or the JSON $ref. Repeatable.")
        private Map<String, String> references = new LinkedHashMap<>();

        FileCommand(Console console) {
            super(console);
        }

        final SchemaDefinition read() {
            SchemaSource.Type language = type == null ? typeOfFile() : type;
            var schema = SchemaDefinition.newBuilder().setType(SchemaDefinition.Type.valueOf(language.name()));
            references.forEach((name, target) -> {
                String[] parts = target.split("(?i):(?=([0-9]+|latest)$)", 2);
                int version = parts.length == 1 ? SchemaAdmin.LATEST : parseVersion(parts[1]);
                schema.addReferencesBuilder().setName(name).setSubject(parts[0]).setVersion(version);
            });
            try (InputStream in = file.equals("-") ? console.in() : new FileInputStream(file)) {
                String text = TextInput.read(in, Schemas.TEXT_BYTES_MAX)
                        .orElseThrow(() -> new CliException(
                                file + " exceeds " + Schemas.TEXT_BYTES_MAX + " bytes; split it with --reference"));
                return schema.setText(text).build();
            } catch (IOException e) {
                throw new CliException("cannot read the schema: " + e.getMessage());
            }
        }

        private SchemaSource.Type typeOfFile() {
            return switch (file.substring(file.lastIndexOf('.') + 1).toLowerCase(Locale.ROOT)) {
                case "avsc" -> SchemaSource.Type.AVRO;
                case "proto" -> SchemaSource.Type.PROTOBUF;
                case "json" -> SchemaSource.Type.JSON;
                default -> throw usageError("'" + file + "' does not end in .avsc, .proto or .json; add --type");
            };
        }
    }

    @Command(name = "list", mixinStandardHelpOptions = true, description = "List subjects and their versions.")
    static final class ListAll extends SchemaCommand {
        @Parameters(arity = "0..1", paramLabel = "SUBJECT", description = "List only this subject.")
        private String subject = "";

        @Option(names = "--deleted", description = "Include soft-deleted versions.")
        private boolean deleted;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request =
                    ListSubjectVersionsRequest.newBuilder().setSubject(subject).setIncludeDeleted(deleted);
            var all = ListSubjectVersionsResponse.newBuilder();
            do {
                var page = client.call(SchemaServiceGrpc.getListSubjectVersionsMethod(), request.build());
                all.addAllVersions(page.getVersionsList());
                request.setPageToken(page.getNextPageToken());
            } while (!request.getPageToken().isEmpty());
            Table table = new Table("SUBJECT", "VERSION", "ID", "TYPE", "DELETED");
            for (var it : all.getVersionsList()) {
                table.row(
                        it.getSubject(),
                        it.getVersion(),
                        it.getId(),
                        it.getSchema().getType(),
                        it.getDeleted() ? "yes" : "-");
            }
            print(all.build(), table);
        }
    }

    @Command(name = "get", mixinStandardHelpOptions = true, description = "Print a schema.")
    static final class Get extends SchemaCommand {
        @Parameters(index = "0", arity = "0..1", paramLabel = "SUBJECT", description = "Subject.")
        private String subject = "";

        @Parameters(index = "1", arity = "0..1", paramLabel = "VERSION", description = "Version. Default: latest.")
        private String version = "latest";

        @Option(names = "--id", paramLabel = "ID", description = "Select the schema by its id instead.")
        private int id;

        Get(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            if (subject.isEmpty() == (id == 0)) {
                throw usageError("select the schema either with SUBJECT or with --id");
            }
            if (id == 0) {
                var request = GetSubjectVersionRequest.newBuilder()
                        .setSubject(subject)
                        .setVersion(parseVersion(version));
                var found = client.call(SchemaServiceGrpc.getGetSubjectVersionMethod(), request.build());
                printSchema(found, found.getSchema());
            } else {
                var request = GetSchemaRequest.newBuilder().setId(id);
                var found = client.call(SchemaServiceGrpc.getGetSchemaMethod(), request.build());
                printSchema(found, found.getSchema().getDefinition());
            }
        }
    }

    @Command(name = "register", mixinStandardHelpOptions = true, description = "Add a schema to a subject.")
    static final class Register extends FileCommand {
        Register(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = RegisterSchemaRequest.newBuilder()
                    .setSubject(subject)
                    .setSchema(read())
                    .build();
            var added = client.call(SchemaServiceGrpc.getRegisterSchemaMethod(), request, CallOptions.RETRY_LIKE_READ);
            print(added, subject + " version " + added.getVersion() + " has id " + added.getId() + "\n");
        }
    }

    @Command(
            name = "check",
            mixinStandardHelpOptions = true,
            description = "Test whether a schema is compatible with a subject, without registering it.",
            footer = {"", "Exit status: 0 compatible, 3 incompatible, 1 could not check, 2 usage error."})
    static final class Check extends FileCommand implements CommandLine.IExitCodeGenerator {
        private List<String> problems = List.of();

        Check(Console console) {
            super(console);
        }

        @Override
        public int getExitCode() {
            return problems.isEmpty() ? ExitStatus.OK : ExitStatus.INCOMPATIBLE;
        }

        @Override
        protected void run(MillraceClient client) {
            var request = CheckSchemaRequest.newBuilder().setSubject(subject).setSchema(read());
            var response = client.call(SchemaServiceGrpc.getCheckSchemaMethod(), request.build());
            problems = response.getProblemsList();
            StringBuilder text = new StringBuilder(problems.isEmpty() ? "compatible\n" : "incompatible:\n");
            problems.forEach(problem -> text.append("  " + TerminalText.escapeLine(problem) + "\n"));
            print(response, text);
        }
    }

    @Command(name = "delete", mixinStandardHelpOptions = true, description = "Soft-delete a subject or a version.")
    static final class Delete extends SchemaCommand {
        @Parameters(index = "0", paramLabel = "SUBJECT", description = "Subject.")
        private String subject = "";

        @Parameters(index = "1", arity = "0..1", paramLabel = "VERSION", description = "Version. Default: all.")
        private @Nullable String version;

        @Option(
                names = "--permanent",
                description = "Remove soft-deleted versions. Records that were written with them can no longer be"
                        + " decoded.")
        private boolean permanent;

        Delete(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            int selected = version == null ? SchemaAdmin.ALL : parseVersion(version);
            var request = DeleteSubjectRequest.newBuilder()
                    .setSubject(subject)
                    .setVersion(selected)
                    .setPermanent(permanent);
            var deleted = client.call(SchemaServiceGrpc.getDeleteSubjectMethod(), request.build());
            print(deleted, "deleted versions " + deleted.getVersionsList() + " of " + subject + "\n");
        }
    }

    @Command(name = "config", mixinStandardHelpOptions = true, description = "Show or change schema settings.")
    static final class Configure extends SchemaCommand {
        @Parameters(arity = "0..1", paramLabel = "SUBJECT", description = "Subject. Default: the whole registry.")
        private String subject = "";

        @Option(
                names = "--set",
                paramLabel = "NAME=VALUE",
                description = {
                    "compatibility: NONE, BACKWARD, FORWARD, FULL, or one of the last three with _TRANSITIVE.",
                    "mode: READWRITE, READONLY, READONLY_OVERRIDE or IMPORT.",
                    "normalize: true or false."
                })
        private Map<String, String> changes = new LinkedHashMap<>();

        @Option(
                names = "--reset",
                paramLabel = "NAME",
                description = "Reset 'mode' or 'compatibility' to its default. Resetting 'compatibility' also resets"
                        + " 'normalize'.")
        private List<String> reset = List.of();

        @Option(names = "--force", description = "Allow mode=IMPORT even if schemas are already registered.")
        private boolean force;

        Configure(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            SchemaConfigResponse settings = changes.isEmpty() && reset.isEmpty()
                    ? client.call(
                            SchemaServiceGrpc.getGetSchemaConfigMethod(),
                            GetSchemaConfigRequest.newBuilder()
                                    .setSubject(subject)
                                    .build())
                    : client.call(
                            SchemaServiceGrpc.getAlterSchemaConfigMethod(), change(), CallOptions.RETRY_LIKE_READ);
            Table table = new Table("SETTING", "EFFECTIVE", "CONFIGURED");
            Map<String, String> configured = SchemaConfigConversions.toMap(settings.getConfigured());
            SchemaConfigConversions.toMap(settings.getEffective())
                    .forEach((name, value) -> table.row(name, value, configured.getOrDefault(name, "-")));
            print(settings, table);
        }

        private AlterSchemaConfigRequest change() {
            try {
                return SchemaConfigConversions.toRequest(subject, changes, reset, force);
            } catch (IllegalArgumentException e) {
                throw usageError(String.valueOf(e.getMessage()), e);
            }
        }
    }
}
