/** The pure state machine of the transaction coordinator (KIP-98, KIP-890). */
@NullMarked
package io.millrace.coordinator.transaction.state;

import org.jspecify.annotations.NullMarked;
