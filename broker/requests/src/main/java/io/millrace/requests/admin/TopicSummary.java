package io.millrace.requests.admin;

import java.util.Map;

/**
 * A topic without the placement and state of its partitions.
 *
 * @param settings the topic's own settings in canonical form, without defaults
 */
public record TopicSummary(String name, long id, int partitions, Map<String, String> settings) {}
