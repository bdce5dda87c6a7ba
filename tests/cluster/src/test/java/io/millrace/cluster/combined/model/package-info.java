/**
 * The model of the combined test. It is written from {@code docs/reference/guarantees.md}, and uses no code of the
 * broker or the clients. {@link io.millrace.cluster.combined.model.Model} is a pure function from a history to its
 * violations.
 *
 * <p>A <em>switch</em>, such as a failover, divides a history into <em>epochs</em>. Some switches may undo the events
 * just before them. Each epoch is therefore checked in its own {@code View}, which has that epoch's events and the
 * earlier ones that must have survived. From a view, {@code ExpectedLog} derives which records exist, and when each may
 * be removed. The classes named {@code ...Checks} compare that with what the clients saw.
 */
@NullMarked
package io.millrace.cluster.combined.model;

import org.jspecify.annotations.NullMarked;
