package io.millrace.requests.share;

import static io.millrace.requests.group.GroupRequestValidator.checkTopics;

import io.millrace.controller.metadata.TopicMetadata;
import io.millrace.coordinator.format.ShareReply;
import io.millrace.coordinator.share.DeadLetterHeaders;
import io.millrace.coordinator.share.protocol.ShareSettings;
import io.millrace.errors.GroupError;
import io.millrace.protocol.security.Operation;
import io.millrace.protocol.security.Resource;
import io.millrace.requests.request.RequestContext;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionStage;

/**
 * The topics that can hold a group's dead letters of one topic. A group that has got a dead-letter queue may still have
 * older letters in {@code TOPIC.dlq}.
 *
 * @param described the group's state, or the default instance if there is no such group
 * @param own {@code TOPIC.dlq}, if it exists
 * @param queue the name of the dead-letter queue
 */
record DeadLetterPlaces(
        String topic, ShareReply.Described described, Optional<TopicMetadata> own, Optional<String> queue) {

    /**
     * Looks up the places. Requires {@code READ} on the topic. The result may be completed on any thread.
     *
     * @param group empty for the group with the topic's name, which counts only if the caller may describe it
     * @param chosen the topic that the request names instead of the group's dead-letter queue, or empty
     */
    static CompletionStage<DeadLetterPlaces> find(
            ShareBackend backend, String group, String topic, String chosen, RequestContext caller) {
        backend.access().require(caller, Operation.READ, Resource.topic(topic));
        checkTopics(chosen.isEmpty() ? List.of(topic) : List.of(topic, chosen));
        ShareReply.Described absent = ShareReply.Described.getDefaultInstance();
        String name = group.isEmpty() ? topic : group;
        CompletionStage<ShareReply.Described> lookup =
                group.isEmpty() && !backend.access().allows(caller, Operation.DESCRIBE, Resource.group(name))
                        ? CompletableFuture.completedFuture(absent)
                        : backend.coordinators(caller).describeOr(absent, name, backend.deadline(caller));
        return lookup.thenApply(described -> {
            String ownName = DeadLetterHeaders.topicOf(topic);
            String named = described.getSettingsOrDefault(ShareSettings.NAMED_TOPIC, "");
            String queue = chosen.isEmpty() ? named : chosen;
            return new DeadLetterPlaces(
                    topic,
                    described,
                    backend.topics().metadata().topic(ownName),
                    Optional.of(queue).filter(it -> !it.isEmpty() && (it.equals(named) || !it.equals(ownName))));
        });
    }

    String ownName() {
        return DeadLetterHeaders.topicOf(topic);
    }

    /** Returns whether a request for all letters concerns {@code TOPIC.dlq}, and therefore needs the rights on it. */
    boolean includesOwn() {
        return own.isPresent() || queue.isEmpty();
    }

    /** Returns the topic of a single letter, given the name in its request. */
    String topicOfLetter(String chosen) {
        if (!chosen.isEmpty()) {
            return chosen;
        }
        return own.isPresent() ? ownName() : queue.orElse(ownName());
    }

    /** Throws {@code UNKNOWN_GROUP} if a request has named a group that does not exist. */
    void requireGroup(String group) {
        if (!group.isEmpty() && described.getSettingsCount() == 0) {
            throw new GroupError.UnknownGroup(group).asException();
        }
    }
}
