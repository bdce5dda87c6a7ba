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
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.MessageTrace;
import io.millrace.client.consumer.ConsumerRecord;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.schema.WireFormat.Part;
import java.io.IOException;
import java.time.Instant;
import java.util.Locale;
import java.util.Objects;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.stream.Collectors;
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
                "Select it with --partition and --offset, or with --key. The exit status is 1 if it is not found."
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

        @Option(names = "--json", description = "Print JSON instead of text.")
        private boolean json;

        @Mixin
        private final RawOption raw = new RawOption();

        Trace(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if ((key == null) == (offset == null) || (offset != null && partition == null)) {
                throw usageError("select the message either with --partition and --offset, or with --key");
            } else if ((partition != null && partition < 0) || (offset != null && offset < 0)) {
                throw usageError("--partition and --offset must not be negative");
            }
        }

        @Override
        protected void run(MillraceClient client) {
            OptionalInt number = partition == null ? OptionalInt.empty() : OptionalInt.of(partition);
            MessageTrace trace = key != null
                    ? client.admin().traceKey(topic, number, Bytes.utf8(key))
                    : client.admin()
                            .traceMessage(
                                    new TopicPartition(topic, number.orElseThrow()), Objects.requireNonNull(offset));
            // Truncated data is not decoded, because a part of a Protobuf message can look complete.
            RecordDecoder all = raw.decoder(client, console);
            RecordDecoder decoder = data -> data.sizeBytes() >= TRACED_BYTES_MAX ? Optional.empty() : all.decode(data);
            if (json) {
                console.print(Json.line(out -> write(out, trace, decoder)));
            } else {
                trace.message().ifPresent(message -> console.print(text(trace, message, decoder)));
            }
            console.warn(trace.warnings());
            if (trace.message().isEmpty()) {
                throw new CliException(trace.summary());
            }
        }
    }

    private static String text(MessageTrace trace, MessageTrace.Message message, RecordDecoder decoder) {
        ConsumerRecord record = message.record();
        String replicas = trace.replicas().stream()
                .map(replica -> "broker " + replica.brokerId() + (replica.leader() ? " (leader) " : " ")
                        + words(replica.state()))
                .collect(Collectors.joining(", "));
        Table facts = new Table(
                        "Message:",
                        record.topic() + ", partition " + record.partition() + ", offset " + record.offset())
                .row("Timestamp:", Instant.ofEpochMilli(record.timestampMillis()))
                .row("Raft term:", message.term())
                .row("Key:", preview(decoder.display(Part.KEY, record.key(), record.headers())))
                .row(
                        "Value:",
                        preview(decoder.display(Part.VALUE, record.value(), record.headers())) + " ("
                                + Text.count(message.valueBytes(), "byte", "bytes") + ")")
                .row("Replicas:", replicas)
                .row("Transaction:", words(message.transaction()));
        Table groups = new Table("GROUP", "TYPE", "STATE");
        trace.consumerGroups().forEach(group -> groups.row(Text.printable(group.group()), "consumer", group.summary()));
        trace.shareGroups()
                .forEach(group -> groups.row(Text.printable(group.group()), "share", Text.printable(group.summary())));
        boolean noGroups =
                trace.consumerGroups().isEmpty() && trace.shareGroups().isEmpty();
        return trace.summary() + "\n\n" + facts + "\n" + (noGroups ? "No groups were found.\n" : groups);
    }

    private static String words(String constant) {
        return constant.toLowerCase(Locale.ROOT).replace('_', ' ');
    }

    private static String preview(@Nullable Bytes bytes) {
        if (bytes == null) {
            return "-";
        }
        int size = Math.min(bytes.size(), PREVIEW_BYTES_MAX);
        return Text.printable(bytes.slice(0, size).toUtf8()) + (size < bytes.size() ? "..." : "");
    }

    private static void write(JsonGenerator out, MessageTrace trace, RecordDecoder decoder) throws IOException {
        out.writeStartObject();
        JsonObject.of("status", trace.status())
                .with("summary", trace.summary())
                .withAll(trace.partition())
                .with("offset", trace.offset())
                .writeFields(out);
        if (trace.message().isPresent()) {
            MessageTrace.Message message = trace.message().get();
            ConsumerRecord record = message.record();
            out.writeObjectFieldStart("record");
            out.writeNumberField("timestampMillis", record.timestampMillis());
            RecordFormat.writeContent(out, record.key(), record.value(), record.headers(), decoder);
            out.writeEndObject();
            JsonObject.of(message)
                    .without("record")
                    .rename("truncated", "recordTruncated")
                    .writeFields(out);
        }
        JsonObject.of("replicas", trace.replicas())
                .with("consumerGroups", trace.consumerGroups())
                .with("shareGroups", trace.shareGroups())
                .with("warnings", trace.warnings())
                .writeFields(out);
        out.writeEndObject();
    }
}
