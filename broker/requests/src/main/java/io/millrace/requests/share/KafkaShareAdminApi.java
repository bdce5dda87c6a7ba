package io.millrace.requests.share;

import static io.millrace.coordinator.share.protocol.ShareMessages.kafkaCommand;

import io.millrace.controller.setting.SettingCatalog;
import io.millrace.coordinator.format.ShareCommand;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.GroupError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupSummary;
import io.millrace.requests.request.AccessControl;
import io.millrace.requests.request.RequestContext;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletionStage;
import java.util.function.Predicate;
import java.util.stream.Collectors;

/**
 * The administration of share groups by Kafka's rules, in which a group's settings can exist without the group.
 * Thread-safe.
 *
 * <p>Any method can fail with {@code NOT_AUTHORIZED}, {@code SESSION_EXPIRED} or {@code BROKER_NOT_READY}. A malformed
 * field causes {@code INVALID_REQUEST}. A request to a coordinator can fail with {@code COORDINATOR_UNAVAILABLE},
 * {@code OVERLOADED} or {@code REQUEST_TIMED_OUT}, and a change also with {@code OUTCOME_UNKNOWN} or {@code DISK_FULL}.
 */
public final class KafkaShareAdminApi {
    public static final SettingCatalog SETTINGS = ShareSettings.CATALOG;

    /** The value of each setting in a new group of a Kafka client. */
    public static final Map<String, String> DEFAULTS =
            ShareSettings.of(ShareSettings.KAFKA).values();

    /** @param values all settings, including defaults */
    public record GroupSettings(Map<String, String> values, Set<String> overridden) {}

    /** @param clients by member id; their strings are empty for other clients than Kafka's */
    public record FoundGroup(ShareGroupDescription description, Map<String, ShareApi.KafkaClient> clients) {}

    private final ShareBackend backend;
    private final AccessControl access;
    private final ShareAdminApi admin;

    KafkaShareAdminApi(ShareBackend backend, ShareAdminApi admin) {
        this.backend = backend;
        this.access = backend.access();
        this.admin = admin;
    }

    /**
     * Returns the member count of each group that this broker coordinates and on which the caller has {@code DESCRIBE}.
     * {@code DESCRIBE} on the cluster shows all of them.
     */
    public CompletionStage<Map<String, Integer>> listLocal(RequestContext caller) {
        boolean seesAll = access.allows(caller, Operation.DESCRIBE, Resource.CLUSTER);
        Predicate<ShareGroupSummary> visible =
                it -> seesAll || access.allows(caller, Operation.DESCRIBE, Resource.group(it.getGroup()));
        return backend.coordinators(caller)
                .list(backend.leaders()::isLedHere, /* kafka= */ true, backend.deadline(caller))
                .thenApplyAsync(
                        groups -> groups.stream()
                                .filter(visible)
                                .collect(Collectors.toMap(ShareGroupSummary::getGroup, ShareGroupSummary::getMembers)),
                        backend.executor());
    }

    /** Returns the groups that override a setting. Requires {@code DESCRIBE_CONFIGS} on the cluster. */
    public CompletionStage<List<String>> listConfigured(RequestContext caller) {
        access.require(caller, Operation.DESCRIBE_CONFIGS, Resource.CLUSTER);
        return backend.coordinators(caller)
                .listConfigured(backend.deadline(caller))
                .thenApply(groups ->
                        groups.stream().map(ShareGroupSummary::getGroup).toList());
    }

    /**
     * Describes a group, without the topics that the caller may not describe. Requires {@code DESCRIBE} on the group.
     * Fails with {@code UNKNOWN_GROUP}, also if only the group's settings exist.
     */
    public CompletionStage<FoundGroup> describe(String name, RequestContext caller) {
        backend.requireGroup(caller, Operation.DESCRIBE, name);
        return backend.coordinators(caller)
                .describe(name, backend.deadline(caller))
                .thenComposeAsync(
                        group -> {
                            if (group.getSettingsOnly()) {
                                throw new GroupError.UnknownGroup(name).asException();
                            }
                            Map<String, ShareApi.KafkaClient> clients = new HashMap<>();
                            for (ShareReply.MemberSummary summary : group.getMembersList()) {
                                clients.put(
                                        summary.getMember().getMemberId(),
                                        new ShareApi.KafkaClient(summary.getHost(), summary.getRack()));
                            }
                            return admin.describe(
                                            name,
                                            group.toBuilder().clearPollers().build(),
                                            caller)
                                    .thenApply(found -> new FoundGroup(found, clients));
                        },
                        backend.executor());
    }

    /**
     * Returns a group's settings, or the defaults if the group is unknown. Requires {@code DESCRIBE} or
     * {@code DESCRIBE_CONFIGS} on the group.
     */
    public CompletionStage<GroupSettings> settings(String group, RequestContext caller) {
        boolean mayDescribe = access.allows(caller, Operation.DESCRIBE, Resource.group(group));
        backend.requireGroup(caller, mayDescribe ? Operation.DESCRIBE : Operation.DESCRIBE_CONFIGS, group);
        var defaults =
                ShareReply.Described.newBuilder().putAllSettings(DEFAULTS).build();
        return backend.coordinators(caller)
                .describeOr(defaults, group, backend.deadline(caller))
                .thenApply(found -> new GroupSettings(
                        new TreeMap<>(found.getSettingsMap()), new TreeSet<>(found.getOverriddenList())));
    }

    /**
     * Changes a group's settings, or only validates the change. Requires the rights of
     * {@link ShareAdminApi#alterShareGroup}. Fails with {@code TOO_MANY_GROUPS}, {@code INVALID_REQUEST} for an unknown
     * setting or an invalid value, or {@code UNKNOWN_GROUP} if the group does not exist and nothing is set.
     */
    public CompletionStage<Void> alter(
            String group,
            Map<String, String> changes,
            List<String> reset,
            boolean validateOnly,
            RequestContext caller) {
        backend.requireGroup(caller, Operation.ALTER_CONFIGS, group);
        if (validateOnly) {
            return admin.checkChange(group, SETTINGS.canonical(changes), reset, caller);
        }
        Map<String, ?> details = Map.of("settings", changes, "reset", reset);
        return access.audited(
                caller,
                Resource.group(group),
                "alter-share-group",
                details,
                () -> admin.alter(kafkaCommand(group), changes, reset, /* mustExist= */ false, caller)
                        .thenAccept(done -> {}));
    }

    /**
     * Deletes a group. If it has Kafka's defaults, its settings remain. Requires {@code DELETE} on the group. Fails
     * with {@code UNKNOWN_GROUP} or {@code GROUP_NOT_EMPTY}.
     */
    public CompletionStage<Void> delete(String group, RequestContext caller) {
        backend.requireGroup(caller, Operation.DELETE, group);
        var command = kafkaCommand(group).setDelete(ShareCommand.Delete.getDefaultInstance());
        return access.audited(
                caller,
                Resource.group(group),
                "delete-share-group",
                Map.of(),
                () -> backend.writer(caller)
                        .send(command, backend.deadline(caller))
                        .thenAccept(done -> {}));
    }
}
