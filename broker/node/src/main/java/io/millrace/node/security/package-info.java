/**
 * The identity of callers, and the decision whether they may perform an operation.
 */
@NullMarked
package io.millrace.node.security;

import org.jspecify.annotations.NullMarked;
