package io.millrace.coordinator.share.state;

import io.millrace.controller.metadata.ClusterMetadata;
import io.millrace.controller.metadata.FeatureRange;
import io.millrace.controller.metadata.TopicSetting;
import io.millrace.protocol.FifoTopics;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * What the topic of a FIFO queue demands of the share group with the same name.
 *
 * @param delayMillis the age at which the group may deliver a record of the topic
 */
public record FifoQueue(long topicId, long delayMillis) {
    /** Returns empty unless a FIFO queue has this name. Below feature level 7, the scheduler applies the delay. */
    public static Optional<FifoQueue> find(String name, ClusterMetadata metadata) {
        if (!FifoTopics.isFifo(name)) {
            return Optional.empty();
        }
        return metadata.topic(name).map(topic -> {
            String seconds = metadata.featureLevel() < FeatureRange.RELEASE_5_LEVEL
                    ? "0"
                    : topic.settings().getOrDefault(TopicSetting.SQS_DELAY_SECONDS.name(), "0");
            return new FifoQueue(topic.id(), TimeUnit.SECONDS.toMillis(Long.parseLong(seconds)));
        });
    }
}
