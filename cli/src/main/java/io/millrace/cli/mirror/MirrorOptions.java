package io.millrace.cli.mirror;

import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Secrets;
import io.millrace.client.admin.Admin;
import io.millrace.copy.SourceOptions;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options that select what a mirror or a standby copies from a Kafka. */
public final class MirrorOptions {

    @Option(
            names = "--topics",
            paramLabel = "REGEX",
            description = "Topics to copy. Default: all except internal ones.")
    Pattern topics = Pattern.compile(".*");

    @Option(
            names = "--groups",
            paramLabel = "REGEX",
            description = "Consumer groups whose offsets to copy. Default: all.")
    Pattern groups = Pattern.compile(".*");

    @Option(
            names = "--replication-factor",
            paramLabel = "N",
            description = "Replication factor of the topics that are created in the target cluster. Default: the"
                    + " target cluster's default, not the source topic's value.")
    int replicationFactor = Admin.REPLICATION_FACTOR_DEFAULT;

    @Option(
            names = "--acls",
            description = "Also copy the ACLs of the copied topics, and of all groups and transactional ids. In"
                    + " a migration, the copied ACLs of a topic allow only reading and describing until the"
                    + " cutover.")
    boolean acls;

    @Option(
            names = "--schema-registry",
            paramLabel = "URL",
            description = "Also copy the schemas of this schema registry. They keep their ids.")
    @Nullable URI registry;

    @Option(
            names = "--registry-credentials",
            paramLabel = "FILE",
            description = "File with USER:PASSWORD for --schema-registry.")
    @Nullable Path registryCredentials;

    @Option(names = "--subjects", paramLabel = "REGEX", description = "Subjects to copy. Default: all.")
    Pattern subjects = Pattern.compile(".*");

    public SourceOptions forSource(String address, @Nullable Path config, Duration timeout) {
        String credentials = registryCredentials == null ? null : Secrets.read("credentials", registryCredentials);
        return new SourceOptions(
                address, config, timeout, topics, groups, replicationFactor, acls, registry, credentials, subjects);
    }

    public void validate(ClientCommand command) {
        URI url = registry;
        if (url != null && (url.getHost() == null || !url.toString().matches("https?://[^@?#]+"))) {
            throw command.usageError("--schema-registry must be http[s]://HOST[:PORT][/PATH];"
                    + " put a user and password in the file of --registry-credentials");
        }
    }
}
