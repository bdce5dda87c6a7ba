package io.millrace.cluster.combined.model;

/**
 * A broken rule.
 *
 * @param pending whether later events can still resolve it, as with a record that a reader has not reached yet
 */
public record Violation(Rule rule, boolean pending, String text) {}
