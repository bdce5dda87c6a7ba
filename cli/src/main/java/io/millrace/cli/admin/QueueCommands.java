package io.millrace.cli.admin;

import io.millrace.cli.records.QueueConsumeCommand;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.CommandGroup;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.JsonObject;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.client.queue.ShareGroupListing;
import io.millrace.client.queue.ShareGroupTotals;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.DescribeShareGroupRequest;
import io.millrace.protocol.v1.ExpressionFailures;
import io.millrace.protocol.v1.FairnessKeyBacklog;
import io.millrace.protocol.v1.MessageCounts;
import io.millrace.protocol.v1.PriorityBacklog;
import io.millrace.protocol.v1.PurgeShareGroupRequest;
import io.millrace.protocol.v1.QueueServiceGrpc;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupMember;
import io.millrace.protocol.v1.ShareGroupPartition;
import io.millrace.protocol.v1.ShareGroupTopic;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.ToLongFunction;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace queue} commands. */
@Command(
        name = "queue",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Consume work queues and manage their share groups.")
public final class QueueCommands extends CommandGroup {
    public static CommandLine commandLine(Console console) {
        return new CommandLine(new QueueCommands())
                .addSubcommand(new QueueConsumeCommand(console))
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Describe(console))
                .addSubcommand(new Configure(console))
                .addSubcommand(new Pause(console))
                .addSubcommand(new Resume(console))
                .addSubcommand(new Purge(console))
                .addSubcommand(new ResetStartOffsets(console))
                .addSubcommand(new Delete(console));
    }

    @Command(name = "list", mixinStandardHelpOptions = true, description = "List the share groups.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            Table table = new Table(
                    "GROUP",
                    "MEMBERS",
                    "PAUSED",
                    "BACKLOG",
                    "OLDEST",
                    "DEAD-LETTERED",
                    "VISIBLE",
                    "IN-FLIGHT",
                    "DELAYED");
            List<JsonObject> objects = new ArrayList<>();
            for (ShareGroupListing group : client.queueAdmin().listGroups()) {
                Optional<ShareGroupTotals> totals = totalsOf(client, group.name());
                table.row(
                        group.name(),
                        group.members(),
                        group.pausedByOperator() ? "operator" : group.paused() ? "breaker" : "false",
                        count(totals, ShareGroupTotals::backlog),
                        totals.map(ListAll::oldest).orElse("?"),
                        totals.<Object>map(ShareGroupTotals::deadLettered).orElse("?"),
                        count(totals, ShareGroupTotals::visible),
                        count(totals, ShareGroupTotals::inFlight),
                        count(totals, ShareGroupTotals::delayed));
                objects.add(JsonObject.of("group", group.name())
                        .with("members", group.members())
                        .with("paused", group.paused())
                        .with("pausedByOperator", group.pausedByOperator())
                        .with("totals", totals.map(ListAll::toJson).orElse(null)));
            }
            console.print(json ? JsonObject.of("groups", objects).line() : table.toString());
        }

        /** A group that is damaged or was just deleted must not hide the others. */
        private static Optional<ShareGroupTotals> totalsOf(MillraceClient client, String group) {
            try {
                return Optional.of(client.queueAdmin().groupTotals(group));
            } catch (MillraceException e) {
                if (e.errorCode() != ErrorCode.UNKNOWN_GROUP && e.errorCode() != ErrorCode.COORDINATOR_UNAVAILABLE) {
                    throw e;
                }
                return Optional.empty();
            }
        }

        private static Object count(Optional<ShareGroupTotals> totals, ToLongFunction<ShareGroupTotals> count) {
            return totals.<Object>map(
                            it -> it.countsAreLowerBounds() ? ">=" + count.applyAsLong(it) : count.applyAsLong(it))
                    .orElse("?");
        }

        private static JsonObject toJson(ShareGroupTotals totals) {
            return JsonObject.of("backlog", totals.backlog())
                    .with(
                            "oldestAgeMillis",
                            totals.oldestAge().map(Duration::toMillis).orElse(null))
                    .with("oldestAgeIsLowerBound", totals.oldestAgeIsLowerBound())
                    .with("deadLettered", totals.deadLettered())
                    .with("visible", totals.visible())
                    .with("inFlight", totals.inFlight())
                    .with("delayed", totals.delayed())
                    .with("countsAreLowerBounds", totals.countsAreLowerBounds());
        }

        private static String oldest(ShareGroupTotals totals) {
            return age(totals.oldestAge(), totals.oldestAgeIsLowerBound());
        }
    }

    private static String age(Optional<Duration> oldest, boolean isLowerBound) {
        Optional<String> age = oldest.map(ClusterStatus::age);
        return isLowerBound ? age.map(">="::concat).orElse("?") : age.orElse("-");
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description = "Show the messages, workers and settings of a share group.")
    static final class Describe extends ClientCommand {
        @Parameters(paramLabel = "GROUP", description = "Share group.")
        private String name = "";

        @Option(names = "--json", description = "Print JSON instead of tables.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = DescribeShareGroupRequest.newBuilder()
                    .setGroup(name)
                    .setIncludeOldestAge(true)
                    .build();
            ShareGroupDescription group = client.call(QueueServiceGrpc.getDescribeShareGroupMethod(), request);
            console.print(json ? Json.line(group) : text(group));
        }

        static String text(ShareGroupDescription group) {
            Table partitions = new Table("PARTITION", "START", "BACKLOG", "LEASED", "DELAYED", "DEAD-LETTERED", "LOST");
            List<ShareGroupPartition> all = Stream.of(group.getPartitionsList(), group.getUnreadPartitionsList())
                    .flatMap(List::stream)
                    .sorted(Comparator.comparing(ShareGroupPartition::getTopic)
                            .thenComparingInt(ShareGroupPartition::getPartition))
                    .toList();
            for (ShareGroupPartition progress : all) {
                partitions.row(
                        Text.partition(progress.getTopic(), progress.getPartition()),
                        progress.getStartOffset(),
                        progress.getBacklog(),
                        progress.getLeased(),
                        progress.getDelayed(),
                        progress.getDeadLettered(),
                        progress.getLost());
            }
            Table members = new Table("MEMBER", "LEASED", "TOPICS", "CLIENT", "HOST");
            for (ShareGroupMember member : group.getMembersList()) {
                members.row(
                        member.getPolls() ? member.getMemberId() + " (polls)" : member.getMemberId(),
                        member.getLeased(),
                        String.join(",", member.getTopicsList()),
                        member.getClientId(),
                        member.getClientHost());
            }
            return TerminalText.escapeLine(group.getGroup()) + ": "
                    + Text.count(group.getMembersCount(), "member", "members")
                    + ", coordinator " + group.getCoordinator()
                    + pause(group) + "\n\n"
                    + (group.getMemoryFull()
                            ? "Its memory is full, so messages may wait behind others. See millrace cluster status.\n\n"
                            : "")
                    + topics(group) + (all.isEmpty() ? "" : partitions + "\n") + expressionFailures(group)
                    + backlogs(group)
                    + (group.getMembersList().isEmpty() ? "" : members + "\n")
                    + settingsTable(group.getSettingsMap());
        }

        private static String topics(ShareGroupDescription group) {
            if (group.getTopicsList().isEmpty()) {
                return "";
            }
            Table topics = new Table("TOPIC", "VISIBLE", "IN-FLIGHT", "DELAYED");
            for (ShareGroupTopic topic : group.getTopicsList()) {
                MessageCounts counts = topic.getCounts();
                topics.row(topic.getTopic(), counts.getVisible(), counts.getInFlight(), counts.getDelayed());
            }
            StringBuilder text = new StringBuilder(topics.toString());
            var oldest =
                    Optional.of(Duration.ofMillis(group.getOldestAgeMillis())).filter(it -> group.hasOldestAgeMillis());
            if (oldest.isPresent() || group.getOldestAgeIsLowerBound()) {
                text.append("Oldest message: " + age(oldest, group.getOldestAgeIsLowerBound()) + "\n");
            }
            if (group.getCounts().getBlocked() > 0) {
                text.append("Visible, but behind an earlier message with the same key: "
                        + group.getCounts().getBlocked() + "\n");
            }
            if (group.getCounts().getScheduled() > 0) {
                text.append("Delayed, but still in the scheduler and in no partition: "
                        + group.getCounts().getScheduled() + "\n");
            }
            if (group.getCountsAreLowerBounds()) {
                text.append("A partition or the scheduler is unavailable, so the counts may be too low.\n");
            }
            return text + "\n";
        }

        private static String pause(ShareGroupDescription group) {
            if (group.getPausedByOperator()) {
                return ", paused by an operator";
            }
            return group.getPaused() ? ", paused by its circuit breaker" : "";
        }

        private static String expressionFailures(ShareGroupDescription group) {
            Table table = new Table("EXPRESSION", "FAILURES", "EFFECT", "LAST-RECORD", "LAST-ERROR");
            for (ExpressionFailures failures : group.getExpressionFailuresList()) {
                table.row(
                        failures.getSetting(),
                        failures.getCount(),
                        effectOf(failures),
                        Text.partition(failures.getTopic(), failures.getPartition()) + "@" + failures.getOffset(),
                        failures.getLastError());
            }
            return group.getExpressionFailuresList().isEmpty() ? "" : table + "\n";
        }

        private static String effectOf(ExpressionFailures failures) {
            if (failures.getWaiting()) {
                return "group waits";
            } else if (failures.getDeadLettered()) {
                return "dead letter";
            }
            return failures.getSetting().equals("filter") ? "skipped" : "default used";
        }

        private static String backlogs(ShareGroupDescription group) {
            Table levels = new Table("PRIORITY", "BACKLOG", "OLDEST");
            for (PriorityBacklog level : group.getLevelsList()) {
                levels.row(
                        level.getLevel(),
                        level.getBacklog(),
                        ClusterStatus.age(Duration.ofMillis(level.getOldestAgeMillis())));
            }
            Table keys = new Table("FAIRNESS-KEY", "BACKLOG", "LEASED", "OLDEST");
            for (FairnessKeyBacklog key : group.getLargestKeysList()) {
                // The quotes show blank keys, and keep a producer's key apart from the default key.
                String label = key.getKey().isEmpty() ? "(default)" : "'" + key.getKey() + "'";
                keys.row(
                        label,
                        key.getBacklog(),
                        key.getLeased(),
                        ClusterStatus.age(Duration.ofMillis(key.getOldestAgeMillis())));
            }
            boolean classifies = Stream.of("priority", "fairness.key")
                    .anyMatch(
                            setting -> !group.getSettingsOrDefault(setting, "").isEmpty());
            String unscanned =
                    "Not scanned yet, so in no level or key: " + Text.count(group.getUnscanned(), "offset", "offsets");
            return (group.getLevelsList().isEmpty() ? "" : levels + "\n")
                    + (group.getLargestKeysList().isEmpty() ? "" : keys + "\n")
                    + (classifies && group.getUnscanned() > 0 ? unscanned + "\n\n" : "");
        }
    }

    @Command(
            name = "configure",
            mixinStandardHelpOptions = true,
            description = "Change the settings of a share group, and print all settings.",
            footer = {
                "",
                "To deliver urgent jobs first, and give each tenant an equal share:",
                "  millrace queue configure jobs --create \\",
                "    --config 'priority=headers.urgent == \"1\" ? 9 : 0' \\",
                "    --config 'fairness.key=json.tenant'"
            })
    static final class Configure extends ClientCommand {
        @Parameters(paramLabel = "GROUP", description = "Share group.")
        private String name = "";

        @Option(
                names = {"-s", "--config"},
                paramLabel = "NAME=VALUE",
                description = "Change a setting, such as ordering=key. Repeatable.")
        private Map<String, String> changes = new LinkedHashMap<>();

        @Option(names = "--reset", paramLabel = "NAME", description = "Reset a setting to its default. Repeatable.")
        private List<String> reset = new ArrayList<>();

        @Option(
                names = "--topic",
                paramLabel = "TOPIC",
                description = "Add a topic, so that its backlog is shown before the first worker starts. Repeatable.")
        private List<String> topics = new ArrayList<>();

        @Option(names = "--create", description = "Create the group if it does not exist.")
        private boolean create;

        Configure(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = AlterShareGroupRequest.newBuilder()
                    .setGroup(name)
                    .setMustExist(!create)
                    .putAllSettings(changes)
                    .addAllReset(reset)
                    .addAllTopics(topics)
                    .build();
            withExistingGroup(
                    () -> console.print(settingsTable(client.call(QueueServiceGrpc.getAlterShareGroupMethod(), request)
                            .getSettingsMap())));
        }
    }

    @Command(
            name = "pause",
            mixinStandardHelpOptions = true,
            description = "Stop the deliveries of a share group. Consumers can finish the messages that they hold.")
    static final class Pause extends ClientCommand {
        @Parameters(paramLabel = "GROUP", description = "Share group.")
        private String name = "";

        Pause(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            withExistingGroup(() -> client.queueAdmin().pauseGroup(name));
            console.print("Paused share group " + name + "\n");
        }
    }

    @Command(
            name = "resume",
            mixinStandardHelpOptions = true,
            description = "Continue the deliveries of a share group that an operator or its circuit breaker paused.")
    static final class Resume extends ClientCommand {
        @Parameters(paramLabel = "GROUP", description = "Share group.")
        private String name = "";

        Resume(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            withExistingGroup(() -> client.queueAdmin().resumeGroup(name));
            console.print("Resumed share group " + name + "\n");
        }
    }

    @Command(
            name = "purge",
            mixinStandardHelpOptions = true,
            description = "Discard all waiting and leased messages of a share group in a topic. Consumers may run.",
            footer = {"", "A topic with retention.share.groups, such as an SQS queue, then deletes their records."})
    static final class Purge extends ClientCommand {
        @Parameters(paramLabel = "GROUP", description = "Share group.")
        private String name = "";

        @Option(names = "--topic", required = true, paramLabel = "TOPIC", description = "Topic to purge.")
        private String topic = "";

        @Option(
                names = "--cancel-delayed",
                description = "Also cancel the topic's delayed messages. This affects all of its readers.")
        private boolean cancelDelayed;

        Purge(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = PurgeShareGroupRequest.newBuilder()
                    .setGroup(name)
                    .setTopic(topic)
                    .setCancelDelayed(cancelDelayed);
            var purged = client.call(QueueServiceGrpc.getPurgeShareGroupMethod(), request.build());
            console.print("Purged the messages of " + topic + " in share group " + name + "\n"
                    + (purged.getDeletesFinishedRecords()
                            ? "The topic deletes their records within two minutes, unless another reader needs them.\n"
                            : "Their records stay in the topic.\n"));
        }
    }

    /** Runs a change of settings, and adds the remedy to the error for an unknown group. */
    private static void withExistingGroup(Runnable change) {
        try {
            change.run();
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.UNKNOWN_GROUP) {
                throw e;
            }
            String message = e.getMessage() + "; check the name with `millrace queue list`, or create the group with"
                    + " `millrace queue configure GROUP --create`";
            throw new MillraceException(e.errorCode(), message, e.metadata(), false, null, e);
        }
    }

    @Command(
            name = "reset-offsets",
            description = "Reset the start offsets of a share group that has no members, and discard its retries.")
    static final class ResetStartOffsets extends GroupCommands.ResetOffsets {
        ResetStartOffsets(Console console) {
            super(console);
        }

        @Override
        List<OffsetReset> resetTopics(MillraceClient client, List<String> names) {
            return client.queueAdmin().resetOffsets(group, names, target, dryRun);
        }

        @Override
        List<OffsetReset> resetPartitions(MillraceClient client, List<TopicPartition> selected) {
            return client.queueAdmin().resetPartitionOffsets(group, selected, target, dryRun);
        }
    }

    @Command(
            name = "delete",
            mixinStandardHelpOptions = true,
            description = "Delete share groups that have no members, with their settings and progress.")
    static final class Delete extends ClientCommand {
        @Parameters(paramLabel = "GROUP", arity = "1..*", description = "Share groups.")
        private List<String> names = new ArrayList<>();

        @Option(names = "--if-exists", description = "Do not fail if a group does not exist.")
        private boolean ifExists;

        Delete(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ErrorCode ignored = ifExists ? ErrorCode.UNKNOWN_GROUP : null;
            Deletion.deleteAll(console, "share group", names, client.queueAdmin()::deleteGroup, ignored);
        }
    }

    private static String settingsTable(Map<String, String> settings) {
        Table table = new Table("SETTING", "VALUE");
        new TreeMap<>(settings).forEach((name, value) -> table.row(name, value));
        return table.toString();
    }
}
