/**
 * The protocol-neutral request layer. The listeners are codecs over it. Start with {@code Apis}.
 *
 * <p>Each operation takes a {@code RequestContext}, and then authorizes, validates, charges memory and routes, each
 * exactly once. The protobuf messages of {@code protocol.v1} are the request and response model.
 *
 * <p>An expected failure is an {@code ApiError}, which an operation throws or with which its stage fails. Any other
 * exception is a bug: the client receives an incident id, and the details are logged.
 *
 * <p>The comments name errors by their {@code ErrorReason}, which {@code errors.proto} explains. "Fails with" covers
 * both a thrown error and a failed stage, so a listener must handle both. A class comment lists the errors that its
 * methods share, and a method comment adds its own.
 */
@NullMarked
package io.millrace.requests;

import org.jspecify.annotations.NullMarked;
