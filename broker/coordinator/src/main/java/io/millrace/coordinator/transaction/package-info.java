/**
 * The transaction coordinator on the coordinator runtime: its client, the writing of markers, and the orphan check.
 *
 * <p>The hash of a transactional id selects a partition of the internal topic {@code __transactions}, and the leader of
 * that partition coordinates the id.
 */
@NullMarked
package io.millrace.coordinator.transaction;

import org.jspecify.annotations.NullMarked;
