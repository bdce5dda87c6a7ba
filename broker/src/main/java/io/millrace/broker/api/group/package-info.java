/**
 * The operations on consumer groups and committed offsets. Start with {@code GroupApi}.
 */
@NullMarked
package io.millrace.broker.api.group;

import org.jspecify.annotations.NullMarked;
