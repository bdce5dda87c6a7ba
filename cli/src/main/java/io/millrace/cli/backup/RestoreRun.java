package io.millrace.cli.backup;

import io.millrace.cli.backup.Manifest.SavedLog;
import io.millrace.cli.backup.Manifest.SavedTopic;
import io.millrace.cli.backup.Manifest.StoredFile;
import io.millrace.cli.support.CliException;
import io.millrace.cli.support.Console;
import io.millrace.cli.support.Text;
import io.millrace.client.MillraceClient;
import io.millrace.client.admin.Admin;
import io.millrace.client.admin.RouteDescription;
import io.millrace.client.common.ErrorCode;
import io.millrace.client.common.MillraceException;
import io.millrace.protocol.Bytes;
import io.millrace.protocol.TopicPartition;
import io.millrace.protocol.v1.AclBinding;
import io.millrace.protocol.v1.StateEntry;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.OptionalInt;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Consumer;
import java.util.stream.Collectors;

/**
 * One run of {@code backup restore}. It checks for conflicts, imports all logs, and then imports the state, because
 * routes and scheduled messages write to the logs. It writes only to topics that it has created.
 */
final class RestoreRun {
    /** The settings that keep a topic from dropping records during the import. */
    private static final Map<String, String> IMPORT_SETTINGS = Map.of(
            "cleanup.policy",
            "delete",
            "retention.ms",
            "unlimited",
            "retention.bytes",
            "unlimited",
            "deduplication.window.ms",
            "off");

    /** @param replicationFactor 0 for each topic's own, as far as the cluster has brokers */
    record Options(
            boolean allTopics, boolean security, long untilMillis, int replicationFactor, boolean applyRetention) {}

    private final MillraceClient client;
    private final Admin admin;
    private final BackupDirectory directory;
    private final Console console;
    private final TransferProgress progress;
    private final Options options;
    private final Map<TopicPartition, Long> ends = new HashMap<>();
    private final Set<String> warned = new HashSet<>();

    RestoreRun(
            MillraceClient client,
            BackupDirectory directory,
            Console console,
            TransferProgress progress,
            Options options) {
        this.client = client;
        this.admin = client.admin();
        this.directory = directory;
        this.console = console;
        this.progress = progress;
        this.options = options;
    }

    /** Fails if the restore would conflict with what the cluster has. Changes nothing. */
    void check(List<SavedTopic> topics, StoredFile state) throws IOException {
        Set<String> existing = new TreeSet<>();
        admin.listTopics(false).forEach(topic -> existing.add(topic.name()));
        existing.retainAll(topics.stream().map(SavedTopic::name).collect(Collectors.toSet()));
        refuseIf(
                !existing.isEmpty(),
                "these topics already exist: " + String.join(", ", existing)
                        + "; delete them, or select others with --topic");
        for (SavedTopic topic : topics) {
            for (int number = 0; number < topic.partitions().size(); number++) {
                ends.put(
                        new TopicPartition(topic.name(), number),
                        topic.partitions().get(number).end());
            }
        }
        Set<String> routes =
                client.routes().list().stream().map(RouteDescription::name).collect(Collectors.toSet());
        Set<String> active = admin.listGroups().stream()
                .filter(group -> group.members() > 0)
                .map(group -> group.groupId())
                .collect(Collectors.toSet());
        boolean secure = hasSecurity();
        forEachEntry(state, entry -> {
            String route = entry.getRoute().getName();
            String group = entry.getOffsets().getGroup();
            refuseIf(routes.contains(route), "route " + route + " already exists; delete it");
            refuseIf(active.contains(group), "group " + group + " has members; stop them");
            refuseIf(
                    !secure && (entry.hasUser() || entry.hasAcls()),
                    "the backup has users or ACLs, but the cluster has no security; enable it, or use --skip-security");
        });
    }

    private boolean hasSecurity() {
        try {
            client.security().listUsers();
            return true;
        } catch (MillraceException e) {
            if (e.errorCode() != ErrorCode.SECURITY_DISABLED) {
                throw e;
            }
            return false;
        }
    }

    private static void refuseIf(boolean conflict, String problem) {
        if (conflict) {
            throw new CliException("nothing was restored, because " + problem);
        }
    }

    void run(List<SavedTopic> topics, StoredFile state) throws IOException {
        int brokers = (int) admin.listBrokers().stream()
                .filter(broker -> !broker.draining())
                .count();
        forEachEntry(state, this::importDenyRules);
        List<String> created = new ArrayList<>();
        try {
            for (SavedTopic topic : topics) {
                create(
                        topic,
                        options.replicationFactor() > 0
                                ? options.replicationFactor()
                                : Math.min(brokers, topic.replicationFactor()));
                created.add(topic.name());
            }
            for (SavedTopic topic : topics) {
                importLogs(topic);
            }
            forEachEntry(state, this::importEntry);
        } catch (IOException | RuntimeException e) {
            if (!created.isEmpty()) {
                warn("the restore is incomplete. Before you repeat it, delete these topics and their routes: "
                        + String.join(", ", created));
            }
            throw e;
        }
    }

