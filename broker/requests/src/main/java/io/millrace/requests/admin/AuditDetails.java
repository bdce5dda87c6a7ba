package io.millrace.requests.admin;

import io.millrace.controller.metadata.ListEdits;
import io.millrace.node.config.LiveSettings;
import io.millrace.protocol.v1.AlterBrokerConfigRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.CreateTopicRequest;
import io.millrace.protocol.v1.ReassignPartitionsRequest;
import io.millrace.protocol.v1.RestoreTopicRequest;
import io.millrace.tiering.StoreBrowser;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/** The arguments of administrative requests, as the audit log shows them. */
final class AuditDetails {
    private AuditDetails() {}

    static Map<String, Object> of(CreateTopicRequest request) {
        return withOwner(
                request.getOwner(),
                Map.of(
                        "partitions", request.getPartitions(),
                        "replicationFactor", request.getReplicationFactor(),
                        "settings", settings(request.getSettingsMap(), key -> true)));
    }

    private static Map<String, Object> withOwner(String owner, Map<String, Object> details) {
        Map<String, Object> all = new HashMap<>(details);
        if (!owner.isEmpty()) {
            all.put("owner", owner);
        }
        return all;
    }

    /** A URL can contain a secret by mistake, as its user or in its query. */
    static Map<String, Object> of(RestoreTopicRequest request) {
        String url = request.getSourceUrl();
        return Map.of(
                "sourceUrl", url.contains("@") ? "(not shown)" : StoreBrowser.directoryUrl(url),
                "sourceTopic", request.getSourceTopic(),
                "name", request.getName(),
                "settings", settings(request.getSettingsMap(), key -> true));
    }

    static Map<String, Object> of(AlterTopicRequest request, ListEdits edits) {
        List<String> changes = new ArrayList<>(settings(request.getSettingsMap(), key -> true));
        edits.append().forEach((name, elements) -> changes.add(name + "+=" + elements));
        edits.subtract().forEach((name, elements) -> changes.add(name + "-=" + elements));
        return withOwner(
                request.getOwner(),
                Map.of(
                        "partitions",
                        request.getPartitions(),
                        "settings",
                        changes,
                        "resetSettings",
                        request.getResetSettingsList()));
    }

    static Map<String, Object> of(ReassignPartitionsRequest request) {
        if (request.hasTopic()) {
            return Map.of(
                    "topic", request.getTopic().getTopic(),
                    "replicationFactor", request.getTopic().getReplicationFactor());
        }
        return Map.of(
                "partitions",
                request.getPartitionsList().stream()
                        .map(to -> to.getTopic() + "-" + to.getPartition() + " to " + to.getBrokersList())
                        .toList());
    }

    /** Omits the values of settings that cannot be changed at runtime, because some of those are secret. */
    static Map<String, Object> of(AlterBrokerConfigRequest request) {
        return Map.of(
                "brokerId", request.hasBrokerId() ? request.getBrokerId() : "all",
                "settings",
                        settings(ConfigConversions.settings(request), key -> LiveSettings.isLive("millrace." + key)),
                "resetSettings", request.getResetSettingsList());
    }

    private static List<String> settings(Map<String, String> settings, Predicate<String> showsValue) {
        return settings.entrySet().stream()
                .map(one -> one.getKey() + "=" + (showsValue.test(one.getKey()) ? one.getValue() : "(not shown)"))
                .sorted()
                .toList();
    }
}
