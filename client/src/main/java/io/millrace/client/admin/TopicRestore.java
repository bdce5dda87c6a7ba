package io.millrace.client.admin;

import java.util.Map;

/**
 * A topic to be restored with {@link Admin#restoreTopic}.
 *
 * @param sourceUrl the URL of the brokers' object store, or of a cluster's or a topic's directory in it
 * @param sourceTopic the topic's name in the store; may be empty if there is only one topic below the URL
 * @param name the name of the new topic; empty keeps the name
 * @param replicationFactor the number of replicas per partition, or {@link Admin#REPLICATION_FACTOR_DEFAULT}
 * @param configs topic settings that replace those of the source
 */
public record TopicRestore(
        String sourceUrl, String sourceTopic, String name, int replicationFactor, Map<String, String> configs) {
    /**
     * Creates a request that keeps the topic's name and settings.
     *
     * @param sourceUrl the URL of the brokers' object store, or of a cluster's or a topic's directory in it
     * @param sourceTopic the topic's name in the store; may be empty if there is only one topic below the URL
     */
    public TopicRestore(String sourceUrl, String sourceTopic) {
        this(sourceUrl, sourceTopic, "", Admin.REPLICATION_FACTOR_DEFAULT, Map.of());
    }
}
