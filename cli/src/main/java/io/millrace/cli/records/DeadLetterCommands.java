package io.millrace.cli.records;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.DeadLetter;
import io.millrace.protocol.v1.ListDeadLettersRequest;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.PurgeDeadLettersRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.RedriveDeadLetterRequest;
import io.millrace.protocol.v1.RedriveDeadLettersRequest;
import io.millrace.protocol.v1.ShareGroupSummary;
import io.millrace.schema.WireFormat.Part;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.function.Function;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace dlq} commands. */
@Command(
        name = "dlq",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List, show, redrive and purge the dead letters of share groups.")
public final class DeadLetterCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new DeadLetterCommands())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Show(console))
                .addSubcommand(new Redrive(console))
                .addSubcommand(new Purge(console))
                .addSubcommand(new DeadLetterTaskCommands.ListTasks(console))
                .addSubcommand(new DeadLetterTaskCommands.Cancel(console));
    }

    /**
     * The position of a dead letter, as {@code dlq list} prints it.
     *
     * @param topic the dead-letter queue, or empty for {@code TOPIC.dlq}
     */
    private record LetterId(String topic, int partition, long offset) {
        private static final Pattern FORMAT = Pattern.compile("(?:([^:]+):)?([0-9]{1,9}):([0-9]{1,18})");

        static LetterId of(DeadLetter letter) {
            boolean isOwn =
                    letter.getDeadLetterTopic().equals(letter.getOriginalTopic() + TopicName.DEAD_LETTER_SUFFIX);
            return new LetterId(
                    isOwn ? "" : letter.getDeadLetterTopic(),
                    letter.getPartition(),
                    letter.getRecord().getOffset());
        }

        static LetterId parse(String id, Function<String, RuntimeException> usageError) {
            Matcher parts = FORMAT.matcher(id);
            if (!parts.matches()) {
                throw usageError.apply("invalid id '" + id + "': expected [QUEUE:]PARTITION:OFFSET, for example 0:17");
            }
            return new LetterId(
                    Objects.requireNonNullElse(parts.group(1), ""),
                    Integer.parseInt(parts.group(2)),
                    Long.parseLong(parts.group(3)));
        }

        @Override
        public String toString() {
            return (topic.isEmpty() ? "" : topic + ":") + partition + ":" + offset;
        }
    }

    /**
     * Warns if a topic is itself a dead-letter queue, and returns whether it is. Alerts and SQS's tools name that queue,
     * but these commands do not cover the messages that wait in it.
     */
    private static boolean warnOfDeadLetterQueue(MillraceClient client, Console console, String topic) {
        List<ShareGroupSummary> groups;
        try {
            groups = client.call(
                            QueueServiceGrpc.getListShareGroupsMethod(), ListShareGroupsRequest.getDefaultInstance())
                    .getGroupsList();
        } catch (MillraceException _) {
            return false; // The command itself does not need the coordinators of other groups.
        }
        List<String> sources = groups.stream()
                .filter(group -> group.getDeadLetterTopic().equals(topic))
                .map(ShareGroupSummary::getGroup)
                .sorted()
                .toList();
        if (!sources.isEmpty()) {
            console.warn(List.of(topic + " is the dead-letter queue of " + String.join(", ", sources)
                    + ". This command leaves out the messages in it. Name the queue that they came from instead."));
        }
        return !sources.isEmpty();
    }

    /** The choice of a dead-letter queue that a group no longer names. */
    static final class QueueOption {
        @Option(
                names = "--from",
                paramLabel = "QUEUE",
                description = "Dead-letter queue, such as a former one. Default: the group's dead.letter.topic.")
        String name = "";
    }

    /** A command on the dead letters of one group and topic. */
    abstract static class GroupScoped extends ClientCommand {
        @Parameters(paramLabel = "TOPIC", description = "Original topic, without .dlq.")
        String topic = "";

        @Option(
                names = {"-g", "--group"},
                paramLabel = "GROUP",
                description = "Share group that failed to process the messages. Default: the one named TOPIC.")
        private @Nullable String group;

        @Mixin
        final QueueOption queue = new QueueOption();

        GroupScoped(Console console) {
            super(console);
        }

        String group() {
            return Objects.requireNonNullElse(group, topic);
        }
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = "List a topic's dead letters that have not been redriven or purged.")
    static final class ListAll extends ClientCommand {
        private static final int LIMIT_MAX = 10_000;
        private static final int PAGE_SIZE_MAX = 1_000;

        @Parameters(paramLabel = "TOPIC", description = "Original topic, without .dlq.")
        private String topic = "";

        @Option(
                names = {"-g", "--group"},
                paramLabel = "GROUP",
                description = "List only those of this share group. Default: all groups and routes.")
        private String group = "";

        @Option(names = "--limit", paramLabel = "N", description = "List at most N dead letters. Default: 100.")
        private int limit = 100;

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        @Mixin
        private final RawOption raw = new RawOption();

        @Mixin
        private final QueueOption queue = new QueueOption();

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (limit < 1 || limit > LIMIT_MAX) {
                throw usageError("--limit is " + limit + ", but must be between 1 and " + LIMIT_MAX);
            }
        }

        @Override
        protected void run(MillraceClient client) {
            List<DeadLetter> found = list(client, limit + 1);
            List<DeadLetter> shown = found.subList(0, Math.min(limit, found.size()));
            RecordDecoder decoder = raw.decoder(client, console);
            console.print(json ? JsonObject.of("deadLetters", shown).line() : table(shown, decoder));
            if (found.size() > limit) {
                console.warn(List.of("there are more dead letters than the --limit of " + limit));
            }
            if (found.isEmpty() && topic.endsWith(TopicName.DEAD_LETTER_SUFFIX)) {
                console.warn(List.of("to list the records in " + topic + ", name the original topic, without .dlq"));
            } else if (found.isEmpty() && !warnOfDeadLetterQueue(client, console, topic) && group.isEmpty()) {
                console.warn(List.of(topic + " has no open dead letters. If a share group of another name has the"
                        + " setting dead.letter.topic, add --group."));
            }
        }

        private static String table(List<DeadLetter> letters, RecordDecoder decoder) {
            Table table = new Table("ID", "GROUP", "ORIGINAL", "KEY", "RECEIVED", "LAST BY", "REASON");
            for (DeadLetter letter : letters) {
                Bytes key = decoder.display(Part.KEY, letter.getRecord());
                table.row(
                        LetterId.of(letter),
                        letter.getGroup().isEmpty() ? "-" : letter.getGroup(),
                        letter.getOriginalPartition() + ":" + letter.getOriginalOffset(),
                        key == null ? "-" : key.toUtf8(),
                        letter.getDeliveryCount(),
                        letter.getLastConsumer().isEmpty() ? "-" : letter.getLastConsumer(),
                        letter.getFailureReason());
            }
            return table.toString();
        }

        private List<DeadLetter> list(MillraceClient client, int count) {
            var request = ListDeadLettersRequest.newBuilder()
                    .setGroup(group)
                    .setTopic(topic)
                    .setDeadLetterTopic(queue.name);
            List<DeadLetter> found = new ArrayList<>();
            do {
                request.setLimit(Math.min(count - found.size(), PAGE_SIZE_MAX));
                var page = client.call(QueueServiceGrpc.getListDeadLettersMethod(), request.build());
                found.addAll(page.getDeadLettersList());
                request.setPageToken(page.getNextPageToken());
            } while (found.size() < count && !request.getPageToken().isEmpty());
            return found;
        }
    }

    @Command(
            name = "show",
            mixinStandardHelpOptions = true,
            description = "Print one dead letter with its value and headers.")
    static final class Show extends ClientCommand {
        @Parameters(index = "0", paramLabel = "TOPIC", description = "Original topic, without .dlq.")
        private String topic = "";

        @Parameters(index = "1", paramLabel = "ID", description = "ID of the dead letter, as printed by 'dlq list'.")
        private String id = "";

        @Option(
                names = "--format",
                paramLabel = "FORMAT",
                description = "Output format, as for 'millrace consume'. Default: json.")
        private String format = "json";

        @Mixin
        private final RawOption raw = new RawOption();

        Show(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            var _ = LetterId.parse(id, this::usageError);
        }

        @Override
        protected void run(MillraceClient client) {
            RecordFormat output = RecordFormat.parse(format, raw.decoder(client, console), console.outIsTerminal());
            LetterId at = LetterId.parse(id, this::usageError);
            var letter = at.topic().isEmpty()
                    ? client.queueAdmin().deadLetter(topic, at.partition(), at.offset())
                    : client.queueAdmin()
                            .deadLetter(topic, new TopicPartition(at.topic(), at.partition()), at.offset());
            output.print(console, List.of(letter.record()));
        }
    }

    @Command(
            name = "redrive",
            mixinStandardHelpOptions = true,
            description = {
                "Deliver the dead letters of a group again.",
                "",
                "Those in TOPIC.dlq go to that group only. Those in a dead-letter queue are moved to TOPIC as new"
                        + " messages, and the command waits for that. The move continues if you interrupt it."
            })
    static final class Redrive extends GroupScoped {
        @Option(
                names = "--id",
                paramLabel = "ID",
                description = "Redrive only this dead letter, as printed by 'dlq list'.")
        private @Nullable String id;

        @Option(
                names = "--to",
                paramLabel = "TOPIC",
                description = "Move the letters of a dead-letter queue to this topic. Default: the original queue.")
        private String destination = "";

        @Option(
                names = "--rate",
                paramLabel = "N",
                description = "Move at most N letters of a dead-letter queue per second. Default: no limit.")
        private @Nullable Integer rate;

        Redrive(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (id != null) {
                var _ = LetterId.parse(id, this::usageError);
            }
            if (rate != null && (rate < 1 || id != null)) {
                throw usageError("--rate must be at least 1, and cannot be combined with --id");
            }
        }

        @Override
        protected void run(MillraceClient client) {
            if (id == null) {
                redriveAll(client);
                return;
            }
            LetterId at = LetterId.parse(id, this::usageError);
            var request = RedriveDeadLetterRequest.newBuilder()
                    .setGroup(group())
                    .setTopic(topic)
                    .setDeadLetterTopic(at.topic().isEmpty() ? queue.name : at.topic())
                    .setPartition(at.partition())
                    .setOffset(at.offset())
                    .setDestination(destination);
            client.call(QueueServiceGrpc.getRedriveDeadLetterMethod(), request.build());
            String receiver = destination.isEmpty() ? group() : destination;
            console.print("redriving dead letter " + id + " of " + topic + " to " + receiver + "\n");
        }

        private void redriveAll(MillraceClient client) {
            boolean hasNone = queue.name.isEmpty()
                    && client.queueAdmin().listDeadLetters(group(), topic, 1).isEmpty();
            if (hasNone) {
                warnOfDeadLetterQueue(client, console, topic);
            }
            var request = RedriveDeadLettersRequest.newBuilder()
                    .setGroup(group())
                    .setTopic(topic)
                    .setDeadLetterTopic(queue.name)
                    .setDestination(destination)
                    .setMessagesPerSecond(Objects.requireNonNullElse(rate, 0));
            var response = client.call(QueueServiceGrpc.getRedriveDeadLettersMethod(), request.build());
            if (response.hasTask()) {
                DeadLetterTaskCommands.await(client, console, response.getTask());
            } else if (hasNone) {
                console.print(group() + " has no open dead letters of " + topic + "\n");
            } else {
                console.print("redriving the dead letters of " + topic + " to " + group() + "\n");
            }
        }
    }

    @Command(
            name = "purge",
            mixinStandardHelpOptions = true,
            description = {
                "Discard the dead letters of a group.",
                "",
                "They can no longer be listed or redriven. The records stay in TOPIC.dlq until retention removes them."
                        + " In a dead-letter queue, the letters of other queues stay."
            })
    static final class Purge extends GroupScoped {
        Purge(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            boolean isDeadLetterQueue = warnOfDeadLetterQueue(client, console, topic);
            var request = PurgeDeadLettersRequest.newBuilder()
                    .setGroup(group())
                    .setTopic(topic)
                    .setDeadLetterTopic(queue.name);
            var response = client.call(QueueServiceGrpc.getPurgeDeadLettersMethod(), request.build());
            if (response.hasTask()) {
                DeadLetterTaskCommands.await(client, console, response.getTask());
            } else if (isDeadLetterQueue) {
                console.print(
                        "the messages in " + topic + " stay; only its own dead letters, if any, were discarded\n");
            } else {
                console.print("purged the dead letters of " + topic + " for " + group() + "\n");
            }
        }
    }
}
