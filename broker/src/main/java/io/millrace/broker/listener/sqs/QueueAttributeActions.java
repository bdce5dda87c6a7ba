package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.fasterxml.jackson.annotation.JsonProperty;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.protocol.v1.AlterShareGroupRequest;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.protocol.v1.ListShareGroupsRequest;
import io.millrace.protocol.v1.ShareGroupDescription;
import io.millrace.protocol.v1.ShareGroupSummary;
import io.millrace.requests.Apis;
import io.millrace.requests.backlog.BacklogReader.Detail;
import java.util.Collections;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;
import java.util.concurrent.Executor;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The actions GetQueueAttributes, SetQueueAttributes and ListDeadLetterSourceQueues. */
final class QueueAttributeActions {

    private static final Set<String> FROM_GROUP = Set.of(
            QueueAttributes.VISIBILITY_TIMEOUT,
            QueueAttributes.REDRIVE_POLICY,
            QueueAttributes.VISIBLE,
            QueueAttributes.NOT_VISIBLE);

    private static final Set<String> COUNTS =
            Set.of(QueueAttributes.VISIBLE, QueueAttributes.NOT_VISIBLE, QueueAttributes.DELAYED);

    record GetQueueAttributesRequest(@Nullable String queueUrl, List<String> attributeNames) {}

    record GetQueueAttributesResponse(
            @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> attributes) {}

    record SetQueueAttributesRequest(@Nullable String queueUrl, Map<String, String> attributes) {}

    record ListSourcesRequest(
            @Nullable String queueUrl,
            @Nullable Integer maxResults,
            @Nullable String nextToken) {}

    record ListSourcesResponse(
            @JsonProperty("queueUrls") List<String> queueUrls,
            @Nullable String nextToken) {}

    private final Apis apis;
    private final QueueResolver queues;
    private final QueueGroups groups;
    private final boolean disksEncrypted;