    /** These precede the records, which the cluster's own ALLOW rules would otherwise expose during the restore. */
    private void importDenyRules(StateEntry entry) {
        StateEntry.Builder denials = StateEntry.newBuilder();
        entry.getAcls().getAclsList().stream()
                .filter(rule -> rule.getPermission() == AclBinding.Permission.DENY)
                .forEach(rule -> denials.getAclsBuilder().addAcls(rule));
        if (denials.hasAcls()) {
            importEntry(denials.build());
        }
    }

    private void create(SavedTopic topic, int replicas) {
        Map<String, String> settings = new HashMap<>(topic.settings());
        settings.putAll(IMPORT_SETTINGS);
        settings.remove("deduplication.window.records");
        if (replicas < topic.replicationFactor()) {
            warn("topic " + topic.name() + " gets the replication factor " + replicas + " instead of "
                    + topic.replicationFactor());
        }
        if (Integer.parseInt(settings.getOrDefault("min.insync.replicas", "1")) > replicas) {
            settings.put("min.insync.replicas", Integer.toString(replicas));
            warn("topic " + topic.name() + " gets min.insync.replicas=" + replicas);
        }
        admin.createTopic(topic.name(), topic.partitions().size(), replicas, settings);
    }

    private void importLogs(SavedTopic topic) throws IOException {
        long oldestMillis = Long.MAX_VALUE;
        for (int number = 0; number < topic.partitions().size(); number++) {
            TopicPartition partition = new TopicPartition(topic.name(), number);
            SavedLog log = topic.partitions().get(number);
            PartitionRestore restore = new PartitionRestore(client, partition, log, progress);
            long end = restore.run(directory, options.untilMillis());
            ends.put(partition, end);
            oldestMillis = Math.min(oldestMillis, restore.oldestMillis());
            if (topic.isCompacted() && end < log.end()) {
                warn("topic " + topic.name() + " is compacted, so it may lack keys that were changed after --until");
            }
        }
        restoreSettings(topic, oldestMillis);
    }

    private void restoreSettings(SavedTopic topic, long oldestMillis) {
        Set<String> names = new HashSet<>(IMPORT_SETTINGS.keySet());
        names.add("deduplication.window.records");
        if (!options.applyRetention()
                && oldestMillis != Long.MAX_VALUE
                && topic.settings().getOrDefault("cleanup.policy", "delete").contains("delete")) {
            long sizeBytes = admin.describeTopic(topic.name()).partitions().stream()
                    .mapToLong(partition -> partition.sizeBytes().orElse(Long.MAX_VALUE))
                    .reduce(0, Math::max);
            withholdIfExceeded(
                    topic, "retention.ms", "retention-time", System.currentTimeMillis() - oldestMillis, names);
            withholdIfExceeded(topic, "retention.bytes", "max-storage-size", sizeBytes, names);
        }
        Map<String, String> settings = new HashMap<>(topic.settings());
        settings.keySet().retainAll(names);
        names.removeAll(settings.keySet());
        admin.alterTopic(topic.name(), settings, List.copyOf(names));
    }

    /** Removes a retention limit from {@code names} if it might delete restored records at once. */
    private void withholdIfExceeded(
            SavedTopic topic, String name, String brokerSetting, long actual, Set<String> names) {
        String limit = topic.settings().get(name);
        if (limit == null ? isLimited(brokerSetting) : actual > SavedTopic.limit(limit)) {
            names.remove(name);
            warn("topic " + topic.name() + " has " + name
                    + "=unlimited, because its limit might delete restored records. To apply it: millrace topic alter "
                    + topic.name() + (limit == null ? " --reset " + name : " --config " + name + "=" + limit));
        }
    }

    private boolean isLimited(String brokerSetting) {
        return admin.describeBrokerConfig(OptionalInt.empty()).settings().stream()
                .noneMatch(it -> it.key().equals("millrace." + brokerSetting)
                        && it.value().equals("unlimited"));
    }

    private void forEachEntry(StoredFile state, Consumer<StateEntry> action) throws IOException {
        StateFilter filter = new StateFilter(ends, options.allTopics(), options.security(), this::warn);
        directory.read(state, StateEntry.parser(), entry -> filter.apply(entry).ifPresent(action));
    }

    private void importEntry(StateEntry entry) {
        if (!client.backups().importState(Bytes.wrap(entry.toByteArray()))) {
            warn("kept the existing "
                    + switch (entry.getTypeCase()) {
                        case USER -> "user " + entry.getUser().getName();
                        case QUOTA -> "quota of " + entry.getQuota().getPrincipal();
                        default ->
                            "settings or positions of share group "
                                    + entry.getShareGroup().getGroup();
                    });
        }
    }

    private void warn(String warning) {
        if (warned.add(warning)) {
            console.warn(List.of(Text.printable(warning)));
        }
    }
}
