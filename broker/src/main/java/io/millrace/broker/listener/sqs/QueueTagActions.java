package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import com.google.common.collect.Sets;
import io.millrace.controller.setting.TextType;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.requests.admin.AdminApi;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The actions TagQueue, UntagQueue and ListQueueTags. The tags are the elements of one topic setting. A change names
 * only the elements that it adds and removes, so the controller keeps those of concurrent changes. If two of them add
 * the same key, its last element counts.
 */
final class QueueTagActions {
    private static final int TAGS_MAX = 50;
    private static final String CHARACTER = "[\\p{L}\\p{Z}\\p{N}_.:/=+@-]";
    private static final Pattern KEY = Pattern.compile("(?!(?i)aws:)" + CHARACTER + "{1,128}");
    private static final Pattern VALUE = Pattern.compile(CHARACTER + "{0,256}");

    record TagQueueRequest(@Nullable String queueUrl, Map<String, String> tags) {}

    record UntagQueueRequest(@Nullable String queueUrl, List<String> tagKeys) {}

    record ListQueueTagsRequest(@Nullable String queueUrl) {}

    record ListQueueTagsResponse(
            @JsonInclude(JsonInclude.Include.NON_EMPTY) Map<String, String> tags) {}

    private final AdminApi admin;
    private final QueueResolver queues;
    private final QueueGroups groups;

    QueueTagActions(AdminApi admin, QueueResolver queues, QueueGroups groups) {
        this.admin = admin;
        this.queues = queues;
        this.groups = groups;
    }

    List<SqsAction<?>> actions() {
        return List.of(
                SqsAction.change("TagQueue", TagQueueRequest.class, this::tagQueue),
                SqsAction.change("UntagQueue", UntagQueueRequest.class, this::untagQueue),
                SqsAction.query("ListQueueTags", ListQueueTagsRequest.class, this::listQueueTags));
    }

    private static void checkCount(Set<String> keys) {
        if (keys.size() > TAGS_MAX) {
            throw SqsParameters.invalid(
                    "The queue would have " + keys.size() + " tags; the limit is " + TAGS_MAX + ".");
        }
    }

    /** Validates tags, and returns them as a value of {@code sqs.tags}. */
    static String encode(Map<String, String> tags) {
        checkCount(tags.keySet());
        tags.forEach((key, value) -> {
            if (!KEY.matcher(key).matches() || !VALUE.matcher(value).matches()) {
                throw SqsParameters.invalid(
                        "The tag '" + key + "' is invalid. A key has 1 to 128 characters and does not"
                                + " start with aws:, and a value has up to 256. Use letters, digits, spaces and _ . : / = + - @");
            }
        });
        return new TreeMap<>(tags)
                .entrySet().stream()
                        .map(tag -> URLEncoder.encode(tag.getKey(), StandardCharsets.UTF_8) + "="
                                + URLEncoder.encode(tag.getValue(), StandardCharsets.UTF_8))
                        .collect(Collectors.joining(","));
    }

    private static Set<String> elementsOf(SqsQueue queue) {
        return TextType.elements(queue.settings().getOrDefault(SqsQueue.TAGS, ""));
    }

    private static String keyOf(String element) {
        return URLDecoder.decode(element.substring(0, element.indexOf('=')), StandardCharsets.UTF_8);
    }

    private static Map<String, String> tagsOf(SqsQueue queue) {
        Map<String, String> tags = new TreeMap<>();
        for (String tag : elementsOf(queue)) {
            tags.put(keyOf(tag), URLDecoder.decode(tag.substring(tag.indexOf('=') + 1), StandardCharsets.UTF_8));
        }
        return tags;
    }

    private CompletionStage<?> tagQueue(TagQueueRequest request, SqsCall call) {
        if (request.tags().isEmpty()) {
            throw SqsParameters.missing("Tags");
        }
        return replace(request.queueUrl(), request.tags().keySet(), request.tags(), call);
    }

    private CompletionStage<?> untagQueue(UntagQueueRequest request, SqsCall call) {
        if (request.tagKeys().isEmpty()) {
            throw SqsParameters.missing("TagKeys");
        }
        return replace(request.queueUrl(), request.tagKeys(), Map.of(), call);
    }

    /** Removes the stored tags that have one of the keys, and adds others. */
    private CompletionStage<?> replace(
            @Nullable String queueUrl, Collection<String> keys, Map<String, String> added, SqsCall call) {
        return queues.current(QueueResolver.nameOf(queueUrl), call)
                .thenComposeAsync(
                        queue -> {
                            String appended = encode(added);
                            if (!added.isEmpty()) {
                                checkCount(Sets.union(tagsOf(queue).keySet(), added.keySet()));
                            }
                            Set<String> removed = elementsOf(queue);
                            removed.removeIf(element -> !keys.contains(keyOf(element)));
                            removed.removeAll(TextType.elements(appended));
                            var request = AlterTopicRequest.newBuilder()
                                    .setName(queue.name())
                                    .setLeaderWaitMillis(0);
                            return admin.alterTopic(
                                    request.build(),
                                    Map.of(SqsQueue.TAGS, appended),
                                    Map.of(SqsQueue.TAGS, String.join(",", removed)),
                                    /* dryRun= */ false,
                                    call.caller());
                        },
                        groups.executorOfCall())
                .thenApply(altered -> SqsAction.NO_RESULT);
    }

    private CompletionStage<ListQueueTagsResponse> listQueueTags(ListQueueTagsRequest request, SqsCall call) {
        return queues.current(QueueResolver.nameOf(request.queueUrl()), call)
                .thenApply(queue -> new ListQueueTagsResponse(tagsOf(queue)));
    }
}
