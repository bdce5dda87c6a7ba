package io.millrace.cli.records;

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
import io.millrace.client.scheduler.ScheduledMessage.State;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.protobuf.ByteStrings;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.v1.DescribeScheduledMessageRequest;
import io.millrace.protocol.v1.Header;
import io.millrace.protocol.v1.ListScheduledMessagesRequest;
import io.millrace.protocol.v1.ScheduledMessage;
import io.millrace.protocol.v1.SchedulerServiceGrpc;
import io.millrace.schema.WireFormat.Part;
import java.time.Instant;
import java.util.ArrayList;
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
        private static final int PAGE_SIZE_MAX = 1_000;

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
            List<ScheduledMessage> found = list(client, limit + 1);
            List<ScheduledMessage> shown = found.subList(0, Math.min(limit, found.size()));
            console.print(json ? JsonObject.of("messages", shown).line() : table(shown));
            if (found.size() > limit) {
                console.err().println("millrace: the topic has more scheduled messages than --limit " + limit);
            }
        }

        private List<ScheduledMessage> list(MillraceClient client, int count) {
            var request = ListScheduledMessagesRequest.newBuilder().setTopic(topic.name());
            List<ScheduledMessage> found = new ArrayList<>();
            do {
                request.setPageSize(Math.min(count - found.size(), PAGE_SIZE_MAX));
                var page = client.call(SchedulerServiceGrpc.getListScheduledMessagesMethod(), request.build());
                found.addAll(page.getMessagesList());
                request.setPageToken(page.getNextPageToken());
            } while (found.size() < count && !request.getPageToken().isEmpty());
            return found;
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
            var request = DescribeScheduledMessageRequest.newBuilder()
                    .setId(id)
                    .setIncludeRecord(!noRecord)
                    .build();
            ScheduledMessage found = client.call(SchedulerServiceGrpc.getDescribeScheduledMessageMethod(), request);
            console.print(
                    json
                            ? Json.line(found)
                            : table(List.of(found)) + (found.hasRecord() ? text(found.getRecord(), decoder) : ""));
        }

        private static String text(io.millrace.protocol.v1.Record record, RecordDecoder decoder) {
            StringBuilder text = new StringBuilder(line("Key", decoder.display(Part.KEY, record)));
            for (Header header : record.getHeadersList()) {
                text.append(line(
                        "Header " + header.getKey(),
                        header.hasValue() ? ByteStrings.toBytes(header.getValue()) : null));
            }
            return text + line("Value", decoder.display(Part.VALUE, record));
        }

        private static String line(String label, @Nullable Bytes bytes) {
            return TerminalText.escapeLine(label + ": " + (bytes == null ? "(null)" : bytes.toUtf8())) + "\n";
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
            State state = client.scheduler().cancel(id);
            if (state != State.CANCELLED) {
                throw new CliException("it is too late to cancel " + id + ": its state is " + state);
            }
            console.report("cancelled " + id + "\n");
        }
    }

    private static String table(List<ScheduledMessage> messages) {
        Table table = new Table("ID", "TOPIC", "PARTITION", "STATE", "DUE", "BYTES", "GROUP", "CHECKS");
        messages.forEach(message -> table.row(
                message.getId(),
                message.getTopic(),
                message.getPartition(),
                Text.withoutPrefix("SCHEDULED_STATE_", message.getState()),
                Instant.ofEpochMilli(message.getDeliverAtMillis()),
                message.getSizeBytes(),
                message.getProducerGroup().isEmpty() ? "-" : message.getProducerGroup(),
                message.getProducerGroup().isEmpty() ? "-" : message.getChecks()));
        return table.toString();
    }
}
