package io.millrace.cli;

import java.util.List;
import java.util.Map;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.Column.Overflow;
import picocli.CommandLine.Help.TextTable;
import picocli.CommandLine.IHelpSectionRenderer;

/** The section of {@code millrace --help} that lists the commands under headings, with the everyday ones first. */
final class GroupedCommandList implements IHelpSectionRenderer {
    private static final int INDENT = 2;

    private record Group(String heading, List<String> commands) {}

    private static final List<Group> GROUPS = List.of(
            new Group("Everyday commands", List.of("quickstart", "topic", "produce", "consume", "group", "queue")),
            new Group("Messages and schemas", List.of("message", "dlq", "scheduled", "route", "transaction", "schema")),
            new Group("Cluster administration", List.of("cluster", "broker", "quota")),
            new Group("Security", List.of("security", "user", "acl", "whoami")),
            new Group("Backup, migration and recovery", List.of("backup", "mirror", "standby", "log", "recover")),
            new Group("Testing", List.of("demo", "bench", "simulate")),
            new Group("Setup", List.of("context", "completion", "class-archives", "version", "help")));

    @Override
    public String render(Help help) {
        Map<String, Help> commands = help.subcommands();
        int nameWidth = INDENT
                + commands.keySet().stream().mapToInt(String::length).max().orElse(0);
        int descriptionWidth = help.commandSpec().usageMessage().width() - nameWidth;
        StringBuilder text = new StringBuilder();
        for (Group group : GROUPS) {
            TextTable table = TextTable.forColumns(
                    help.colorScheme(),
                    new Column(nameWidth, INDENT, Overflow.SPAN),
                    new Column(descriptionWidth, INDENT, Overflow.WRAP));
            for (String name : group.commands()) {
                Help command = commands.get(name);
                if (command != null) { // The CLI loads only the command that it runs, if it can.
                    table.addRowValues(
                            name, command.commandSpec().usageMessage().description()[0]);
                }
            }
            text.append(help.createHeading("%n%s:%n", group.heading())).append(table);
        }
        return text.toString();
    }
}
