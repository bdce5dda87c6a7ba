package io.millrace.cli.mirror;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.RetriableException;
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
            "Records keep their offsets. The mirror runs until it is stopped, and a new run continues where the last one ended."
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
            description = "Copy the rest, compare counts and checksums, copy the final offsets, and "
                    + "exit. First stop the source's clients and the running mirror.")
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
        options.from = from;
        options.config = config;
        options.skipDeleted = skipDeleted;
        options.cutover = cutover;
        options.ignoreTimestamps = ignoreTimestamps;
    }

    @Override
    protected void run(MillraceClient client) {
        var schemas = options.registry == null ? null : new SchemaCopier(options.registry, client, options, timeout());
        boolean started = false;
        while (true) {
            try (SourceCluster source = new SourceCluster(options, timeout());
                    Mirror mirror = new Mirror(source, client, schemas, options, console, null)) {
                mirror.refresh();
                if (options.cutover) {
                    mirror.cutOver(timeout());
                    return;
                }
                started = true;
                mirror.follow();
            } catch (RuntimeException thrown) {
                RuntimeException e = unwrap(thrown);
                boolean retriable = e instanceof RetriableException
                        || (e instanceof MillraceException failure && failure.isRetriable());
                if (!started || !retriable) {
                    throw e instanceof KafkaException ? sourceFailure(from, e) : e;
                }
                console.warn(List.of(e.getMessage() + "; retrying"));
                pause("interrupted");
            }
        }
    }

    static RuntimeException unwrap(RuntimeException thrown) {
        return thrown instanceof CompletionException && thrown.getCause() instanceof RuntimeException cause
                ? cause
                : thrown;
    }

    static CliException sourceFailure(String address, RuntimeException e) {
        String cause = e.getCause() == null ? "" : " (" + e.getCause().getMessage() + ")";
        return new CliException("cannot read from " + address + ": " + e.getMessage() + cause);
    }
}
