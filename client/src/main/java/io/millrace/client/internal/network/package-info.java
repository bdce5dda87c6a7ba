/**
 * Connections, routing and retries. Not part of the API. Start with {@code RetryingCaller}.
 *
 * <p>Every call goes through one retry loop: choose a broker, make one attempt, update the metadata from the error, and
 * let {@code RetryRules} decide whether and when to retry before the deadline. The loop consists of callbacks and
 * blocks no thread.
 *
 * <p>An error distinguishes requests that were certainly not applied, may have been applied, or cannot succeed
 * unchanged. A gRPC tracer, not the error text, shows whether a request was sent before its connection broke. A request
 * with an unknown outcome is retried only if that is harmless, or if the duplicate is counted.
 *
 * <p>{@code MetadataCache} may be stale. Any broker forwards a request to the leader, so the cache only saves a hop. An
 * unreachable leader is avoided for one second, and its requests go through another broker. At most one metadata
 * request per topic is in flight. {@code BrokerMonitor} ends the attempts that wait at a frozen or isolated broker.
 *
 * <p>Produce and fetch requests each share one gRPC call to a broker, a {@code RequestStream}.
 */
@NullMarked
package io.millrace.client.internal.network;

import org.jspecify.annotations.NullMarked;
