/**
 * The identity of callers, and the decision whether they may perform an operation.
 */
@NullMarked
package io.millrace.broker.security;

import org.jspecify.annotations.NullMarked;
