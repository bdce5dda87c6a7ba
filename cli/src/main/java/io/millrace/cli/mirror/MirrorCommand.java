package io.millrace.cli.mirror;

import io.millrace.cli.support.CliException;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.client.MillraceClient;
import io.millrace.client.common.MillraceException;
import java.net.URI;
import java.util.List;
import java.util.concurrent.CompletionException;
import org.apache.kafka.common.KafkaException;
import org.apache.kafka.common.errors.RetriableException;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;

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
    @Mixin
    private final MirrorOptions options = new MirrorOptions();

    public MirrorCommand(Console console) {
        super(console);
    }

    @Override
    protected void validate() {
        URI url = options.registry;
        if (url != null && (url.getHost() == null || !url.toString().matches("https?://[^@?#]+"))) {
            throw usageError("--schema-registry must be http[s]://HOST[:PORT][/PATH];"
                    + " put a user and password in the file of --registry-credentials");
        }
    }

    @Override
    protected void run(MillraceClient client) {
        var schemas = options.registry == null ? null : new SchemaCopier(options.registry, client, options, timeout());
        boolean started = false;
        while (true) {
            try (SourceCluster source = new SourceCluster(options, timeout());
                    Mirror mirror = new Mirror(source, client, schemas, options, console)) {
                mirror.refresh();
                if (options.cutover) {
                    mirror.cutOver(timeout());
                    return;
                }
                started = true;
                mirror.follow();
            } catch (RuntimeException thrown) {
                RuntimeException e =
                        thrown instanceof CompletionException && thrown.getCause() instanceof RuntimeException cause
                                ? cause
                                : thrown;
                boolean retriable = e instanceof RetriableException
                        || (e instanceof MillraceException failure && failure.isRetriable());
                if (!started || !retriable) {
                    throw e instanceof KafkaException ? sourceFailure(e) : e;
                }
                console.warn(List.of(e.getMessage() + "; retrying"));
                pause("interrupted");
            }
        }
    }

    private CliException sourceFailure(RuntimeException e) {
        String cause = e.getCause() == null ? "" : " (" + e.getCause().getMessage() + ")";
        return new CliException("cannot read from " + options.from + ": " + e.getMessage() + cause);
    }
}
