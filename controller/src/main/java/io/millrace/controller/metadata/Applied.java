package io.millrace.controller.metadata;

/**
 * The effect of one log entry.
 *
 * @param next the metadata after the entry
 * @param result the result for its proposer
 */
public record Applied(ClusterMetadata next, MetadataResult result) {}
