/**
 * Amazon SQS on the HTTP port, as a translation to the {@code requests} module. It has no state, so any broker serves
 * any call. AWS's API reference is the specification, and {@code docs/sqs.md} lists the differences.
 *
 * <p>The HTTP listener authenticates a request, reads its body, and passes it to {@code SqsEndpoint}. That class finds
 * the {@code SqsAction} in {@code SqsActions}. An {@code SqsProtocol}, which is JSON or the older query protocol,
 * converts the request and response records. A handler finds its {@code SqsQueue} with {@code QueueResolver}, and fails
 * with an {@code SqsException} or with an error of the request layer. {@code MessageCodec} converts between messages
 * and records.
 */
@NullMarked
package io.millrace.broker.listener.sqs;

import org.jspecify.annotations.NullMarked;
