/**
 * The errors that a client can receive, on any protocol. Each is a record in one of the subinterfaces of
 * {@code ApiError}. This package depends on no other part of the broker, so that routers and coordinators can return
 * errors too.
 */
@NullMarked
package io.millrace.node.error;

import org.jspecify.annotations.NullMarked;
