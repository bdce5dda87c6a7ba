/**
 * The protocol-neutral request layer. The listeners are codecs over it. Start with {@code Apis}.
 *
 * <p>Each operation takes a {@code RequestContext}, and then authorizes, validates, charges memory and routes, each
 * exactly once. The protobuf messages of {@code protocol.v1} are the request and response model.
 *
 * <p>An expected failure is an {@code ApiError}, which an operation throws or with which its stage fails. Any other
 * exception is a bug: the client receives an incident id, and the details are logged.
 */
@NullMarked
package io.millrace.api;

import org.jspecify.annotations.NullMarked;
