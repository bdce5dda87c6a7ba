package io.millrace.cluster.combined.model;

import io.millrace.cluster.combined.model.Event.SwitchKind;
import java.util.Set;

/**
 * A broken rule.
 *
 * @param pending whether later events can still resolve it, as with a record that a reader has not reached yet
 * @param after the switches that came before it
 */
public record Violation(Rule rule, boolean pending, Set<SwitchKind> after, String text) {}
