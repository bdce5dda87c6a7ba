/**
 * The controller's decisions about when to reassign replicas: on an operator's request, for a drained or lost broker,
 * or for balance. The pure package {@code placement} computes where the replicas go.
 *
 * <p>Start with {@code AutoChangeScheduler}, which drives the changes that need no request.
 */
@NullMarked
package io.millrace.controller.reassignment;

import org.jspecify.annotations.NullMarked;
