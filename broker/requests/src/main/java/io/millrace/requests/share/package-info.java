/**
 * The operations of work queues: share groups and their dead letters.
 *
 * <p>{@link io.millrace.requests.share.ShareApi} serves the consumers of all protocols. The group's coordinator leases
 * offsets, and the consumer's broker then reads the records, so payloads never pass through the coordinator.
 * {@link io.millrace.requests.share.ReceiveApi} runs the gRPC stream on top of it.
 */
@NullMarked
package io.millrace.requests.share;

import org.jspecify.annotations.NullMarked;
