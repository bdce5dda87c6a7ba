package io.millrace.cli.records;

import com.fasterxml.jackson.core.JsonGenerator;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.cli.support.TopicArgument;
import io.millrace.client.MillraceClient;
import io.millrace.client.producer.ProducerRecord;
import io.millrace.client.scheduler.ScheduledMessage;
import io.millrace.protocol.Bytes;
import io.millrace.schema.WireFormat.Part;
import java.io.IOException;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace scheduled} commands. */
@Command(
        name = "scheduled",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List, show and cancel delayed messages and half messages. A half message is held"
                + " until its producer commits it or rolls it back.")
public final class ScheduledCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new ScheduledCommands())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Show(console))
                .addSubcommand(new Cancel(console));
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = "List the messages that are waiting for delivery to a topic, in the order in which"
                    + " they were stored.")
    static final class ListAll extends ClientCommand {
        private static final int LIMIT_MAX = 100_000;

        @Mixin
        private final TopicArgument topic = new TopicArgument();

        @Option(names = "--limit", paramLabel = "N", description = "List at most N messages. Default: 100.")
        private int limit = 100;

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (limit < 1 || limit > LIMIT_MAX) {
                throw usageError("--limit is " + limit + ", but must be from 1 to " + LIMIT_MAX);
            }
        }

        @Override
        protected void run(MillraceClient client) {
            List<ScheduledMessage> found = client.scheduler().list(topic.name(), limit + 1);
            List<ScheduledMessage> shown = found.subList(0, Math.min(limit, found.size()));
            console.print(json ? Json.line(out -> writeAll(out, shown)) : table(shown));
            if (found.size() > limit) {
                console.err().println("millrace: the topic has more scheduled messages than --limit " + limit);
            }
        }

        private static void writeAll(JsonGenerator out, List<ScheduledMessage> messages) throws IOException {
            out.writeStartObject();
            Json.writeArray(out, "messages", messages, message -> write(out, message, RecordDecoder.RAW));
            out.writeEndObject();
        }
    }

    @Command(
            name = "show",
            mixinStandardHelpOptions = true,
            description = "Show the state of a scheduled message. If it is still waiting for delivery, also show"
                    + " its record.")
    static final class Show extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "ID", description = "Message id.")
        private String id;

        @Option(
                names = "--no-record",
                description = "Show only the state. Use this if you are not allowed to read the topic.")
        private boolean noRecord;

        @Mixin
        private final RawOption raw = new RawOption();

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        Show(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            RecordDecoder decoder = raw.decoder(client, console);
            ScheduledMessage found = client.scheduler().describe(id, !noRecord);
            console.print(
                    json
                            ? Json.line(out -> write(out, found, decoder))
                            : table(List.of(found))
                                    + found.record()
                                            .map(it -> text(it, decoder))
                                            .orElse(""));
        }

        private static String text(ProducerRecord record, RecordDecoder decoder) {
            StringBuilder text =
                    new StringBuilder(line("Key", decoder.display(Part.KEY, record.key(), record.headers())));
            record.headers().forEach(header -> text.append(line("Header " + header.key(), header.value())));
            return text + line("Value", decoder.display(Part.VALUE, record.value(), record.headers()));
        }

        private static String line(String label, @Nullable Bytes bytes) {
            return Text.printable(label + ": " + (bytes == null ? "(null)" : bytes.toUtf8())) + "\n";
        }
    }

    @Command(
            name = "cancel",
            mixinStandardHelpOptions = true,
            description = {
                "Cancel a delayed message, or roll back a half message.",
                "",
                "Exit status 0 means that the message will never be delivered."
            })
    static final class Cancel extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "ID", description = "Message id.")
        private String id;

        Cancel(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ScheduledMessage.State state = client.scheduler().cancel(id);
            if (state != ScheduledMessage.State.CANCELLED) {
                throw new CliException("it is too late to cancel " + id + ": its state is " + state);
            }
            console.report("cancelled " + id + "\n");
        }
    }

    private static String table(List<ScheduledMessage> messages) {
        Table table = new Table("ID", "TOPIC", "PARTITION", "STATE", "DUE", "BYTES", "GROUP", "CHECKS");
        messages.forEach(message -> table.row(
                message.id(),
                message.topic(),
                message.partition(),
                message.state(),
                message.deliverAt(),
                message.sizeBytes(),
                message.producerGroup().isEmpty() ? "-" : Text.printable(message.producerGroup()),
                message.producerGroup().isEmpty() ? "-" : message.checks()));
        return table.toString();
    }

    private static void write(JsonGenerator out, ScheduledMessage message, RecordDecoder decoder) throws IOException {
        out.writeStartObject();
        JsonObject.of(message)
                .rename("deliverAt", "deliverAtMillis")
                .with("deliverAtMillis", message.deliverAt().toEpochMilli())
                .order("deliverAtMillis", "sizeBytes")
                .without("record")
                .writeFields(out);
        if (message.record().isPresent()) {
            ProducerRecord record = message.record().get();
            RecordFormat.writeContent(out, record.key(), record.value(), record.headers(), decoder);
        }
        out.writeEndObject();
    }
}
