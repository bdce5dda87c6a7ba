package io.millrace.cli.admin;

import io.millrace.cli.records.TrimCommand;
import io.millrace.cli.security.PrincipalConverter;
import io.millrace.cli.support.ClientCommand;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Json;
import io.millrace.cli.support.Table;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.ByteSize;
import io.millrace.protocol.TopicName;
import io.millrace.protocol.security.Principal;
import io.millrace.protocol.text.TerminalText;
import io.millrace.protocol.v1.AdminServiceGrpc;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.AlterTopicResponse;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.CreateTopicResponse;
import io.millrace.protocol.v1.DescribeTopicRequest;
import io.millrace.protocol.v1.DescribeTopicResponse;
import io.millrace.protocol.v1.HoldingReader;
import io.millrace.protocol.v1.ListTopicsRequest;
import io.millrace.protocol.v1.ListTopicsResponse;
import io.millrace.protocol.v1.Partition;
import io.millrace.protocol.v1.PartitionReplicas;
import io.millrace.protocol.v1.PartitionState;
import io.millrace.protocol.v1.RemoteLogState;
import io.millrace.protocol.v1.Topic;
import io.millrace.protocol.v1.TransferLeaderRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.NavigableMap;
import java.util.Objects;
import java.util.TreeMap;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Parameters;
import picocli.CommandLine.Spec;

/** The {@code millrace topic} commands. */
@Command(
        name = "topic",
        mixinStandardHelpOptions = true,
        synopsisSubcommandLabel = "COMMAND",
        description = "Create, list, describe, alter, reassign, trim, restore and delete topics.")
public final class TopicCommands implements Runnable {
    /** The table placeholder for an unknown value. */
    private static final String UNKNOWN = "-";

    /** The partition count or replication factor that selects the cluster's default. */
    private static final int USE_DEFAULT = -1;

    /** Most topics have all their leaders within this time. After it, the command starts reporting progress. */
    private static final int LEADER_WAIT_MILLIS = 2_000;

