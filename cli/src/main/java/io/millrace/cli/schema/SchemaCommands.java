package io.millrace.cli.schema;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.ExitStatus;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.schema.SchemaAdmin;
import io.millrace.client.admin.schema.SchemaSource;
import io.millrace.schema.Schemas;
import java.io.BufferedInputStream;
import java.io.FileInputStream;
import java.io.IOException;
import java.io.InputStream;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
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

        final void print(JsonObject object, Object text) {
            console.report(json ? object.line() : text.toString());
        }

        final int parseVersion(String text) {
            if (!text.matches("latest|[1-9][0-9]{0,8}")) {
                throw usageError("invalid version '" + text + "': expected a positive number or 'latest'");
            }
            return text.equals("latest") ? SchemaAdmin.LATEST : Integer.parseInt(text);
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

        final SchemaSource read() {
            SchemaSource.Type language = type == null ? typeOfFile() : type;
            List<SchemaSource.Reference> used = new ArrayList<>();
            references.forEach((name, target) -> {
                String[] parts = target.split(":(?=([0-9]+|latest)$)", 2);
                int version = parts.length == 1 ? SchemaAdmin.LATEST : parseVersion(parts[1]);
                used.add(new SchemaSource.Reference(name, parts[0], version));
            });
            // Without the buffer, readNBytes fails on a named pipe in Java 17.
            try (InputStream in =
                    file.equals("-") ? console.in() : new BufferedInputStream(new FileInputStream(file))) {
                byte[] text = in.readNBytes(Schemas.TEXT_BYTES_MAX);
                if (in.read() >= 0) {
                    throw new CliException(file + " exceeds " + text.length + " bytes; split it with --reference");
                }
                return new SchemaSource(language, new String(text, StandardCharsets.UTF_8), used);
            } catch (IOException e) {
                throw new CliException("cannot read the schema: " + e.getMessage());
            }
        }

        private SchemaSource.Type typeOfFile() {
            return switch (file.substring(file.lastIndexOf('.') + 1)) {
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
            var versions = client.schemas().list(subject, deleted);
            Table table = new Table("SUBJECT", "VERSION", "ID", "TYPE", "DELETED");
            for (var it : versions) {
                table.row(Text.printable(it.subject()), it.version(), it.id(), it.type(), it.deleted() ? "yes" : "-");
            }
            print(JsonObject.of("versions", versions), table);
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
            var found = id == 0 ? client.schemas().version(subject, parseVersion(version)) : null;
            var schema =
                    client.schemas().schema(found == null ? id : found.id()).source();
            JsonObject object = found == null ? JsonObject.of("id", id) : JsonObject.of(found);
            print(object.withAll(schema), schema.text().stripTrailing() + "\n");
        }
    }

    @Command(name = "register", mixinStandardHelpOptions = true, description = "Add a schema to a subject.")
    static final class Register extends FileCommand {
        Register(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var added = client.schemas().register(subject, read());
            print(JsonObject.of(added), subject + " version " + added.version() + " has id " + added.id() + "\n");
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
            problems = client.schemas().check(subject, read());
            StringBuilder text = new StringBuilder(problems.isEmpty() ? "compatible\n" : "incompatible:\n");
            problems.forEach(problem -> text.append("  " + Text.printable(problem) + "\n"));
            print(JsonObject.of("compatible", problems.isEmpty()).with("problems", problems), text);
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
            List<Integer> deleted = client.schemas().delete(subject, selected, permanent);
            print(JsonObject.of("versions", deleted), "deleted versions " + deleted + " of " + subject + "\n");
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
            SchemaAdmin.Settings settings;
            try {
                settings = changes.isEmpty() && reset.isEmpty()
                        ? client.schemas().settings(subject)
                        : client.schemas().alterSettings(subject, changes, reset, force);
            } catch (IllegalArgumentException e) {
                throw usageError(String.valueOf(e.getMessage()), e);
            }
            Table table = new Table("SETTING", "EFFECTIVE", "CONFIGURED");
            Map<String, String> configured = settings.configured();
            settings.effective().forEach((name, value) -> table.row(name, value, configured.getOrDefault(name, "-")));
            print(JsonObject.of(settings), table);
        }
    }
}
