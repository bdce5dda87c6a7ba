package io.millrace.broker.listener.sqs;

import com.fasterxml.jackson.annotation.JsonInclude;
import io.millrace.controller.setting.TextType;
import io.millrace.protocol.v1.AlterTopicRequest;
import io.millrace.requests.admin.AdminApi;
import java.net.URLDecoder;
import java.net.URLEncoder;
import java.nio.charset.StandardCharsets;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletionStage;
import java.util.function.Consumer;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The actions TagQueue, UntagQueue and ListQueueTags. All tags are one topic setting, so of two concurrent changes to a
 * queue's tags, one can overwrite the other.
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

    /** Validates all tags of a queue, and returns the value of {@code sqs.tags}. */
    static String encode(Map<String, String> tags) {
        if (tags.size() > TAGS_MAX) {
            throw SqsParameters.invalid(
                    "The queue would have " + tags.size() + " tags; the limit is " + TAGS_MAX + ".");
        }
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

    private static Map<String, String> tagsOf(SqsQueue queue) {
        Map<String, String> tags = new TreeMap<>();
        for (String tag : TextType.elements(queue.settings().getOrDefault(SqsQueue.TAGS, ""))) {
            int separator = tag.indexOf('=');
            tags.put(
                    URLDecoder.decode(tag.substring(0, separator), StandardCharsets.UTF_8),
                    URLDecoder.decode(tag.substring(separator + 1), StandardCharsets.UTF_8));
        }
        return tags;
    }

    private CompletionStage<?> tagQueue(TagQueueRequest request, SqsCall call) {
        if (request.tags().isEmpty()) {
            throw SqsParameters.missing("Tags");
        }
        return change(request.queueUrl(), tags -> tags.putAll(request.tags()), call);
    }

    private CompletionStage<?> untagQueue(UntagQueueRequest request, SqsCall call) {
        if (request.tagKeys().isEmpty()) {
            throw SqsParameters.missing("TagKeys");
        }
        return change(request.queueUrl(), tags -> request.tagKeys().forEach(tags::remove), call);
    }

    private CompletionStage<?> change(@Nullable String queueUrl, Consumer<Map<String, String>> edit, SqsCall call) {
        return queues.current(QueueResolver.nameOf(queueUrl), call)
                .thenComposeAsync(
                        queue -> {
                            Map<String, String> tags = tagsOf(queue);
                            edit.accept(tags);
                            var request = AlterTopicRequest.newBuilder()
                                    .setName(queue.name())
                                    .setLeaderWaitMillis(0)
                                    .putSettings(SqsQueue.TAGS, encode(tags));
                            return admin.alterTopic(request.build(), call.caller());
                        },
                        groups.executorOfCall())
                .thenApply(altered -> SqsAction.NO_RESULT);
    }

    private CompletionStage<ListQueueTagsResponse> listQueueTags(ListQueueTagsRequest request, SqsCall call) {
        return queues.current(QueueResolver.nameOf(request.queueUrl()), call)
                .thenApply(queue -> new ListQueueTagsResponse(tagsOf(queue)));
    }
}
