package io.millrace.controller.metadata;

import io.millrace.errors.ApiError;

/** The result of applying a {@link MetadataCommand}. */
public sealed interface MetadataResult {

    /**
     * The proposer became the active controller.
     *
     * @param epoch the new controller's epoch, which lasts until a controller claims the next one
     */
    record Claimed(long epoch, String clusterId) implements MetadataResult {}

    /** The broker was registered. */
    record BrokerRegistered(String clusterId) implements MetadataResult {}

    /** The topic was created. */
    record TopicCreated(TopicMetadata topic) implements MetadataResult {}

    /** The topic was altered. */
    record TopicAltered(TopicMetadata topic) implements MetadataResult {}

    /** The topic was deleted. */
    record TopicDeleted(String name, long topicId) implements MetadataResult {}

    /**
     * The producer ids were allocated.
     *
     * @param firstId the first of {@code count} ids that are never allocated again
     */
    record ProducerIdsAllocated(long firstId, int count) implements MetadataResult {}

    /**
     * The command succeeded.
     *
     * @param count the number of partitions or brokers that changed
     */
    record Changed(int count) implements MetadataResult {}

    /** Rejected: the proposer is not the active controller. */
    record StaleController(long currentEpoch) implements MetadataResult {}

    /** Rejected: the broker's data belongs to another cluster. */
    record WrongCluster(String expected, String actual) implements MetadataResult {}

    /**
     * Rejected: another broker has registered this id in the meantime.
     *
     * @param address the client endpoint of that broker
     */
    record BrokerIdTaken(int brokerId, Endpoint address) implements MetadataResult {}

    /** Rejected with an error for the client that has requested the change. */
    record Rejected(ApiError error) implements MetadataResult {}
}