    QueueAttributeActions(Apis apis, QueueResolver queues, QueueGroups groups, boolean disksEncrypted) {
        this.apis = apis;
        this.queues = queues;
        this.groups = groups;
        this.disksEncrypted = disksEncrypted;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                SqsAction.query("GetQueueAttributes", GetQueueAttributesRequest.class, this::getQueueAttributes),
                SqsAction.change("SetQueueAttributes", SetQueueAttributesRequest.class, this::setQueueAttributes),
                SqsAction.query("ListDeadLetterSourceQueues", ListSourcesRequest.class, this::listSources));
    }

    /** Asks the coordinators only for the attributes that need them, so a sender needs no right on the group. */
    private CompletionStage<GetQueueAttributesResponse> getQueueAttributes(
            GetQueueAttributesRequest request, SqsCall call) {
        Set<String> names = new HashSet<>();
        for (String name : request.attributeNames()) {
            if (!name.equals("All") && !QueueAttributes.NAMES.contains(name)) {
                throw SqsError.INVALID_ATTRIBUTE_NAME.exception("The attribute '" + name + "' is unknown.");
            }
            names.addAll(name.equals("All") ? QueueAttributes.NAMES : Set.of(name));
        }
        Executor executor = groups.executorOfCall();
        return queues.byUrl(request.queueUrl(), call)
                .thenComposeAsync(
                        queue -> describe(queue, names, call).thenApply(group -> read(names, queue, group)), executor);
    }

    private CompletionStage<ShareGroupDescription> describe(SqsQueue queue, Set<String> names, SqsCall call) {
        boolean needsGroup = !Collections.disjoint(names, FROM_GROUP);
        if (Collections.disjoint(names, COUNTS)) {
            return needsGroup
                    ? groups.describe(queue.name(), call)
                    : CompletableFuture.completedFuture(ShareGroupDescription.getDefaultInstance());
        }
        if (needsGroup) {
            apis.access().require(call.caller(), Operation.DESCRIBE, Resource.group(queue.name()));
        }
        Set<Detail> details = names.contains(QueueAttributes.DELAYED) ? Set.of(Detail.SCHEDULED) : Set.of();
        return apis.queues()
                .admin()
                .describeQueue(queue.name(), details, call.caller())
                .thenApply(QueueAttributeActions::requireCompleteCounts);
    }

    /** SQS cannot mark a count as too low, and an autoscaler would stop the workers. SDKs retry this error. */
    static ShareGroupDescription requireCompleteCounts(ShareGroupDescription group) {
        if (group.getCountsAreLowerBounds()) {
            throw SqsError.SERVICE_UNAVAILABLE.exception("Cannot count the messages of the queue '" + group.getGroup()
                    + "', because one of its partitions or the scheduler is unavailable. Retry later.");
        }
        return group;
    }

    private GetQueueAttributesResponse read(Set<String> names, SqsQueue queue, ShareGroupDescription group) {
        Map<String, String> all = new TreeMap<>(QueueDefinition.of(queue, group.getSettingsMap(), disksEncrypted));
        all.put(QueueAttributes.VISIBLE, String.valueOf(group.getCounts().getVisible()));
        all.put(QueueAttributes.NOT_VISIBLE, String.valueOf(group.getCounts().getInFlight()));
        all.put(QueueAttributes.DELAYED, String.valueOf(group.getCounts().getDelayed()));
        all.keySet().retainAll(names);
        return new GetQueueAttributesResponse(all);
    }

    /** Changes the group, and then the topic. A request that is invalid or denied changes neither. */
    private CompletionStage<?> setQueueAttributes(SetQueueAttributesRequest request, SqsCall call) {
        String name = QueueResolver.nameOf(request.queueUrl());
        if (request.attributes().isEmpty()) {
            throw SqsParameters.missing("Attributes");
        }
        QueueAttributes attributes = new QueueAttributes(
                name, request.attributes(), disksEncrypted, apis.admin().featureLevel());
        apis.access().require(call.caller(), Operation.ALTER_CONFIGS, Resource.topic(name));
        var change = AlterTopicRequest.newBuilder()
                .setName(name)
                .setLeaderWaitMillis(0)
                .putAllSettings(attributes.topicSettings())
                .addAllResetSettings(attributes.topicResets())
                .putSettings(SqsQueue.MODIFIED_SECONDS, String.valueOf(System.currentTimeMillis() / 1000));
        Executor executor = groups.executorOfCall();
        return queues.current(name, call)
                .thenAccept(attributes::checkChangeOf)
                .thenComposeAsync(
                        valid -> attributes.changesGroup()
                                ? changeGroup(name, attributes, call)
                                : CompletableFuture.completedFuture(null),
                        executor)
                .thenComposeAsync(
                        done -> attributes.topicSettings().containsKey("retention.ms")
                                ? apis.queues().admin().finishExpired(name, call.caller())
                                : CompletableFuture.completedFuture(null),
                        executor)
                .thenComposeAsync(done -> apis.admin().alterTopic(change.build(), call.caller()), executor)
                .thenApply(altered -> SqsAction.NO_RESULT);
    }

    private CompletionStage<Void> changeGroup(String name, QueueAttributes attributes, SqsCall call) {
        Executor executor = groups.executorOfCall();
        return groups.checkDeadLetterQueue(attributes, call)
                .thenComposeAsync(valid -> groups.describe(name, call), executor)
                .thenComposeAsync(
                        group -> queues.current(name, call)
                                .thenComposeAsync(queue -> initialize(queue, group, attributes, call), executor),
                        executor)
                .thenComposeAsync(
                        initialized -> apis.queues()
                                .admin()
                                .alterShareGroup(
                                        AlterShareGroupRequest.newBuilder()
                                                .setGroup(name)
                                                .putAllSettings(attributes.groupSettings())
                                                .addAllReset(attributes.groupResets())
                                                .build(),
                                        call.caller()),
                        executor)
                .thenAccept(altered -> {});
    }

    /** An initialization resets other settings, so only the first of several concurrent callers may apply it. */
    private CompletionStage<?> initialize(
            SqsQueue queue, ShareGroupDescription group, QueueAttributes attributes, SqsCall call) {
        String stamp = QueueGroups.stampOf(group.getSettingsMap());
        if (!stamp.equals(QueueGroups.NO_STAMP) && !QueueGroups.isIncomplete(queue, group.getSettingsMap())) {
            return CompletableFuture.completedFuture(group);
        }
        return apis.queues()
                .admin()
                .alterIf(Map.of(QueueGroups.STAMP, stamp), QueueGroups.change(queue, group, attributes), call.caller());
    }

    /** A group without a topic of its name is not a queue. */
    private CompletionStage<ListSourcesResponse> listSources(ListSourcesRequest request, SqsCall call) {
        String target = QueueResolver.nameOf(request.queueUrl());
        int pageSize = SqsParameters.pageSize(request.maxResults());
        Executor executor = groups.executorOfCall();
        return queues.byName(target, call)
                .thenComposeAsync(found -> groupsWithTarget(target, call), executor)
                .thenComposeAsync(
                        sources -> queues.list(sources::contains, request.nextToken(), pageSize, call), executor)
                .thenApply(page -> new ListSourcesResponse(page.queueUrls(), page.nextToken()));
    }

    private CompletionStage<Set<String>> groupsWithTarget(String target, SqsCall call) {
        return apis.queues()
                .admin()
                .listShareGroups(ListShareGroupsRequest.getDefaultInstance(), call.caller())
                .thenApply(listed -> listed.getGroupsList().stream()
                        .filter(group -> group.getDeadLetterTopic().equals(target))
                        .map(ShareGroupSummary::getGroup)
                        .collect(Collectors.toSet()));
    }
}
