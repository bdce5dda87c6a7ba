package io.millrace.tiering;

import java.util.Optional;

/**
 * The location of one partition in a store, with the description of its topic for new manifests.
 *
 * @param topicDirectory the result of {@link ObjectKeys#topicDirectory} for this cluster's id
 * @param sourceDirectory the topic directory from which this partition was restored, or empty if it was not restored
 */
public record RemotePartition(
        String topicDirectory, int partition, RemoteManifest.Topic topic, Optional<String> sourceDirectory) {
    /** Returns the only directory in which this partition writes and deletes. */
    public String directory() {
        return ObjectKeys.partitionDirectory(topicDirectory, partition);
    }
}
