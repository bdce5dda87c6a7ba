package io.millrace.cli.mirror;

import io.millrace.cli.support.ClientCommand;
import io.millrace.client.admin.Admin;
import java.net.URI;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of the mirror. The commands set those without an annotation. */
final class MirrorOptions {
    String from = "";

    @Nullable Path config;

    boolean skipDeleted;
    boolean cutover;
    boolean ignoreTimestamps;

    /** Whether a topic is identified by the lower half of its id, which is the id that a Millrace has for it. */
    boolean shortTopicIds;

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
            description = "Replicas of new topics. Default: that of the target cluster.")
    int replicationFactor = Admin.REPLICATION_FACTOR_DEFAULT;

    @Option(
            names = "--acls",
            description = "Also copy the ACLs of the copied topics, and of all groups and transactional ids."
                    + " For a migration, rights to change a topic follow at the cutover.")
    boolean acls;

    @Option(names = "--schema-registry", paramLabel = "URL", description = "Also copy this registry, with its ids.")
    @Nullable URI registry;

    @Option(
            names = "--registry-credentials",
            paramLabel = "FILE",
            description = "File with USER:PASSWORD for --schema-registry.")
    @Nullable Path registryCredentials;

    @Option(names = "--subjects", paramLabel = "REGEX", description = "Subjects to copy. Default: all.")
    Pattern subjects = Pattern.compile(".*");

    void validate(ClientCommand command) {
        URI url = registry;
        if (url != null && (url.getHost() == null || !url.toString().matches("https?://[^@?#]+"))) {
            throw command.usageError("--schema-registry must be http[s]://HOST[:PORT][/PATH];"
                    + " put a user and password in the file of --registry-credentials");
        }
    }
}
