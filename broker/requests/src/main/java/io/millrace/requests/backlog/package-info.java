/**
 * The one computation of a queue's backlog, for the API, for SQS and for the metrics
 * (docs/dev/queues.md#counting-messages).
 *
 * <p>{@link io.millrace.requests.backlog.BacklogReader} combines a coordinator's description of a share group with the
 * logs and the scheduler. It authorizes nothing: the caller selects the topics.
 */
@NullMarked
package io.millrace.requests.backlog;

import org.jspecify.annotations.NullMarked;
