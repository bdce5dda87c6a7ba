package io.millrace.cli.admin;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.OffsetReset;
import io.millrace.client.common.ErrorCode;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.DescribeGroupRequest;
import io.millrace.protocol.v1.DescribeGroupResponse;
import io.millrace.protocol.v1.GroupMember;
import io.millrace.protocol.v1.GroupPartition;
import io.millrace.protocol.v1.GroupServiceGrpc;
import io.millrace.protocol.v1.GroupState;
import io.millrace.protocol.v1.GroupSummary;
import io.millrace.protocol.v1.ListGroupsRequest;
import io.millrace.protocol.v1.ListGroupsResponse;
import io.millrace.protocol.v1.TopicPartitions;
import java.time.DateTimeException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace group} commands. */
@Command(
        name = "group",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "List, describe and delete consumer groups, and reset their offsets.")
public final class GroupCommands implements Runnable {
    /** The table placeholder for an unknown value. */
    private static final String UNKNOWN = "-";

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new GroupCommands())
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Describe(console))
                .addSubcommand(new ResetOffsets(console))
                .addSubcommand(new Delete(console));
    }

    @Override
    public void run() {
        throw new ParameterException(spec.commandLine(), "missing command: list, describe, reset-offsets or delete");
    }

    @Command(name = "list", mixinStandardHelpOptions = true, description = "List all consumer groups.")
    static final class ListAll extends ClientCommand {
        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ListGroupsResponse groups =
                    client.call(GroupServiceGrpc.getListGroupsMethod(), ListGroupsRequest.getDefaultInstance());
            console.print(json ? Json.line(groups) : table(groups.getGroupsList()));
        }

        private static String table(List<GroupSummary> groups) {
            Table table = new Table("GROUP", "STATE", "MEMBERS", "PROTOCOL");
            groups.forEach(group -> table.row(
                    group.getGroup(),
                    stateName(group.getState()),
                    group.getMembers(),
                    group.getProtocol().isEmpty() ? UNKNOWN : group.getProtocol()));
            return table.toString();
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description = "Show a group's committed offset, lag and assigned member for each partition.")
    static final class Describe extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "GROUP", description = "Group id.")
        private String group;

        @Option(names = "--members", description = "Show the members and their assignments instead of the partitions.")
        private boolean members;

        @Option(names = "--json", description = "Print JSON with both partitions and members.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = DescribeGroupRequest.newBuilder().setGroup(group).build();
            DescribeGroupResponse found = client.call(GroupServiceGrpc.getDescribeGroupMethod(), request);
            console.print(
                    json ? Json.line(found) : summary(found) + (members ? memberTable(found) : partitionTable(found)));
        }

        private static String summary(DescribeGroupResponse group) {
            return group.getGroup() + ": " + stateName(group.getState()) + ", "
                    + Text.count(group.getMembersCount(), "member", "members")
                    + (group.getProtocol().isEmpty() ? "" : ", protocol " + group.getProtocol())
                    + (group.getAssignor().isEmpty() ? "" : ", assignor " + group.getAssignor())
                    + ", epoch " + group.getEpoch() + "\n";
        }

        private static Table partitionTable(DescribeGroupResponse group) {
            Table table = new Table("TOPIC", "PARTITION", "COMMITTED", "LATEST", "LAG", "MEMBER", "CLIENT", "HOST");
            Map<String, GroupMember> byId = new HashMap<>();
            group.getMembersList().forEach(member -> byId.put(member.getMemberId(), member));
            for (GroupPartition partition : group.getPartitionsList()) {
                GroupMember owner = byId.getOrDefault(partition.getMemberId(), GroupMember.getDefaultInstance());
                table.row(
                        partition.getTopic(),
                        partition.getPartition(),
                        partition.hasCommittedOffset() ? partition.getCommittedOffset() : UNKNOWN,
                        partition.hasLatestOffset() ? partition.getLatestOffset() : UNKNOWN,
                        partition.hasLag() ? partition.getLag() : UNKNOWN,
                        partition.hasMemberId() ? partition.getMemberId() : UNKNOWN,
                        orPlaceholder(owner.getClientId()),
                        orPlaceholder(owner.getClientHost()));
            }
            return table;
        }

        private static Table memberTable(DescribeGroupResponse group) {
            Table table = new Table("MEMBER", "INSTANCE", "RACK", "PARTITIONS", "REVOKING", "CLIENT", "HOST");
            for (GroupMember member : group.getMembersList()) {
                table.row(
                        member.getMemberId() + (member.getTemporarilyLeft() ? " (disconnected)" : ""),
                        orPlaceholder(member.getSubscription().getInstanceId()),
                        orPlaceholder(member.getSubscription().getRack()),
                        names(member.getAssignmentList()),
                        names(member.getRevokingList()),
                        orPlaceholder(member.getClientId()),
                        orPlaceholder(member.getClientHost()));
            }
            return table;
        }

        private static String names(List<TopicPartitions> topics) {
            return orPlaceholder(topics.stream()
                    .flatMap(topic ->
                            topic.getPartitionsList().stream().map(number -> Text.partition(topic.getTopic(), number)))
                    .collect(Collectors.joining(",")));
        }

        private static String orPlaceholder(String text) {
            return text.isEmpty() ? UNKNOWN : text;
        }
    }

    @Command(
            name = "reset-offsets",
            mixinStandardHelpOptions = true,
            description = "Reset the committed offsets of a group. The group must have no members.")
    static class ResetOffsets extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "GROUP", description = "Group id.")
        String group;

        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Option(
                names = "--to",
                required = true,
                paramLabel = "POSITION",
                description =
                        "New position: 'earliest', 'latest', an offset, or a time such as 2026-11-21T08:30:00Z, which selects the"
                                + " first record at or after it.")
        private String position;

        @Option(
                names = {"-t", "--topic"},
                paramLabel = "TOPIC[:PARTITION]",
                description = "Reset only this topic, or only one partition, for example orders:0. Can be repeated."
                        + " Default: all topics with committed offsets.")
        private List<String> topics = new ArrayList<>();

        @Option(
                names = "--dry-run",
                description = "Show the new offsets without committing them. A later run with 'latest' also skips the"
                        + " records that have arrived meanwhile. To keep them, give both runs the same time.")
        boolean dryRun;

        /** The parsed value of {@code --to}. */
        OffsetReset.Target target = OffsetReset.Target.End.EARLIEST;

        /** The values of {@code --topic} that name a whole topic. */
        private final List<String> wholeTopics = new ArrayList<>();

        /** The values of {@code --topic} that name one partition. */
        private final List<TopicPartition> partitions = new ArrayList<>();

        ResetOffsets(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            target = target();
            for (String text : topics) {
                if (text.contains(":")) {
                    partitions.add(parsePartition(text));
                } else {
                    wholeTopics.add(text);
                }
            }
        }

        @Override
        protected void run(MillraceClient client) {
            List<OffsetReset> resets = reset(client);
            if (resets.isEmpty()) {
                throw new CliException("group '" + group
                        + "' has no committed offsets; check the group id, or select topics with --topic");
            }
            Table table = new Table("TOPIC", "PARTITION", "BEFORE", "AFTER");
            for (OffsetReset reset : resets) {
                table.row(
                        reset.partition().topic(),
                        reset.partition().partition(),
                        reset.before().isPresent() ? reset.before().getAsLong() : UNKNOWN,
                        reset.after());
            }
            console.print(table.toString());
        }

        private List<OffsetReset> reset(MillraceClient client) {
            if (partitions.isEmpty()) {
                return resetTopics(client, wholeTopics);
            }
            List<TopicPartition> selected = new ArrayList<>(partitions);
            for (String topic : wholeTopics) {
                int count = client.partitions(topic);
                for (int partition = 0; partition < count; partition++) {
                    selected.add(new TopicPartition(topic, partition));
                }
            }
            return resetPartitions(client, selected);
        }

        List<OffsetReset> resetTopics(MillraceClient client, List<String> names) {
            return client.admin().resetOffsets(group, names, target, dryRun);
        }

        List<OffsetReset> resetPartitions(MillraceClient client, List<TopicPartition> selected) {
            return client.admin().resetPartitionOffsets(group, selected, target, dryRun);
        }

        private OffsetReset.Target target() {
            if (position.equalsIgnoreCase("earliest")) {
                return OffsetReset.Target.End.EARLIEST;
            } else if (position.equalsIgnoreCase("latest")) {
                return OffsetReset.Target.End.LATEST;
            } else if (position.matches("[0-9]{1,18}")) {
                return new OffsetReset.Target.Offset(Long.parseLong(position));
            }
            try {
                return new OffsetReset.Target.Time(Instant.parse(position));
            } catch (DateTimeException e) {
                throw usageError(
                        "invalid --to '" + position
                                + "': expected 'earliest', 'latest', an offset, or a time such as 2026-11-21T08:30:00Z",
                        e);
            }
        }
    }

    @Command(
            name = "delete",
            mixinStandardHelpOptions = true,
            description = "Delete consumer groups and their committed offsets. The groups must have no members.")
    static final class Delete extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(arity = "1..*", paramLabel = "GROUP", description = "Group ids.")
        private List<String> groups;

        @Option(names = "--if-exists", description = "Do not fail if a group does not exist.")
        private boolean ifExists;

        Delete(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            Deletion.deleteAll(
                    console, "group", groups, client.admin()::deleteGroup, ifExists ? ErrorCode.UNKNOWN_GROUP : null);
        }
    }

    private static String stateName(GroupState state) {
        return Text.withoutPrefix("GROUP_STATE_", state);
    }
}
