package io.millrace.cli.records;

import com.google.protobuf.ByteString;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.v1.MessageTrace;
import io.millrace.protocol.v1.TraceMessageRequest;
import io.millrace.protocol.v1.TraceServiceGrpc;
import io.millrace.schema.WireFormat.Part;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace message} commands. */
@Command(
        name = "message",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Trace a message through its replicas, consumer groups and queues.")
public final class MessageCommands extends CommandGroup {
    private static final int PREVIEW_BYTES_MAX = 200;
    private static final int TRACED_BYTES_MAX = 16 << 10;

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new MessageCommands()).addSubcommand(new Trace(console));
    }

    @Command(
            name = "trace",
            mixinStandardHelpOptions = true,
            description = {
                "Show which replicas store a message, the state of its transaction, and which groups"
                        + " have consumed it.",
                "",
                "Select it with --partition and --offset, with --key or with --message-id. The exit status is 1 if it"
                        + " is not found."
            })
    static final class Trace extends ClientCommand {
        @Parameters(paramLabel = "TOPIC", description = "Topic name.")
        private String topic = "";

        @Option(
                names = {"-p", "--partition"},
                paramLabel = "P",
                description = "Partition. Default with --key: the partition that the key hashes to.")
        private @Nullable Integer partition;

        @Option(names = "--offset", paramLabel = "O", description = "Trace the message at this offset.")
        private @Nullable Long offset;

        @Option(names = "--key", paramLabel = "K", description = "Trace the latest message with this key.")
        private @Nullable String key;

        @Option(
                names = "--message-id",
                paramLabel = "ID",
                description = "Trace the message with this MessageId of SQS.")
        private @Nullable String messageId;

        @Option(names = "--json", description = "Print JSON instead of text.")
        private boolean json;

        @Mixin
        private final RawOption raw = new RawOption();

        Trace(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (Stream.of(key, offset, messageId).filter(Objects::nonNull).count() != 1
                    || (offset != null && partition == null)) {
                throw usageError(
                        "select the message either with --partition and --offset, or with --key or --message-id");
            } else if ((partition != null && partition < 0) || (offset != null && offset < 0)) {
                throw usageError("--partition and --offset must not be negative");
            }
        }

        @Override
        protected void run(MillraceClient client) {
            var request = TraceMessageRequest.newBuilder().setTopic(topic);
            if (partition != null) {
                request.setPartition(partition);
            }
            if (key != null) {
                request.setKey(ByteString.copyFromUtf8(key));
            } else if (messageId != null) {
                request.setMessageId(messageId);
            } else {
                request.setOffset(Objects.requireNonNull(offset));
            }
            MessageTrace trace = client.call(TraceServiceGrpc.getTraceMessageMethod(), request.build());
            // Truncated data is not decoded, because a part of a Protobuf message can look complete.
            RecordDecoder all = raw.decoder(client, console);
            RecordDecoder decoder = data -> data.sizeBytes() >= TRACED_BYTES_MAX ? Optional.empty() : all.decode(data);
            if (json) {
                console.print(Json.line(trace));
            } else if (trace.hasRecord()) {
                console.print(text(trace, decoder));
            }
            console.warn(trace.getWarningsList());
            if (!trace.hasRecord()) {
                throw new CliException(trace.getSummary());
            }
        }
    }

    private static String text(MessageTrace trace, RecordDecoder decoder) {
        String replicas = trace.getReplicasList().stream()
                .map(replica -> "broker " + replica.getBrokerId() + (replica.getLeader() ? " (leader) " : " ")
                        + words(replica.getState()))
                .collect(Collectors.joining(", "));
        Table facts = new Table(
                        "Message:",
                        trace.getTopic() + ", partition " + trace.getPartition() + ", offset " + trace.getOffset())
                .row("Timestamp:", Instant.ofEpochMilli(trace.getRecord().getTimestampMillis()))
                .row("Raft term:", trace.getTerm())
                .row("Key:", preview(decoder.display(Part.KEY, trace.getRecord())))
                .row(
                        "Value:",
                        preview(decoder.display(Part.VALUE, trace.getRecord())) + " ("
                                + Text.count(trace.getValueBytes(), "byte", "bytes") + ")")
                .row("Replicas:", replicas)
                .row("Transaction:", words(trace.getTransaction()));
        Table groups = new Table("GROUP", "TYPE", "STATE");
        trace.getConsumerGroupsList().forEach(group -> groups.row(group.getGroup(), "consumer", group.getSummary()));
        trace.getShareGroupsList().forEach(group -> groups.row(group.getGroup(), "share", group.getSummary()));
        boolean noGroups = trace.getConsumerGroupsList().isEmpty()
                && trace.getShareGroupsList().isEmpty();
        return trace.getSummary() + "\n\n" + facts + "\n" + (noGroups ? "No groups were found.\n" : groups);
    }

    private static String words(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', ' ');
    }

    private static String preview(@Nullable Bytes bytes) {
        if (bytes == null) {
            return "-";
        }
        int size = Math.min(bytes.size(), PREVIEW_BYTES_MAX);
        return TerminalText.escapeLine(bytes.slice(0, size).toUtf8()) + (size < bytes.size() ? "..." : "");
    }
}
