package io.millrace.cli.mirror;

import io.millrace.client.admin.Admin;
import java.net.URI;
import java.nio.file.Path;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** The options of {@code millrace mirror}. */
final class MirrorOptions {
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
            names = "--skip-deleted",
            description = "Continue if the source has deleted records before they were copied.")
    boolean skipDeleted;

    @Option(
            names = "--cutover",
            description =
                    "Copy the rest, compare counts and checksums, copy the final offsets, and exit. First stop the source's clients and the running mirror.")
    boolean cutover;

    @Option(
            names = "--ignore-timestamps",
            description = "Omit timestamps from the checksums. Needed for records that have none in the source.")
    boolean ignoreTimestamps;

    @Option(
            names = "--acls",
            description = "Also copy the ACLs of the copied topics, and of all groups and transactional ids."
                    + " Rights to change a topic follow at the cutover.")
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
}
