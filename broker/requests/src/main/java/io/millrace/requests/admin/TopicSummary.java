package io.millrace.requests.admin;

import java.util.Map;

/**
 * A topic without the placement and state of its partitions.
 *
 * @param settings the topic's own and inherited settings in canonical form, without built-in defaults
 * @param featureLevel the cluster's level in the same metadata
 */
public record TopicSummary(String name, long id, int partitions, Map<String, String> settings, int featureLevel) {}
