package io.millrace.cli.standby;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.copy.replay.Replay;
import java.nio.file.Path;
import java.util.regex.Pattern;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** The {@code millrace standby replay} command.  */
@Command(
        name = "replay",
        mixinStandardHelpOptions = true,
        description = {
            "Recover the records that a failover lost: write the file that 'standby failback'"
                    + " exported to the current primary.",
            "",
            "Only what the primary lacks is written, so the command can be repeated. Records keep their"
                    + " partitions, order and timestamps, with new offsets."
        })
public final class ReplayCommand extends ClientCommand {

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Parameters(paramLabel = "FILE", description = "The file that 'standby failback --export' has written.")
    private Path file;

    @Option(names = "--topics", paramLabel = "REGEX", description = "Replay only these topics. Default: all.")
    private Pattern topics = Pattern.compile(".*");

    @Option(names = "--skip-schemas", description = "Do not register the schemas of the file.")
    private boolean skipSchemas;

    @Option(names = "--dry-run", description = "Check the file and the topics, and change nothing.")
    private boolean dryRun;

    @Option(
            names = "--all",
            description = "Also replay the output of exactly-once applications and routes, dead letters, outdated"
                    + " values of compacted topics, and parts of transactions.")
    private boolean all;

    public ReplayCommand(Console console) {
        super(console);
    }

    @Override
    protected void run(MillraceClient client) {
        new Replay(client, new Replay.Options(topics, skipSchemas, all, dryRun, timeout()), console)
                .run(sink -> ExportFormat.read(file, sink));
    }
}
