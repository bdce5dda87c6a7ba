/**
 * The errors that a client can receive, on any protocol. Each is a record in one of the subinterfaces of
 * {@code ApiError}. The module is below the controller, the routers and the coordinators, so that the code which
 * detects a failure creates the error that the listener returns.
 */
@NullMarked
package io.millrace.errors;

import org.jspecify.annotations.NullMarked;
