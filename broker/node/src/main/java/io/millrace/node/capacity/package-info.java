/**
 * The fair shares of the limits that principals have in common. Start at {@code Capacity}. This package depends only on
 * the errors, so that coordinators, the API and the listeners can all use it.
 */
@NullMarked
package io.millrace.node.capacity;

import org.jspecify.annotations.NullMarked;
