package io.millrace.cli.mirror;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.copy.SourceOptions;
import io.millrace.copy.mirror.Mirror;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** The {@code millrace mirror} command. Once it has started, it survives outages of both clusters. */
@Command(
        name = "mirror",
        mixinStandardHelpOptions = true,
        description = {
            "Copy topics, settings and group offsets from Kafka or Millrace.",
            "",
            "Records keep their offsets. The mirror runs until it is stopped, and a new run continues where"
                    + " the last one ended."
        })
public final class MirrorCommand extends ClientCommand {
    @Option(
            names = "--from",
            required = true,
            paramLabel = "HOST:PORT[,...]",
            description = "Brokers of the source, a Kafka or Millrace cluster.")
    String from = "";

    @Option(
            names = "--from-config",
            paramLabel = "FILE",
            description = "Kafka client properties for the source, such as TLS and SASL.")
    @Nullable Path config;

    @Option(
            names = "--skip-deleted",
            description = "Continue if the source has deleted records before they were copied.")
    boolean skipDeleted;

    @Option(
            names = "--cutover",
            description = "Finish the migration: copy the remaining records, compare counts and checksums, copy"
                    + " the final offsets, and exit. First stop the source's clients and the running mirror.")
    boolean cutover;

    @Option(
            names = "--ignore-timestamps",
            description = "Omit timestamps from the checksums. Needed for records that have none in the source.")
    boolean ignoreTimestamps;

    @Mixin
    private final MirrorOptions options = new MirrorOptions();

    public MirrorCommand(Console console) {
        super(console);
    }

    @Override
    protected void validate() {
        options.validate(this);
    }

    @Override
    protected void run(MillraceClient client) {
        SourceOptions source = options.forSource(from, config, timeout());
        source.explainFailures(() -> {
            try (Mirror mirror = new Mirror(source, skipDeleted, client, console)) {
                if (cutover) {
                    mirror.cutOver(!ignoreTimestamps);
                } else {
                    mirror.follow();
                }
            }
        });
    }
}
