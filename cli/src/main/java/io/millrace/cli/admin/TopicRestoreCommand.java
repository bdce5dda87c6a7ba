package io.millrace.cli.admin;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Table;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.RestoredTopic;
import io.millrace.client.admin.TopicDescription;
import io.millrace.client.admin.TopicRestore;
import java.util.LinkedHashMap;
import java.util.Map;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The command {@code millrace topic restore}. */
@Command(
        name = "restore",
        mixinStandardHelpOptions = true,
        description = "Attach a tiered topic of another cluster at its original offsets, without copying its records.")
final class TopicRestoreCommand extends ClientCommand {
    @Parameters(
            arity = "0..1",
            paramLabel = "TOPIC",
            description = "The topic's name in the store. Optional if there is only one topic below the URL.")
    private String topic = "";

    @Option(
            names = "--from",
            paramLabel = "URL",
            required = true,
            description = "The brokers' remote-storage.url, or the directory of a cluster or a topic in it.")
    private String from = "";

    @Option(names = "--as", paramLabel = "NAME", description = "Name of the new topic. Default: the original name.")
    private String name = "";

    @Option(
            names = {"-r", "--replication-factor"},
            paramLabel = "N",
            description = "Number of replicas per partition. Default: 3, or the number of brokers if there are fewer.")
    private int replicationFactor = Admin.REPLICATION_FACTOR_DEFAULT;

    @Option(
            names = {"-s", "--config"},
            paramLabel = "NAME=VALUE",
            description = "Replace a setting of the original topic. Can be repeated.")
    private Map<String, String> settings = new LinkedHashMap<>();

    TopicRestoreCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        RestoredTopic restored =
                client.admin().restoreTopic(new TopicRestore(from, topic, name, replicationFactor, settings));
        TopicDescription created = TopicCommands.awaitLeaders(this, client, restored.topic());
        Table table = new Table("PARTITION", "EARLIEST", "LATEST");
        for (int number = 0; number < restored.partitions().size(); number++) {
            RestoredTopic.Offsets offsets = restored.partitions().get(number);
            table.row(number, offsets.startOffset(), offsets.endOffset());
        }
        console.print("restored " + created.name() + " from " + restored.sourceUrl() + "\n" + table);
        console.warn(restored.warnings());
        console.warn(created.warnings());
    }
}