    /** A test checks the names against those that the controller accepts. */
    private static final String SETTINGS_HELP = """

            SETTING                          DEFAULT   MEANING
            cleanup.policy                   delete    delete, compact, or compact,delete
            retention.ms                     broker's  Age limit of records; -1 is none
            retention.bytes                  broker's  Size limit per replica; -1 is none
            retention.share.groups           none      Delete what all these share groups
                                                       have finished. The broker's two
                                                       limits above then do not apply
            segment.bytes                    broker's  Size limit of a segment
            segment.ms                       7 days    Age limit of the active segment
            delete.retention.ms              1 day     How long tombstones are kept
            min.compaction.lag.ms            0         Minimum age for compaction
            max.compaction.lag.ms            none      Age that forces a compaction
            min.cleanable.dirty.ratio        0.5       Uncompacted share of the log that
                                                       starts a compaction
            flush.policy                     commit*   When to fsync: commit, interval, os
            flush.interval.ms                1000*     Time between fsyncs, if
                                                       flush.policy is interval
            min.insync.replicas              1         In-sync replicas needed for writes
            max.message.bytes                broker's  Maximum record or Kafka batch size
            max.decompressed.message.bytes   none      Maximum uncompressed record size
            message.timestamp.type                     CreateTime (default), LogAppendTime
            message.timestamp.after.max.ms   3600000   How far ahead a timestamp may be
            message.timestamp.before.max.ms  none      How far behind a timestamp may be
            message.timestamp.difference.max.ms        Default of the two limits above
            compression.types                all       Allowed codecs, comma-separated:
                                                       none, gzip, snappy, lz4, zstd
            compression.type                 producer* Codec that the broker applies
            compression.threshold.bytes      1024*     Minimum batch size for that codec
            deduplication.window.ms          off*      Skip a record whose key and value
                                                       were written within this time
            deduplication.window.records     off*      The window is full at this many
            deduplication.header                       Compare only this header, such as
                                                       ce_id. Turns deduplication on
            key.schema.validation            none      Check keys: none, id, payload
            value.schema.validation          none      Check values: none, id, payload
            schema.validation.subjects       topic     Accept schemas of the topic's own
                                                       subjects (topic) or of all (any)
            remote.storage.enable            false     Upload records to the object store
            local.retention.ms               total     Local age limit of uploaded records
            local.retention.bytes            total     Local size limit per replica
            remote.upload.interval.ms        300000    Maximum time before new records
                                                       are uploaded
            remote.log.copy.disable          false     Pause uploads
            remote.restore.source                      Set only by 'topic restore'
            errors.deadletterqueue.group.enable        Accept dead letters of share groups
            sqs.delay.seconds                          SQS: the delay of messages
            sqs.receive.wait.seconds                   SQS: the wait of a receive
            sqs.max.message.bytes                      SQS: the size limit of a message
            sqs.content.deduplication                  SQS: identify FIFO messages by body
            sqs.tags                                   SQS: the tags, as KEY=VALUE,...
            sqs.created.seconds                        SQS: the time of creation
            sqs.modified.seconds                       SQS: the time of the last change
            sqs.deduplication.scope                    SQS: queue or messageGroup
            sqs.fifo.throughput.limit                  SQS: the reported FIFO limit
            sqs.dead.letter.arn                        SQS: the ARN in the RedrivePolicy
            sqs.redrive.permission                     SQS: allowAll, denyAll or byQueue
            sqs.redrive.sources                        SQS: the ARNs that byQueue allows
            sqs.managed.encryption                     SQS: report managed encryption
            sqs.kms.key                                SQS: the reported KMS key
            sqs.kms.reuse.seconds                      SQS: the reported key reuse period
            * The broker configuration can change this default for new topics.
            'total' means the value of retention.ms or retention.bytes.
            Kafka's other settings are accepted only if they are harmless to ignore.""";

    @SuppressWarnings("NullAway.Init") // Set by picocli.
    @Spec
    private CommandSpec spec;

    public static CommandLine commandLine(Console console) {
        return new CommandLine(new TopicCommands())
                .addSubcommand(new Create(console))
                .addSubcommand(new ListAll(console))
                .addSubcommand(new Describe(console))
                .addSubcommand(new Alter(console))
                .addSubcommand(new TransferLeader(console))
                .addSubcommand(new ReassignCommand(console))
                .addSubcommand(new TrimCommand(console))
                .addSubcommand(new TopicRestoreCommand(console))
                .addSubcommand(new Delete(console));
    }

    @Override
    public void run() {
        throw new ParameterException(
                spec.commandLine(),
                "missing command: create, list, describe, alter, reassign, transfer-leader, trim, restore or delete");
    }

    @Command(
            name = "create",
            mixinStandardHelpOptions = true,
            description = "Create one or more topics with the same options.",
            footer = SETTINGS_HELP)
    static final class Create extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(
                arity = "1..*",
                paramLabel = "TOPIC",
                description =
                        "Topic names, each with 1 to " + TopicName.LENGTH_MAX + " characters from a-z A-Z 0-9 . _ -")
        private List<String> topics;

        @Option(
                names = {"-p", "--partitions"},
                paramLabel = "N",
                description = "Number of partitions. Records are ordered within a partition."
                        + " Default (also -1): the number given with --assign, or the broker's default-partitions.")
        private @Nullable Integer partitions;

        @Option(
                names = {"-r", "--replication-factor"},
                paramLabel = "N",
                description = "Number of replicas per partition. Writes need a majority, so 3 replicas tolerate one"
                        + " broker failure, and 2 tolerate none. Default (also -1): 3, or the number of brokers"
                        + " if there are fewer.")
        private @Nullable Integer replicationFactor;

