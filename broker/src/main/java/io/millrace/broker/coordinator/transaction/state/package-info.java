/** The pure state machine of the transaction coordinator (KIP-98, KIP-890). */
@NullMarked
package io.millrace.broker.coordinator.transaction.state;

import org.jspecify.annotations.NullMarked;
