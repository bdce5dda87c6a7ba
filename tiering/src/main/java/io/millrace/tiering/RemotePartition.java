package io.millrace.tiering;

import java.util.Optional;

/**
 * The place of one partition in a store.
 *
 * @param topicDirectory from {@link ObjectKeys#topicDirectory}, with this cluster's id
 * @param sourceDirectory the topic directory from which this partition was restored, if it was
 */
public record RemotePartition(
        String topicDirectory, int partition, RemoteManifest.Topic topic, Optional<String> sourceDirectory) {
    /** Returns the only directory in which this partition writes and deletes. */
    public String directory() {
        return ObjectKeys.partitionDirectory(topicDirectory, partition);
    }
}