        @Option(names = "--assign", paramLabel = "PARTITION=BROKERS", description = ReplicaAssignmentParser.DESCRIPTION)
        private List<String> assign = List.of();

        @Option(
                names = {"-s", "--config"},
                paramLabel = "NAME=VALUE",
                description = "Set a topic setting. Can be repeated. The settings are listed below.")
        private Map<String, String> settings = new LinkedHashMap<>();

        @Option(
                names = "--owner",
                paramLabel = "User:NAME",
                converter = PrincipalConverter.class,
                description = "The user whose storage quota and fair shares the topic counts towards. Needs ALTER on"
                        + " the cluster. Default: you, unless you are a super user.")
        private @Nullable Principal owner;

        @Option(names = "--if-not-exists", description = "Do not fail if a topic already exists; leave it unchanged.")
        private boolean ifNotExists;

        @Option(names = "--json", description = "Print each topic as one line of JSON.")
        private boolean json;

        Create(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (replicationFactor != null && replicationFactor < 1 && replicationFactor != USE_DEFAULT) {
                throw usageError("--replication-factor is " + replicationFactor
                        + ", but must be at least 1, or -1 for the default");
            }
            if (!assign.isEmpty() && parseAssignment(this, assign).firstKey() != 0) {
                throw usageError("--assign must start with partition 0");
            }
        }

        @Override
        protected void run(MillraceClient client) {
            for (int i = 0; i < topics.size(); i++) {
                try {
                    create(client, topics.get(i));
                } catch (MillraceException e) {
                    if (topics.size() > 1) {
                        List<String> skipped = topics.subList(i + 1, topics.size());
                        console.err()
                                .println("millrace: stopped at '" + topics.get(i) + "'"
                                        + (skipped.isEmpty() ? "" : ", and skipped " + String.join(", ", skipped)));
                    }
                    throw e;
                }
            }
        }

        private void create(MillraceClient client, String topic) {
            List<PartitionReplicas> assignment = toReplicas(parseAssignment(this, assign));
            var request = CreateTopicRequest.newBuilder()
                    .setName(topic)
                    .setPartitions(
                            partitions != null ? partitions : assignment.isEmpty() ? USE_DEFAULT : assignment.size())
                    .setReplicationFactor(
                            replicationFactor == null ? Admin.REPLICATION_FACTOR_DEFAULT : replicationFactor)
                    .addAllAssignment(assignment)
                    .putAllSettings(settings)
                    .setOwner(Objects.toString(owner, ""))
                    .setLeaderWaitMillis(LEADER_WAIT_MILLIS)
                    .build();
            try {
                Topic created = awaitLeaders(
                        this,
                        client,
                        client.call(AdminServiceGrpc.getCreateTopicMethod(), request)
                                .getTopic());
                console.report(
                        json
                                ? toJson(created)
                                : "created " + topic + ": "
                                        + Text.count(created.getPartitionsCount(), "partition", "partitions")
                                        + ", replication factor " + created.getReplicationFactor() + "\n");
                console.warn(created.getWarningsList());
            } catch (MillraceException e) {
                if (!ifNotExists || e.errorCode() != ErrorCode.TOPIC_ALREADY_EXISTS) {
                    throw e;
                }
                console.err().println("millrace: " + topic + " already exists");
                if (json) {
                    // A broker that lags may not have the topic yet.
                    var lookup = DescribeTopicRequest.newBuilder()
                            .setName(topic)
                            .setLinearizable(true)
                            .build();
                    console.report(toJson(client.call(AdminServiceGrpc.getDescribeTopicMethod(), lookup)
                            .getTopic()));
                }
            }
        }

