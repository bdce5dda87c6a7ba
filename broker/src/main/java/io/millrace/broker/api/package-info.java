/**
 * The protocol-independent parts of the broker's API: request errors, readiness and warnings. Start with
 * {@code ApiError}, which has one type for each error that a client can receive over gRPC, the native protocol or HTTP.
 */
@NullMarked
package io.millrace.broker.api;

import org.jspecify.annotations.NullMarked;