        private static String toJson(Topic topic) {
            return Json.line(CreateTopicResponse.newBuilder().setTopic(topic).build());
        }
    }

    @Command(
            name = "list",
            mixinStandardHelpOptions = true,
            description = {
                "List all topics.",
                "",
                "On a terminal, print a table with each topic's partitions, replicas and size. In a pipe or a file,"
                        + " print only the names. SIZE is the disk space of one replica of each partition,"
                        + " or - if it is unknown."
            })
    static final class ListAll extends ClientCommand {
        /** Each size takes a request, so thousands of topics or an unresponsive leader could take minutes. */
        private static final Duration SIZES_TIMEOUT = Duration.ofSeconds(5);

        @Option(names = "--internal", description = "Include internal topics.")
        private boolean internal;

        @Option(names = "--json", description = "Print JSON, including the partitions of each topic.")
        private boolean json;

        ListAll(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            ListTopicsResponse listed = list(client, internal);
            List<Topic> topics = listed.getTopicsList().stream()
                    .sorted(Comparator.comparing(Topic::getName))
                    .toList();
            if (json) {
                console.print(Json.line(listed));
            } else if (console.outIsTerminal()) {
                printTable(client, topics);
            } else {
                console.print(
                        topics.stream().map(topic -> topic.getName() + "\n").collect(Collectors.joining()));
            }
        }

        private void printTable(MillraceClient client, List<Topic> topics) {
            Table table = new Table("TOPIC", "PARTITIONS", "REPLICAS", "SIZE");
            long startNanos = System.nanoTime();
            boolean timedOut = false;
            for (Topic topic : topics) {
                timedOut = System.nanoTime() - startNanos > SIZES_TIMEOUT.toNanos();
                table.row(
                        topic.getName(),
                        topic.getPartitionsCount(),
                        Describe.replicationFactor(topic),
                        timedOut ? UNKNOWN : size(client, topic.getName()));
            }
            console.print(table.toString());
            if (timedOut) {
                console.warn(List.of("stopped reading sizes after " + SIZES_TIMEOUT.toSeconds()
                        + " s; use 'millrace topic describe TOPIC' for the others"));
            }
        }

        /** Adds up the sizes that the leaders report. A passive partition reports its size without waking. */
        private static String size(MillraceClient client, String topic) {
            try {
                List<PartitionState> partitions = describe(client, topic).getPartitionsList();
                if (!partitions.stream().allMatch(PartitionState::hasSizeBytes)) {
                    return UNKNOWN;
                }
                long localBytes = partitions.stream()
                        .mapToLong(PartitionState::getSizeBytes)
                        .sum();
                long remoteBytes = partitions.stream()
                        .mapToLong(partition -> partition.getRemote().getSizeBytes())
                        .sum();
                return ByteSize.format(localBytes)
                        + (remoteBytes > 0 ? " (" + ByteSize.format(remoteBytes) + " tiered)" : "");
            } catch (MillraceException e) {
                return UNKNOWN; // For example, the topic was deleted after it was listed.
            }
        }
    }

    @Command(
            name = "describe",
            mixinStandardHelpOptions = true,
            description =
                    "Show a topic's settings, and each partition's leader, replicas, in-sync replicas, offsets and size.")
    static final class Describe extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "TOPIC", description = "Topic name.")
        private String topic;

        @Option(names = "--json", description = "Print JSON instead of a table.")
        private boolean json;

        Describe(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            DescribeTopicResponse found = client.call(
                    AdminServiceGrpc.getDescribeTopicMethod(),
                    DescribeTopicRequest.newBuilder()
                            .setName(topic)
                            .setIncludeReaders(true)
                            .build());
            console.print(json ? Json.line(found) : table(found));
            console.warn(warnings(found));
        }

        private static String table(DescribeTopicResponse described) {
            Topic topic = described.getTopic();
            Table table =
                    new Table("PARTITION", "LEADER", "TERM", "REPLICAS", "IN SYNC", "EARLIEST", "LATEST", "BYTES");
            for (PartitionState state : described.getPartitionsList()) {
                Partition partition = topic.getPartitions(state.getPartition());
                table.row(
                        partition.getPartition(),
                        partition.hasLeader() ? partition.getLeader() : UNKNOWN,
                        partition.getLeaderTerm(),
                        ids(partition.getReplicasList()),
                        ids(state.getInSyncReplicasList()),
                        state.hasLogStartOffset() ? state.getLogStartOffset() : UNKNOWN,
                        state.hasHighWatermark() ? state.getHighWatermark() : UNKNOWN,
                        state.hasSizeBytes() ? state.getSizeBytes() : UNKNOWN);
            }
            String settings = formatSettings(topic);
            String url = described.getRemoteUrl();
            return topic.getName() + " (id " + topic.getId() + ", uuid " + topic.getUuid() + "), replication factor "
                    + replicationFactor(topic) + formatOwner(topic) + "\n"
                    + (settings.isEmpty() ? "" : settings + "\n")
                    + table
                    + readerTable(described.getPartitionsList())
                    + (url.isEmpty() ? "" : "\nTiered to " + url + "\n" + remoteTable(described.getPartitionsList()));
        }

        private static String readerTable(List<PartitionState> partitions) {
            List<PartitionState> held =
                    partitions.stream().filter(PartitionState::hasHeldBy).toList();
            Table table = new Table("PARTITION", "KEPT FROM", "RECORDS", "KEPT FOR");
            for (PartitionState partition : held) {
                HoldingReader reader = partition.getHeldBy();
                String kind = switch (reader.getKind()) {
                    case CONSUMER_GROUP -> "consumer group";
                    case SHARE_GROUP -> "share group";
                    case ROUTE -> "route";
                    case SKIPPED_BY_SHARE_GROUP -> "jobs skipped by share group";
                    case KIND_UNSPECIFIED, UNRECOGNIZED -> "reader";
                };
                table.row(
                        partition.getPartition(),
                        reader.getOffset(),
                        partition.getHighWatermark() - reader.getOffset(),
                        kind + " " + (reader.getName().isEmpty() ? "(hidden)" : reader.getName()));
            }
            return held.isEmpty() ? "" : "\n" + table;
        }

        private static Table remoteTable(List<PartitionState> partitions) {
            Table table = new Table(
                    "PARTITION",
                    "LOCAL FROM",
                    "UPLOADED TO",
                    "LOCAL BYTES",
                    "REMOTE BYTES",
                    "PENDING BYTES",
                    "UPLOAD LAG",
                    "NOT COPIED");
            for (PartitionState partition : partitions) {
                if (partition.hasRemote()) {
                    RemoteLogState remote = partition.getRemote();
                    table.row(
                            partition.getPartition(),
                            remote.getLocalStartOffset(),
                            remote.getUploadedEndOffset(),
                            partition.hasSizeBytes() ? partition.getSizeBytes() : UNKNOWN,
                            remote.getSizeBytes(),
                            remote.getPendingBytes(),
                            remote.getUploadLagMillis() / 1_000 + " s",
                            remote.getUncopiedOffsets());
                }
            }
            return table;
        }

        /** Returns {@code 3}, or {@code 2 to 3} if the partitions differ. */
        private static String replicationFactor(Topic topic) {
            int min = topic.getReplicationFactor();
            int max = topic.getPartitionsList().stream()
                    .mapToInt(Partition::getReplicasCount)
                    .max()
                    .orElse(min);
            return max > min ? min + " to " + max : Integer.toString(min);
        }

        private static String ids(List<Integer> ids) {
            return ids.isEmpty() ? UNKNOWN : ids.stream().map(String::valueOf).collect(Collectors.joining(","));
        }
    }

    @Command(
            name = "alter",
            mixinStandardHelpOptions = true,
            description = "Change a topic's settings or owner, or add partitions. No restart is needed.",
            footer = SETTINGS_HELP)
    static final class Alter extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "TOPIC", description = "Topic name.")
        private String topic;

        @Option(
                names = {"-s", "--config"},
                paramLabel = "NAME=VALUE",
                description = "Change a topic setting. Can be repeated. The settings are listed below.")
        private Map<String, String> settings = new LinkedHashMap<>();

        @Option(
                names = "--reset",
                paramLabel = "NAME",
                description = "Reset a topic setting to its default. Can be repeated.")
        private List<String> reset = List.of();

        @Option(
                names = {"-p", "--partitions"},
                paramLabel = "N",
                description =
                        "New total number of partitions; it cannot decrease. Adding partitions can change the partition of a key.")
        private @Nullable Integer partitions;

        @Option(names = "--assign", paramLabel = "PARTITION=BROKERS", description = ReplicaAssignmentParser.DESCRIPTION)
        private List<String> assign = List.of();

        @Option(
                names = "--owner",
                paramLabel = "User:NAME",
                converter = PrincipalConverter.class,
                description = "The user whose storage quota and fair shares the topic counts towards. Needs ALTER on"
                        + " the cluster.")
        private @Nullable Principal owner;

        @Option(names = "--json", description = "Print the topic as JSON.")
        private boolean json;

        Alter(Console console) {
            super(console);
        }

        @Override
        protected void validate() {
            if (partitions != null && partitions < 1) {
                throw usageError("--partitions is " + partitions + ", but must be at least 1");
            }
            if (settings.isEmpty()
                    && reset.isEmpty()
                    && partitions == null
                    && owner == null
                    && parseAssignment(this, assign).isEmpty()) {
                throw usageError("nothing to change: use --config, --reset, --partitions, --assign or --owner");
            }
        }

        @Override
        protected void run(MillraceClient client) {
            NavigableMap<Integer, List<Integer>> assignment = parseAssignment(this, assign);
            int assignedCount = assignment.isEmpty() ? 0 : assignment.lastKey() + 1;
            var request = AlterTopicRequest.newBuilder()
                    .setName(topic)
                    .putAllSettings(settings)
                    .addAllResetSettings(reset)
                    .setPartitions(partitions == null ? assignedCount : partitions)
                    .addAllAssignment(toReplicas(assignment))
                    .setOwner(Objects.toString(owner, ""))
                    .setLeaderWaitMillis(LEADER_WAIT_MILLIS)
                    .build();
            Topic altered = awaitLeaders(
                    this,
                    client,
                    client.call(AdminServiceGrpc.getAlterTopicMethod(), request).getTopic());
            console.print(
                    json
                            ? Json.line(AlterTopicResponse.newBuilder()
                                    .setTopic(altered)
                                    .build())
                            : "altered " + topic + ": "
                                    + Text.count(altered.getPartitionsCount(), "partition", "partitions") + ", "
                                    + formatSettings(altered) + formatOwner(altered) + "\n");
            console.warn(altered.getWarningsList());
        }
    }

    @Command(
            name = "transfer-leader",
            mixinStandardHelpOptions = true,
            description = "Transfer the leadership of a partition to another of its replicas.")
    static final class TransferLeader extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(paramLabel = "TOPIC", description = "Topic name.")
        private String topic;

        @Option(
                names = {"-p", "--partition"},
                paramLabel = "N",
                required = true,
                description = "Partition number.")
        private int partition;

        @Option(
                names = "--to",
                paramLabel = "BROKER",
                required = true,
                description = "Id of the broker that becomes the leader.")
        private int broker;

        TransferLeader(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            var request = TransferLeaderRequest.newBuilder()
                    .setTopic(topic)
                    .setPartition(partition)
                    .setBrokerId(broker)
                    .build();
            client.call(AdminServiceGrpc.getTransferLeaderMethod(), request);
            console.print(topic + "-" + partition + " is led by broker " + broker + "\n");
        }
    }

    @Command(
            name = "delete",
            mixinStandardHelpOptions = true,
            description = "Delete topics and all their records. This cannot be undone.")
    static final class Delete extends ClientCommand {
        @SuppressWarnings("NullAway.Init") // Set by picocli.
        @Parameters(arity = "1..*", paramLabel = "TOPIC", description = "Topic names.")
        private List<String> topics;

        @Option(names = "--if-exists", description = "Do not fail if a topic does not exist.")
        private boolean ifExists;

        Delete(Console console) {
            super(console);
        }

        @Override
        protected void run(MillraceClient client) {
            Deletion.deleteAll(
                    console, "topic", topics, client.admin()::deleteTopic, ifExists ? ErrorCode.UNKNOWN_TOPIC : null);
        }
    }

    /**
     * Waits until all partitions have a leader or the elections stall, and reports progress. A stall does not undo the
     * change to the topic.
     */
    static Topic awaitLeaders(ClientCommand command, MillraceClient client, Topic topic) {
        LeaderProgress progress = new LeaderProgress(command.timeout().toNanos(), System.nanoTime());
        Topic current = topic;
        while (true) {
            int all = current.getPartitionsCount();
            int withLeader = (int) current.getPartitionsList().stream()
                    .filter(Partition::hasLeader)
                    .count();
            progress.update(withLeader, all, System.nanoTime())
                    .ifPresent(line -> command.console.err().println("millrace: " + line));
            if (withLeader == all) {
                return current;
            }
            if (progress.isStuck(System.nanoTime())) {
                command.console
                        .err()
                        .println(
                                "millrace: timed out waiting for the remaining leaders; see 'millrace cluster status'");
                return current;
            }
            ClientCommand.pause("interrupted; the topic exists, and its leader elections continue in the background");
            current = list(client, false).getTopicsList().stream()
                    .filter(candidate -> candidate.getId() == topic.getId())
                    .findFirst()
                    .orElse(current);
        }
    }

    /** Parses the {@code --assign} options into broker ids by partition. */
    private static NavigableMap<Integer, List<Integer>> parseAssignment(ClientCommand command, List<String> values) {
        try {
            return ReplicaAssignmentParser.parse(values);
        } catch (IllegalArgumentException e) {
            throw command.usageError(String.valueOf(e.getMessage()), e);
        }
    }

    private static List<PartitionReplicas> toReplicas(NavigableMap<Integer, List<Integer>> assignment) {
        return assignment.values().stream()
                .map(brokers ->
                        PartitionReplicas.newBuilder().addAllBrokers(brokers).build())
                .toList();
    }

    private static ListTopicsResponse list(MillraceClient client, boolean includeInternal) {
        var request = ListTopicsRequest.newBuilder()
                .setIncludeInternal(includeInternal)
                .build();
        return client.call(AdminServiceGrpc.getListTopicsMethod(), request);
    }

    private static DescribeTopicResponse describe(MillraceClient client, String topic) {
        var request = DescribeTopicRequest.newBuilder().setName(topic).build();
        return client.call(AdminServiceGrpc.getDescribeTopicMethod(), request);
    }

    private static List<String> warnings(DescribeTopicResponse described) {
        List<String> warnings = new ArrayList<>(described.getTopic().getWarningsList());
        HotPartition.find(described.getPartitionsList()).ifPresent(hot -> warnings.add(hot.warning()));
        described.getPartitionsList().stream()
                .map(partition -> partition.getRemote().getProblem())
                .filter(problem -> !problem.isEmpty())
                .findFirst()
                .ifPresent(problem -> warnings.add("the remote log cannot be updated: " + problem));
        return warnings;
    }

    private static String formatSettings(Topic topic) {
        return new TreeMap<>(topic.getSettingsMap())
                .entrySet().stream()
                        .map(setting -> setting.getKey() + "=" + TerminalText.escapeLine(setting.getValue()))
                        .collect(Collectors.joining(", "));
    }

    private static String formatOwner(Topic topic) {
        return topic.getOwner().isEmpty() ? "" : ", owner " + Principal.ofOwner(topic.getOwner());
    }
}
